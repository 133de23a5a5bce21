"""What the commands find: values that the engines and provers build, and `report/` renders.

verdict         the `Result` of a search, with a verdict on each claim
vacuity, analyses, profile, slowdown, state_analysis
                advice and explanations, which change no verdict
proof           proofs and certificates
outcome         a spec's `Result` with its exit code, as `mc check` reports it
classification, conformance, gate, sweep
                the results of those commands
"""
