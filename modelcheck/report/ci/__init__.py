"""CI report formats: JUnit XML, SARIF, GitHub annotations and Markdown summaries."""
