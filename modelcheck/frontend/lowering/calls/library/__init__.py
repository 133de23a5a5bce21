"""Lower calls into the standard library: `heapq`, `bisect`, `copy` and `math`."""
