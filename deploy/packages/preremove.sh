#!/bin/sh
# Stops the node when the package is removed. An upgrade passes another argument and leaves it running.
set -e
case $1 in remove | 0) [ ! -d /run/systemd/system ] || systemctl disable --now tally ;; esac
