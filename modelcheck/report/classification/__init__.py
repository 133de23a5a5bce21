"""The results and reports of `mc classify`."""
