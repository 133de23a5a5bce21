"""Execute a spec file and find its spec classes."""
