"""The studio: a browser page that makes streets, animates photos, and checks and edits clips."""
