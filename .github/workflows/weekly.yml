# Run the checks of a release, and the tests on other systems and versions.
name: weekly

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release:
    strategy:
      fail-fast: false
      matrix:
        part:
          [quick, core, share-0, share-1, share-2, share-3, share-4, share-5, share-6, gate, seeds,
           install, lowest, lowest-core, cvc5-longest, cvc5-others, fuzz-tests-engines,
           fuzz-tests-proofs, fuzz-tests-temporal, fuzz-tests-others, fuzz-actions-0, fuzz-actions-1,
           fuzz-specs, fuzz-processes, fuzz-orders]
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: | # the last is the default
            3.15
            3.11
            3.14
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "21"
      - run: sudo apt-get update && sudo apt-get install --yes fish graphviz redis-tools zsh
      - run: tests/release ${{ matrix.part }}

  every-check:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, ubuntu-24.04-arm, macos-latest]
        python: ["3.11", "3.12", "3.13", "3.14"]
        exclude:
          - { os: ubuntu-latest, python: "3.14" } # in the job above
        include:
          - { os: ubuntu-latest, python: "3.15" }
    runs-on: ${{ matrix.os }}
    env:
      CI: "false" # skip the tests of programs that a system lacks
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: ${{ matrix.python }}
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "21"
      - run: sudo apt-get update && sudo apt-get install --yes redis-server # for examples/queue
        if: runner.os == 'Linux'
      - run: tests/run
      - run: tests/run --installed --thorough

  windows:
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.14"]
    runs-on: windows-latest
    env:
      CI: "false" # skip the tests of programs that Windows lacks
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: ${{ matrix.python }}
      - run: python -m pip install --constraint tests/versions.txt .[tests]
      - run: python -m pytest -n auto -r sfE tests -k "not test_a_library_spec_passes_the_gate"
      - run: mc gate specs --fresh
