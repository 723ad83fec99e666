"""Users see only what they may, and deleted content is gone. Start reading at test_marks.py."""
