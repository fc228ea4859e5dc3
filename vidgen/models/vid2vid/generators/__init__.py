"""The generators. Each file has the networks of one kind, and the model that says what they read and how they learn."""
