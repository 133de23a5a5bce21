"""Implementation of `mc classify`."""
