#!/bin/sh
set -e
dropins="$DPKG_ROOT/usr/lib/systemd/system/fitzd.service.d"
case "$1" in
configure | remove) ;;
*) exit 0 ;;
esac
# The drop-in would keep the unit from starting before systemd 251.
rm -f "$dropins/10-systemd-251.conf"
version=$(systemctl --version 2>/dev/null | sed -n '1s/^systemd \([0-9]*\).*/\1/p')
if [ "$1" = configure ] && [ "${version:-0}" -ge 251 ]; then
    mkdir -p "$dropins"
    ln -s /usr/share/fitz/systemd-251.conf "$dropins/10-systemd-251.conf"
elif [ -d "$dropins" ]; then
    rmdir --ignore-fail-on-non-empty "$dropins"
fi
# The running systemd does not manage an installation in another root.
if [ -z "$DPKG_ROOT" ] && [ -d /run/systemd/system ]; then
    systemctl daemon-reload
fi
