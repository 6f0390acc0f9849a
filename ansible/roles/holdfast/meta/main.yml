---
galaxy_info:
  role_name: holdfast
  author: Holdfast developers
  description: Installs and configures a Holdfast high availability cluster for database servers
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
      versions: [trixie]
dependencies: []
