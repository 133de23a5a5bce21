"""The reports of `mc conform`."""
