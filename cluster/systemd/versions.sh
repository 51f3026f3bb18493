#!/bin/sh
# Manages the versions of Quorate on this host, as root. It is safe to rerun, and never stops or starts a service.
# A version's directory never changes, and Node.js resolves links at startup, so a process cannot mix two versions.
set -eu
unset CDPATH TAR_OPTIONS
umask 022

VERSIONS=/opt/quorate
SETTINGS=/etc/quorate/node.json
SCRIPT=cluster/systemd/versions.sh
MAX_IDENTITY_BYTES=1048576
SYSTEMD_PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
USAGE="usage: versions.sh add <ARCHIVE      unpacks and checks a server archive, and prints its version
       versions.sh use VERSION       selects the version that the services run from their next start
       versions.sh remove VERSION    deletes a version that is not selected"

fail() {
  echo "$*" >&2
  exit 1
}

# The settings may have been provisioned before install.sh has created the user.
has_node() {
  [ -e "$SETTINGS" ] && id quorate >/dev/null 2>&1
}

# Runs a command with the Node.js that systemd finds. The jobs need only the permissions that every user has.
# The command does not inherit this script's lock.
as_service() {
  if has_node; then user=quorate; else user=nobody; fi
  setpriv --reuid="$user" --regid="$(id -g "$user")" --init-groups env -i PATH="$SYSTEMD_PATH" "$@" 9<&-
}

# check DIRECTORY: fails unless the version in the directory can run on this host.
check() {
  (cd "$1" && as_service node -e '
    const needed = require("./package.json").engines.node.replace(">=", "");
    if (process.versions.node.localeCompare(needed, "en", { numeric: true }) < 0) {
      console.error(`Node.js ${needed} or later is required, but ${process.execPath} is ${process.version}`);
      process.exit(1);
    }
    // Loads the dependencies, including the LevelDB binding.
    import("quorate-kv/server");') && as_service "$1/bin/quorate" --version >/dev/null ||
    fail "version $version cannot run on this host. Nothing was changed"
  has_node || return 0
  as_service "$1/bin/quorate" config print --config "$SETTINGS" >/dev/null ||
    fail "version $version rejects $SETTINGS. Nothing was changed"
}

# Protects a running node from a version that rejects its feature level. A stopped node may switch for a restore.
# The node locks its data directory, so this inspects a copy of the identity file, which records the level.
check_data_format() {
  has_node && systemctl is-active --quiet quorate || return 0
  identity=$(node -p 'require(process.argv[1]).data' "$SETTINGS")/quorate.identity
  [ -e "$identity" ] || return 0
  # The service user could replace the file with a pipe, or with a link to a private or endless file.
  (umask 077 && as_service timeout 10 head --bytes=$MAX_IDENTITY_BYTES "$identity" >"$work/quorate.identity") &&
    [ "$(wc --bytes <"$work/quorate.identity")" -lt $MAX_IDENTITY_BYTES ] ||
    fail "$identity is too large, or the user quorate cannot read it. Check who replaced it. Nothing was changed"
  case $("$version/bin/quorate" inspect identity "$work" 2>&1) in
    *FORMAT_UNSUPPORTED*)
      fail "version $version cannot read this node's data format. Nothing was changed. See $VERSIONS/current/docs/operate/upgrades.md" ;;
  esac
}

# set_link TARGET NAME. It renames, so that NAME exists at all times.
set_link() {
  ln -sfn "$1" "$2.new"
  mv -T "$2.new" "$2"
}

# Replaces the installed units that differ between the two versions, unless the operator has edited them.
update_units() {
  for new in "$version"/cluster/systemd/quorate*; do
    old=current/${new#*/}
    unit=/etc/systemd/system/${new##*/}
    [ -e "$unit" ] && [ -e "$old" ] && ! cmp -s "$old" "$new" && ! cmp -s "$unit" "$new" || continue
    if cmp -s "$unit" "$old"; then
      cp "$new" "$unit.new"
      sync "$unit.new"
      mv "$unit.new" "$unit"
      echo "changed $unit"
    else
      echo "kept $unit, which has local changes. Apply these changes of version $version yourself:" >&2
      diff -u "$old" "$new" >&2 || true
    fi
  done
}

add_version() {
  tar -xzmof - --no-same-permissions --strip-components=1 -C "$work" ||
    fail "cannot unpack the archive: it is corrupt, or $VERSIONS is full. Nothing was changed"
  [ -e "$work/bin/quorate" ] && [ -e "$work/$SCRIPT" ] ||
    fail "this is not a server archive: use quorate-server-VERSION.tar.gz"
  version=$(node -p 'require(process.argv[1]).version' "$work/package.json")
  check "$work"
  if [ -e "$version" ]; then
    diff -rq --no-dereference "$work" "$version" >&2 ||
      fail "version $version is already installed, with different files. To replace it, select another version and remove this one"
  else
    sync --file-system "$work"
    mv -T "$work" "$version"
  fi
  echo "$version"
}

use_version() {
  [ -d "$version" ] || fail "version $version is not installed in $VERSIONS: add its archive first"
  check "$VERSIONS/$version"
  check_data_format
  update_units
  set_link "current/$SCRIPT" versions.sh
  set_link "$VERSIONS/current/bin/quorate" /usr/local/bin/quorate
  set_link "$version" current
  sync .
  systemctl daemon-reload
  echo "selected version $version"
}

# It renames first, so that an interruption cannot leave a partial version.
remove_version() {
  [ "$version" != "$(readlink current)" ] || fail "version $version is selected: select another version first"
  # A running node has its LevelDB binding mapped, and loads other files on demand.
  ! grep -qsF "$VERSIONS/$version/" /proc/[0-9]*/maps || fail "version $version is still running: restart the services first"
  [ ! -e "$version" ] || mv "$version" "$work"
}

version=${2-}
case $version in */*) fail "$USAGE" ;; esac
case $#:${1-}:$version in 1:add: | 2:use:[0-9]* | 2:remove:[0-9]*) ;; *) fail "$USAGE" ;; esac

mkdir -p "$VERSIONS"
cd "$VERSIONS"
# Any user who can open the lock file could block upgrades.
(umask 077 && touch .lock)
exec 9<.lock
flock --nonblock 9 || fail "another versions.sh is running on this host"
work=$VERSIONS/.work
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT PIPE TERM
rm -rf "$work"
mkdir "$work"
"$1_version"
