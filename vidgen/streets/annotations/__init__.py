"""The ground truth of a street, and the formats that it is written in."""
