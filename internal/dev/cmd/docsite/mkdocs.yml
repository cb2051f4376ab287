# Zensical and Material for MkDocs both read this format. The build appends nav, from docs/README.md.
site_name: Fitz
docs_dir: pages
site_dir: site
use_directory_urls: false # keeps the relative paths of raw HTML valid
extra_css: [site.css]
extra_javascript: [site.js]
extra:
  generator: false
theme:
  font: false # web fonts would come from another host
  palette: # follows the OS, as the plots do
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
  features: [content.code.copy, content.tabs.link, navigation.footer, search.highlight]
plugins: [search]
markdown_extensions:
  - tables
  - sane_lists
  - pymdownx.highlight
  - pymdownx.superfences
  - pymdownx.escapeall
  - pymdownx.tabbed:
      alternate_style: true
  - toc:
      permalink: true
      toc_depth: 3
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # the anchors of GitHub
