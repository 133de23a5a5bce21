"""What `mc init` copies: the template `once.py` with its manifest, and the protocol library."""
