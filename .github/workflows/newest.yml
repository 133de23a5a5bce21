# Run all checks with the latest release of every dependency, to detect breakage early.  Other
# workflows use the versions pinned in tests/versions.txt.
name: newest releases

on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  newest:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.13"
      - run: tests/renew
      - run: git diff tests/versions.txt
      - run: sudo apt-get update && sudo apt-get install --yes fish graphviz redis-server zsh
      - run: tests/run
      - run: tests/run --installed --thorough
