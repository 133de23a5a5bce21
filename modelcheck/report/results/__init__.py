"""Result types that the reports are rendered from."""
