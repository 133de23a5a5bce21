"""Analyses and transformations of the IR, one per module.

The compiler, the engines, the proofs and the export share these.  The rewrites that a spec needs in
order to compile are in `compiler/rewrites/`.
"""
