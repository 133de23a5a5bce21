"""Read traces back from saved JSON reports."""
