"""Interoperation with other model checkers: TLA+ export and trace import."""
