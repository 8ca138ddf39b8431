# The Debian package. scripts/package.sh runs nfpm in a directory that holds these files.
name: zkcontroller
arch: ${ARCH}
version: ${VERSION}
version_schema: none
section: net
priority: optional
maintainer: ${MAINTAINER}
homepage: https://github.com/zkcontroller/zkcontroller
license: Apache-2.0
description: |
  Kafka controller for clusters on ZooKeeper
  One static program with the controller, emulated brokers, a ZooKeeper server,
  and tools for topics, reassignments and elections.
umask: 0o022
contents:
  - {src: zkcontroller, dst: /usr/bin/zkcontroller}
  - {src: deploy/zkcontroller.service, dst: /lib/systemd/system/zkcontroller.service}
  - src: deploy/controller.properties
    dst: /etc/zkcontroller/controller.properties
    type: config|noreplace
    file_info: {mode: 0o600} # may hold ZooKeeper's password
  - {src: man/*.1.gz, dst: /usr/share/man/man1/}
  - {src: completion/zkcontroller.bash, dst: /usr/share/bash-completion/completions/zkcontroller}
  - {src: completion/zkcontroller.zsh, dst: /usr/share/zsh/vendor-completions/_zkcontroller}
  - {src: completion/zkcontroller.fish, dst: /usr/share/fish/vendor_completions.d/zkcontroller.fish}
  - {src: copyright, dst: /usr/share/doc/zkcontroller/copyright}
  - {src: changelog.gz, dst: /usr/share/doc/zkcontroller/changelog.gz}
  - {src: debian/lintian-overrides, dst: /usr/share/lintian/overrides/zkcontroller}
  - {src: README.md, dst: /usr/share/doc/zkcontroller/}
  - {src: docs, dst: /usr/share/doc/zkcontroller/docs, type: tree}
scripts:
  postinstall: debian/postinst
  preremove: debian/prerm
  postremove: debian/postrm
