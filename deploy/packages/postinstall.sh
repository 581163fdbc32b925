#!/bin/sh
# Creates the service's user and an empty home directory for `tally init`. The service is not enabled or
# started, and a running node keeps using the old binary until it is restarted.
set -e
getent passwd tally >/dev/null || useradd --system --user-group --home-dir /srv/tally --shell /usr/sbin/nologin tally
[ -d /srv/tally ] || install -d -o tally -g tally -m 700 /srv/tally
[ ! -d /run/systemd/system ] || systemctl daemon-reload
[ ! -e /srv/tally/config.toml ] || echo "Before you restart the node, run: sudo -u tally tally config check --home /srv/tally"
