"""Streets that nobody filmed: real photos, laid on the surfaces that label maps describe."""
