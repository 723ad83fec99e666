"""The user as whom a client acts, and the renewal of that session."""
