"""Lower the declarations of a spec class: fields, actions and claims.

`loader/declarations/` has found them, and has checked the rules that hold on both tiers.
"""
