"""Independent implementations that the tests compare the checker with."""
