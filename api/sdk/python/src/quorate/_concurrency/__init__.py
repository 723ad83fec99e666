"""Connects blocking code with the event loop, in both directions."""
