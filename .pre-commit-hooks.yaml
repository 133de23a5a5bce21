- id: modelcheck
  name: check specs
  description: Check the specs and their variants in the folder that `args` names.
  entry: mc check --variant all --quiet
  args: [specs]
  language: python
  files: \.py$
  pass_filenames: false
