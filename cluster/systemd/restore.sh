#!/bin/sh
# Replaces the data of all nodes whose directories are beside this script with a backup, over ssh as root.
# It is safe to rerun after any failure: each run creates a new cluster, so no revision or fencing token is issued twice.
set -eu
# The caller's variables must not redirect cd, change what tar copies, or take precedence over the root certificate.
unset CDPATH TAR_OPTIONS QUORATE_USER QUORATE_ACCESS_TOKEN QUORATE_OUTPUT

HEALTH_CHECKS=120

fail() {
  echo "$*" >&2
  exit 1
}

# setting ID EXPRESSION: evaluates the expression with the node's settings as `s`.
setting() {
  node -p "const s = require(process.argv[1]); $2" "$directory/$1/node.json"
}

# on ID=HOST:PORT SCRIPT: runs the script on the host of a node, with its data directory as $data.
on() {
  address=${1#*=}
  ssh "root@$(echo "${address%:*}" | tr -d '[]')" "set -eu; id=${1%%=*}; cluster=$cluster"'
    [ -e /etc/quorate/node.json ] || { echo "$id is not installed: run its install.sh" >&2; exit 1; }
    data=$(node -p "const s = require(process.argv[1]);
      s.id === \"$id\" && s.cluster === \"$cluster\" ? fs.realpathSync(s.data) : \"\"" /etc/quorate/node.json)
    [ -n "$data" ] || { echo "the host for $id is configured for a different node or cluster" >&2; exit 1; }
    '"$2"
}

on_all() {
  for member in $members; do on "$member" "$1" </dev/null; done
}

case ${1--} in -*) fail "usage: restore.sh FILE|DIRECTORY [--revision N | --time TIME] [--history ID] [--preserve-ttls]" ;; esac
directory=$(cd "$(dirname "$0")" && pwd)
members=
endpoints=
for file in "$directory"/*/node.json; do
  [ -e "$file" ] || fail "$directory has no nodes: run the copy of this script that quorate certs --cluster writes"
  id=$(basename "$(dirname "$file")")
  cluster=$(setting "$id" s.cluster)
  peer=$(setting "$id" 's.peers[s.id]')
  client=$(setting "$id" 's.advertise ?? s.client')
  members="${members:+$members }$id=$peer"
  endpoints="${endpoints:+$endpoints,}${peer%:*}:${client##*:}"
done

# Not in /tmp, which is often too small for a copy of the data for each node.
work=$(mktemp -d restoring.XXXXXX)
outcome='Nothing was restored, and no node was stopped.'
trap 'rm -rf "$work"; echo "$outcome" >&2' EXIT
trap 'exit 1' HUP INT TERM

on_all true
# The command's closing advice is what this script does next. The command loads all keys, so
# V8's heap limit is lifted as in quorate.service.
NODE_OPTIONS="--max-old-space-size=65536 ${NODE_OPTIONS-}" \
  quorate snapshot restore "$@" --dir "$work/nodes" --cluster "$cluster" --peers "$(echo "$members" | tr ' ' ,)" \
  >/dev/null 2>"$work/report" || fail "$(cat "$work/report")"
sed '/^Copy each directory/,$d' "$work/report" >&2
printf 'This replaces all data of %s. To continue, type the cluster name (%s): ' "$members" "$cluster" >&2
read -r answer || true
[ "$answer" = "$cluster" ] || exit 1

for member in $members; do
  echo "copying the data of ${member%%=*}"
  # The directory itself stays private to root, so that the service user cannot plant links before the move.
  # sh ignores a failure on the left of a pipe, and tar writes a valid archive even if it cannot read a file.
  { tar -cf - -C "$work/nodes/${member%%=*}" . && touch "$work/${member%%=*}.sent"; } |
    on "$member" 'rm -rf "$data.restored"; mkdir -m 700 "$data.restored"
      tar -xmof - -C "$data.restored"; chmod 700 "$data.restored"; chown -R quorate: "$data.restored"/*'
  [ -e "$work/${member%%=*}.sent" ] || fail "the copy for ${member%%=*} is incomplete"
done

# All old nodes stop before a new one starts, so the two clusters never serve at the same time.
outcome='The restore is incomplete, and nodes may be stopped. Fix the cause and rerun the command.'
on_all 'systemctl stop quorate'
# The data directory may be a mount point, so its contents are moved. The service user reads them for a rollback.
on_all 'old=$(mktemp -d "$data.old.$(date -u +%Y-%m-%dT%H-%M-%SZ).XXX")
  echo "the old data of $id goes to $old"
  find "$data" -mindepth 1 -maxdepth 1 ! -name lost+found -exec mv -t "$old" {} +; chown quorate: "$old"
  mv "$data.restored"/* "$data"; rmdir "$data.restored"; sync --file-system "$old" "$data"'
on_all 'systemctl start quorate'

outcome='The data is restored, but the cluster is not healthy yet. Run quorate doctor for details.'
for _ in $(seq $HEALTH_CHECKS); do
  if quorate status --check --endpoints "$endpoints" --tls "$directory/root" >/dev/null 2>&1; then
    outcome='The cluster is restored and healthy. Restart its client applications.'
    exit 0
  fi
  sleep 1
done
exit 1
