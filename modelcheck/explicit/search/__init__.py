"""Drive the native BFS kernel: levels, worker threads and the slow path."""
