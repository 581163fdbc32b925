# Defines the .deb and .rpm packages. scripts/release builds them in the directory with the binaries.
name: tallystick
version: ${VERSION}
arch: ${ARCH}
section: net
maintainer: The Tallystick Authors <authors@tallystick.invalid>
description: Permissioned ledger for assets
license: Apache-2.0
homepage: https://github.com/tallystick/tallystick
contents:
  - {src: bin, dst: /usr/bin, type: tree}
  - {src: man, dst: /usr/share/man/man1, type: tree}
  - {src: completions/tally.bash, dst: /usr/share/bash-completion/completions/tally}
  - {src: completions/tally.zsh, dst: /usr/share/zsh/vendor-completions/_tally, packager: deb}
  - {src: completions/tally.zsh, dst: /usr/share/zsh/site-functions/_tally, packager: rpm}
  - {src: completions/tally.fish, dst: /usr/share/fish/vendor_completions.d/tally.fish}
  - {src: deploy/tally.service, dst: /usr/lib/systemd/system/tally.service}
  - {src: deploy/alerts.yml, dst: /usr/share/tallystick/alerts.yml}
  - {src: deploy/dashboard.json, dst: /usr/share/tallystick/dashboard.json}
  - {src: LICENSE, dst: /usr/share/doc/tallystick/copyright}
  - {src: NOTICE, dst: /usr/share/doc/tallystick/NOTICE}
  - {src: licences, dst: /usr/share/doc/tallystick/licences, type: tree}
  # The manual and the files that it links to keep their relative paths.
  - {src: docs, dst: /usr/share/doc/tallystick/docs, type: tree}
  - {src: deploy, dst: /usr/share/doc/tallystick/deploy, type: tree}
  - {src: client, dst: /usr/share/doc/tallystick/client, type: tree}
  - {src: README.md, dst: /usr/share/doc/tallystick/README.md}
  - {src: CHANGELOG.md, dst: /usr/share/doc/tallystick/CHANGELOG.md}
  - {src: LICENSE, dst: /usr/share/doc/tallystick/LICENSE}
scripts: {postinstall: postinstall.sh, preremove: preremove.sh}
overrides: # tally and tally-node are static; only tally-signer needs libc
  deb: {depends: [passwd], recommends: ["libc6 (>= 2.34)"]}
  rpm: {depends: [shadow-utils], recommends: ["glibc >= 2.34"]}
rpm: {buildhost: localhost}
