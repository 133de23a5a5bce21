"""The pytest plugin, which collects specs as tests."""
