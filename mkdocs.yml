site_name: modelcheck
site_description: A model checker for distributed protocols written as typed Python classes
site_dir: build/site
use_directory_urls: false # so that the paths in `<picture>` elements are those of the repository

theme:
  name: readthedocs
  navigation_depth: 2
  sticky_navigation: false # it would scroll the search box out of view
extra_css: [site.css]

hooks: [docs/hooks.py]
watch: [specs]
exclude_docs: |
  /*.py
  /redirects.toml
  __pycache__/
  !.github/
not_in_nav: |
  /decisions/
  /errors/
  /protocols/
  /repository/
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

markdown_extensions:
  - toc: { permalink: "#" }

# docs/hooks.py generates the README.md of a folder, and everything in protocols/ and repository/.
nav:
  - Contents: index.md
  - Start:
      - tutorial/installation.md
      - tutorial/tutorial.md
      - tutorial/processes.md
  - Guides:
      - how-to/worked-example.md
      - how-to/faults.md
      - how-to/byzantine.md
      - how-to/counterexamples.md
      - how-to/large-models.md
      - how-to/scale.md
      - how-to/proofs.md
      - how-to/real-code.md
      - how-to/drive.md
      - how-to/classify-logs.md
      - how-to/conformance.md
      - how-to/ci.md
      - how-to/from-tla.md
      - explanation/soundness.md
      - upgrading.md
  - Language:
      - reference/language/summary.md
      - reference/language/specs.md
      - reference/language/liveness.md
      - reference/language/processes.md
      - reference/language/components.md
      - reference/language/not-compiled.md
      - reference/language/compiled-subset.md
  - Library:
      - reference/guarantees.md
      - reference/guarantee-definitions.md
      - reference/broadcast-layers.md
      - reference/protocols.md
      - reference/classification.md
      - explanation/common-mistakes.md
  - Reference:
      - reference/commands.md
      - reference/verdicts.md
      - reference/proofs.md
      - Error codes: errors/README.md
      - reference/python.md
      - reference/manifests.md
      - reference/json.md
      - reference/logs.md
      - reference/logs-api.md
      - reference/log-assumptions.md
      - reference/certificates.md
      - reference/store-format.md
      - repository/CHANGELOG.md
  - Contributing:
      - repository/CONTRIBUTING.md
      - architecture.md
      - recipes.md
      - contributing/algorithms.md
      - contributing/operations.md
      - Decision records: decisions/README.md
