"""Vacuity detection: claims that hold without being exercised, and hidden deadlocks."""
