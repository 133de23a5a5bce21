"""The steps of `normal_form`: symbolic execution, and the clean-up of its result."""
