"""Differential testing of an imported spec against TLC on the original text."""
