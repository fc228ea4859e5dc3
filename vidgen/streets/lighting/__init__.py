"""Gives a drawing its time of day and its weather. Start reading at `stage`."""
