"""The page of `mc explore`, built from the components of the HTML report.

The templates, style sheet and script are in `report/html/templates/explorer/`.
"""
