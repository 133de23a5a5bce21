"""Model-based testing: a spec chooses the steps of an implementation, and checks its states."""
