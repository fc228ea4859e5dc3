"""What users operate: the command line, batches, pages and the studio."""
