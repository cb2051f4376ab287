# The Debian package of broker, CLI and connector runner, made by nfpm in a folder with the files of an archive and the manual pages compressed.
name: fitz
version: ${VERSION}
version_schema: none
release: ${RELEASE}
arch: ${ARCH}
maintainer: The Fitz Authors
section: net
priority: optional
description: |
  broker for coordinating services, and its command line
  Fitz coordinates fleets of workers through leases: one live holder, a time to
  live, a fencing token, waiters served first in, first out. It also has
  notices, calls, and on its disk a key-value store, queues, streams and
  schedules. Their data in /var/lib/fitz stays when the package is purged.
  fitz-connect joins queues to webhooks and other message brokers.
# The scripts only link the drop-in and call systemd. They enable and start no unit, and restart none: a broker would lose its leases.
scripts:
  postinstall: reload.sh
  preremove: stop.sh
  postremove: reload.sh
contents:
  - {src: fitzd, dst: /usr/bin/fitzd, file_info: {mode: 0755}}
  - {src: fitz, dst: /usr/bin/fitz, file_info: {mode: 0755}}
  - {src: fitz-connect, dst: /usr/bin/fitz-connect, file_info: {mode: 0755}}
  - {src: NOTICE, dst: /usr/share/doc/fitz/NOTICE, file_info: {mode: 0644}}
  - {src: THIRD_PARTY_NOTICES.md, dst: /usr/share/doc/fitz/THIRD_PARTY_NOTICES.md, file_info: {mode: 0644}}
  - {src: LICENSE, dst: /usr/share/doc/fitz/copyright, file_info: {mode: 0644}}
  - {src: deploy/fitzd.yaml, dst: /etc/fitz/fitzd.yaml, type: config, file_info: {mode: 0644}}
  - {src: deploy/systemd/fitzd.service, dst: /usr/lib/systemd/system/fitzd.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/fitz-connect.service, dst: /usr/lib/systemd/system/fitz-connect.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/systemd-251.conf, dst: /usr/share/fitz/systemd-251.conf, file_info: {mode: 0644}}
  - {src: man/fitz.1.gz, dst: /usr/share/man/man1/fitz.1.gz, file_info: {mode: 0644}}
  - {src: man/fitzd.8.gz, dst: /usr/share/man/man8/fitzd.8.gz, file_info: {mode: 0644}}
  - {src: man/fitzd.yaml.5.gz, dst: /usr/share/man/man5/fitzd.yaml.5.gz, file_info: {mode: 0644}}
  - {src: completions/fitz.bash, dst: /usr/share/bash-completion/completions/fitz, file_info: {mode: 0644}}
  - {src: completions/fitzd.bash, dst: /usr/share/bash-completion/completions/fitzd, file_info: {mode: 0644}}
  - {src: completions/_fitz*, dst: /usr/share/zsh/vendor-completions/, file_info: {mode: 0644}}
  - {src: completions/*.fish, dst: /usr/share/fish/vendor_completions.d/, file_info: {mode: 0644}}
  # Where an operator puts secrets; the unit hands them to the broker.
  - {dst: /etc/fitz/credentials, type: dir, file_info: {mode: 0700}}
