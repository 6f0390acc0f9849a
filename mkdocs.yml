# Build the site with tools/build-docs. The navigation comes from docs/index.md.
site_name: Holdfast
site_description: High availability for PostgreSQL, MariaDB, MySQL and SQL Server on Linux
site_dir: build/site
use_directory_urls: false
hooks: [pages/site_hooks.py]
theme:
  name: readthedocs
  highlightjs: false    # It would be loaded from the internet.
markdown_extensions:
  - toc: {permalink: true}
  - pymdownx.superfences    # Code blocks inside numbered steps.
  - pymdownx.highlight: {use_pygments: false}
