"""Plays the same conversations on Synapse and on Quorate. Start reading at `__main__.py`."""
