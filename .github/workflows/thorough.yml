# Run in full the comparisons that each push only samples; see tests/support/thoroughness.py.
name: thorough

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  thorough:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: python -m pip install --constraint tests/versions.txt .[tests]
      - run: python -m pytest -n auto --dist loadgroup
        env:
          FUZZ_SPECS: "500"
      - run: python -m pyright # finds a few errors that pyrefly misses, but is ten times slower
        if: always()
