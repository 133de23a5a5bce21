name: Check specs
description: Check protocols that are written as typed Python classes, and show their runs in the pull request.

inputs:
  specs:
    description: The folder with the specs, or a file
    default: specs
  gate:
    description: Hold the specs to their manifests (`true`), or check them with their broken twins (`false`)
    default: "false"
  options:
    description: More options of `mc`, with blanks or line breaks between them, as in `--time 60 --memory 2G`
    default: ""
  python-version:
    description: The Python to run in
    default: "3.13"

runs:
  using: composite
  steps:
    - uses: actions/setup-python@v5
      with:
        python-version: ${{ inputs.python-version }}
    - uses: actions/cache@v4
      with:
        path: ${{ runner.temp }}/modelcheck
        key: modelcheck-${{ runner.os }}-${{ runner.arch }}-${{ github.sha }}
        restore-keys: modelcheck-${{ runner.os }}-${{ runner.arch }}-
    - run: python -m pip install --quiet --prefer-binary "$GITHUB_ACTION_PATH/../../.."
      shell: bash
    - run: bash "$GITHUB_ACTION_PATH/check"
      shell: bash
      env:
        SPECS: ${{ inputs.specs }}
        GATE: ${{ inputs.gate }}
        OPTIONS: ${{ inputs.options }}
        MODELCHECK_CACHE: ${{ runner.temp }}/modelcheck
