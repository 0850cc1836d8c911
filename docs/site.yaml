# The settings of `make site`. scripts/generate/site.py adds the pages and the navigation.
site_name: etcd-playbook
theme:
  # The site loads nothing from other hosts.
  font: false
  features: [navigation.tabs, search.highlight, content.code.copy]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
markdown_extensions:
  - toc: {permalink: true}
  - pymdownx.superfences
  # Lists are nested with two spaces, as on GitHub.
  - mdx_truly_sane_lists
validation:
  links: {not_found: warn, anchors: warn}
