name: tests
on: [push, pull_request]

permissions:
  contents: read

jobs:
  tests:
    runs-on: ubuntu-latest
    env:
      MODELCHECK: ./modelcheck-0.7.0-py3-none-any.whl # a wheel, a folder or a `git+` URL
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.13"
      - run: python -m pip install --prefer-binary pytest "$MODELCHECK"
      - run: pytest
      - run: mc check specs --variant all --report github # annotate the pull request with counterexamples
        if: failure()
