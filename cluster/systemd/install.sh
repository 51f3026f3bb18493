#!/bin/sh
# Installs the directory of this script, which `quorate certs --cluster` has written, as a service of systemd.
# It may be repeated. It never restarts a node, upgrades the package, or replaces a file that was edited on the machine.
set -eu

FIRST_BACKUP_WAIT_S=60
USAGE="usage: install.sh root@HOST [PACKAGE.tgz]    installs over ssh
       install.sh local [PACKAGE.tgz]        installs on this machine, as root"

fail() {
  echo "$*" >&2
  exit 1
}

fail_with_log() {
  journalctl --unit "$service" --lines 20 >&2
  fail "$*"
}

# Sends only the listed files, so a CA's key that was put into this directory stays here.
install_over_ssh() {
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  trap 'exit 1' HUP INT TERM
  cp install.sh $certificates $settings $units "$work"
  [ -z "$package" ] || cp "$package" "$work/quorate.tgz"
  tar -cf - -C "$work" . | ssh "$machine" 'set -e; work=$(mktemp -d); trap "rm -rf $work" EXIT
    tar -xmof - -C "$work"; cd "$work"; sh ./install.sh local' ${package:+quorate.tgz}
}

node_in() {
  node -p 'const { id, cluster } = require(process.argv[1]); `node ${id} of ${cluster}`' "$1/node.json"
}

reject_other_node() {
  [ -e "$etc/node.json" ] || return 0
  present=$(node_in "$etc")
  [ "$present" = "$(node_in .)" ] ||
    fail "this machine has $present, not $(node_in .). To reuse it, stop $service, and remove $etc and the node's data"
}

# While a CA is replaced, one of the two files has both the old and the new CA.
reject_other_ca() {
  [ -e "$etc/ca.crt" ] || return 0
  case $(cat ca.crt) in *"$(cat "$etc/ca.crt")"*) return ;; esac
  case $(cat "$etc/ca.crt") in *"$(cat ca.crt)"*) return ;; esac
  fail "this machine trusts another CA. Use the directory from which it was installed, or remove $etc/ca.crt to replace the CA"
}

install_package() {
  if version=$(quorate --version 2>/dev/null); then
    [ -z "$package" ] || echo "kept the installed package, version $version"
  else
    [ -n "$package" ] || fail "quorate is not installed on this machine: add the file of the package to the command"
    (umask 022 && npm install --global --ignore-scripts "$package")
  fi
}

# put FILE TARGET MODE. It renames, because the service may be reading the target.
put() {
  install --mode="$3" "$1" "$2.new"
  chown "root:$service" "$2.new"
  sync "$2.new"
  mv "$2.new" "$2"
}

# Like put. A target counts as edited if it differs from the copy in .installed.
put_unless_edited() {
  if [ -e "$2" ] && ! cmp -s "$1" "$2"; then
    if ! cmp -s "$2" "$etc/.installed/$1"; then
      echo "kept $2, which was edited on the machine. To replace it, remove it and install again. It differs:" >&2
      diff "$1" "$2" >&2 || true
      return
    fi
    [ "$service" != quorate ] || echo "changed $2: a running node uses it after its next restart"
  fi
  put "$@"
  cp "$1" "$etc/.installed/"
}

start_node() {
  systemctl enable --now quorate
  # A node that cannot start usually exits within this time.
  sleep 2
  systemctl is-active --quiet quorate || fail_with_log "the node has exited"
  echo "$(node_in "$etc") runs"
}

# The cluster learns of the job from its first backup, so it cannot warn of a job that has never worked.
start_backups() {
  systemctl enable quorate-backup
  systemctl restart quorate-backup
  for _ in $(seq $((FIRST_BACKUP_WAIT_S / 2))); do
    sleep 2
    systemctl is-active --quiet quorate-backup || fail_with_log "the backup job has exited"
    newest=$(find /var/lib/quorate-backup/ -name '*.snapshot' | sort | tail -n 1)
    [ -z "$newest" ] || break
  done
  [ -n "$newest" ] || fail_with_log "no backup was saved within $FIRST_BACKUP_WAIT_S s. The job keeps trying"
  echo "the newest backup is $newest"
}

install_here() {
  etc=/etc/$service
  install_package
  [ "$service" != quorate ] || quorate config print --config node.json >/dev/null
  reject_other_node
  reject_other_ca
  id "$service" >/dev/null 2>&1 || useradd --system --user-group "$service"
  install --directory --mode=750 "$etc" "$etc/.installed"
  chown "root:$service" "$etc"
  for file in $certificates; do put "$file" "$etc/$file" 640; done
  put_unless_edited "$settings" "$etc/$settings" 640
  for file in $units; do put_unless_edited "$file" "/etc/systemd/system/$file" 644; done
  systemctl daemon-reload
  case $service in
    quorate) start_node ;;
    quorate-backup) start_backups ;;
    quorate-drill) systemctl enable --now quorate-drill.timer ;;
  esac
}

case $#:${1-} in [12]:[!-]*) ;; *) fail "$USAGE" ;; esac
machine=$1
package=${2-}
[ -z "$package" ] || [ -f "$package" ] || fail "the package $package is not a file"
case $package in [!/]*) package=$PWD/$package ;; esac

cd "$(dirname "$0")"
[ -e tls.key ] || fail "$PWD has no tls.key: run the copy of this script that quorate certs --cluster writes"
service=$(basename quorate*.service .service)
certificates="ca.crt tls.key tls.crt"
[ ! -e client-ca.crt ] || certificates="$certificates client-ca.crt"
units=$service.service
[ ! -e "$service.timer" ] || units="$units $service.timer"
if [ "$service" = quorate ]; then settings=node.json; else settings=environment; fi

if [ "$machine" = local ]; then install_here; else install_over_ssh; fi
