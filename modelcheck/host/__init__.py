"""Operating-system services: child processes, signals, threads, resource limits and files."""
