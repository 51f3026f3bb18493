#!/bin/sh
# Makes a DNS name resolve to this host's address while it leads. CoreDNS reads the record with its plugin etcd.
#
#   quorate elect db -- ./publish-name.sh db.example.test 10.0.0.1
set -eu
if [ $# != 2 ] || [ -z "${QUORATE_FENCE:-}" ]; then
  echo "usage: quorate elect NAME -- $0 DNS-NAME ADDRESS" >&2
  exit 2
fi

# db.example.test is stored as /skydns/test/example/db.
key=
for label in $(echo "$1" | tr '.A-Z' ' a-z'); do key=/$label$key; done

# The record expires with its lease, also if this host fails and no other one takes over.
lease=$(quorate lease grant 10s --output raw)
trap 'quorate lease revoke "$lease" >/dev/null' EXIT
trap 'exit 0' TERM INT HUP
# The fence keeps a former leader from replacing the record of its successor. Resolvers may keep an answer for `ttl` seconds.
quorate put "/skydns$key" "{\"host\":\"$2\",\"ttl\":2}" --lease "$lease" --fence "$QUORATE_FENCE" >/dev/null
quorate lease keep-alive "$lease" >/dev/null
