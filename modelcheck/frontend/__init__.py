"""The front end: load a spec file, and lower it to typed IR without running any method."""
