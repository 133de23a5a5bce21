"""Bounded model checking of safety and LTL claims."""
