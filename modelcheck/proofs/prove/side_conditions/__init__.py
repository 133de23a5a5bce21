"""The conditions under which a proof about the encoding is a proof about the Python class.

Start with `encoding_limits`, which leaves searches of dicts and sets to `iteration_order`, and
the bounds of fields to `field_bounds`.  All get their evidence from `side_proofs`.
"""
