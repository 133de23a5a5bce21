"""A grammar-based generator of whole specs as source text.

Expressions are drawn by type and scope, so nearly every spec is accepted. What the language rejects
(ordering a symmetric sort, aliasing a mutated object) is avoided by construction. `fuzz.runner`
runs a test on many specs.
"""
