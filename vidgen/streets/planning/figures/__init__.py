"""Plans *figures*: pedestrians, riders with their two-wheelers, and parked two-wheelers."""
