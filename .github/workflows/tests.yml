name: tests

on:
  push:
  pull_request:

permissions:
  contents: read

jobs:
  every-check:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, ubuntu-24.04-arm, macos-latest]
        python: ["3.11", "3.12", "3.13", "3.14"]
    runs-on: ${{ matrix.os }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: "21"
      - run: sudo apt-get update && sudo apt-get install --yes redis-server # for examples/queue
        if: runner.os == 'Linux'
      - run: tests/run
      - run: tests/run --installed --thorough
        env:
          NEEDS_TLC: "1" # fail instead of skipping the TLC tests if Java is missing

  lowest-versions:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: tests/lowest > lowest.txt
      - run: python -m pip install --constraint lowest.txt .[tests]
      - run: python -m pytest -n auto --dist loadgroup -k "not test_the_library_passes_the_gate"
      - run: mc gate specs --fresh

  windows:
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.14"]
    runs-on: windows-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: ${{ matrix.python }}
      - run: python -m pip install --constraint tests/versions.txt .[tests]
      - run: python -m pytest -n auto --dist loadgroup -k "not test_the_library_passes_the_gate"
      - run: mc gate specs --fresh
