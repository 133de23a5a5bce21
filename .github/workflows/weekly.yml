# Fuzz with new seeds and check the slow models. Every written test runs on each push.
name: weekly

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  fuzzing:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: python -m pip install --constraint tests/versions.txt .[tests]
      - run: python -m pytest -n auto --dist loadgroup --hypothesis-profile=search -k "not test_the_library_passes_the_gate"
        env:
          FUZZ_SPECS: "500"
      - run: PYTHONPATH=tests python tests/campaigns/compare_with_cpython.py --seed "$GITHUB_RUN_NUMBER" --specs 2000
        if: always()
      - run: PYTHONPATH=tests python tests/campaigns/compare_with_cpython.py --library 5000
        if: always()
      - run: PYTHONPATH=tests python tests/campaigns/compare_processes.py --seed "$GITHUB_RUN_NUMBER" --specs 2000 --unwinding
        if: always()
      - run: PYTHONPATH=tests python tests/campaigns/compare_processes.py --seed "$GITHUB_RUN_NUMBER" --specs 2000
        if: always()
      - run: python -m pyright # finds a few errors that pyrefly misses, but is ten times slower
        if: always()

  slow-models:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - run: python -m pip install --constraint tests/versions.txt .
      - run: mc gate specs --all --fresh
