"""CI report formats: JUnit XML, SARIF, GitHub annotations and Markdown summaries.

A claim that holds but is never exercised is a warning. Each format is cut to GitHub's limits:

- Annotations: one for each location and code, up to ten errors and ten warnings.
- Markdown: 65,536 characters. Passing specs and runs are dropped first, and violations last. The
  last line counts them.
- SARIF: 25,000 results, 10,000 steps in a code flow, and 10 MB compressed. Warnings are dropped
  before errors, and a trace loses its middle. A notification counts them.

Paths in SARIF are relative to the root of the Git repository, or else to the working directory. A
result's fingerprint comes from the spec, the rule and the claim, so it is stable when lines move.
"""
