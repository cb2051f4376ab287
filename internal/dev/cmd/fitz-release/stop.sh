#!/bin/sh
set -e
# Removing the package from another root must not stop the host's services.
if [ "$1" = remove ] && [ -z "$DPKG_ROOT" ] && [ -d /run/systemd/system ]; then
    systemctl stop fitz-connect.service fitzd.service
fi
