"""The template for `mc init`: `once.py` and its manifest, copied with the class renamed."""
