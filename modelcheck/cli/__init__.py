"""The `mc` command line: argument parsing, output and exit codes."""
