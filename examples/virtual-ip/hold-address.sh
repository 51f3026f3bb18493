#!/bin/sh
# Keeps an IPv4 address on this host while it leads. Needs root, ip and arping.
#
#   quorate elect web -- ./hold-address.sh 10.0.0.100 eth0 [POWER-OFF COMMAND…]
#
# The power-off command gets the name of a host as its last argument. It must succeed only when that host is off.
set -eu
if [ $# -lt 2 ] || [ -z "${QUORATE_FENCE:-}" ]; then
  echo "usage: quorate elect NAME -- $0 ADDRESS DEVICE [POWER-OFF COMMAND…]" >&2
  exit 2
fi
address=$1 device=$2
shift 2
host=$(uname -n)
# Names the host that may have the address. Only a holder that has removed the address deletes it.
key=virtual-ip/$address
lifetime_s=2

# A mistake must show before any host is switched off for it.
ip link show dev "$device" >/dev/null
arping -V >/dev/null

# Exit code 3 means that the key does not exist.
previous=$(quorate get "$key" --output raw 2>/dev/null) || [ $? = 3 ] || {
  echo "cannot read $key" >&2
  exit 1
}
if [ -n "$previous" ] && [ "$previous" != "$host" ]; then
  if [ $# -gt 0 ]; then
    # This write fails if this host no longer leads. The key could then name its successor.
    quorate put "$key" "$previous" --fence "$QUORATE_FENCE" >/dev/null
    echo "switches $previous off"
    "$@" "$previous"
  else
    echo "waits until the address has expired on $previous"
    # The kernel may remove an address a second late.
    sleep $((lifetime_s + 2))
  fi
fi

release() {
  ip address flush dev "$device" to "$address/32"
  quorate delete "$key" --fence "$QUORATE_FENCE" >/dev/null
}
trap release EXIT
trap 'exit 0' TERM INT HUP
quorate put "$key" "$host" --fence "$QUORATE_FENCE" >/dev/null

# With a lifetime, the kernel removes the address after this script has been killed.
refresh() {
  ip address replace "$address/32" dev "$device" valid_lft $lifetime_s preferred_lft $lifetime_s
}
refresh
# Tells the neighbors that the address has moved.
arping -q -U -c 3 -I "$device" "$address" &
while sleep 0.5 & wait $!; do refresh; done
