"""LTL formulas and their semantics on lassos."""
