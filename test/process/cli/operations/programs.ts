/**
 * The programs that the pages of docs/operate use and that are not the real ones in their test. All others
 * are real.
 */

/** These commands are not run: each program succeeds without an effect, for the given reason. */
export const NOT_RUN: Readonly<Record<string, string>> = {
  useradd: 'would add a user to this machine. test/deploy/systemd.test.ts runs it in a container',
  chown: 'needs that user',
  chronyc: 'would set the clock of this machine',
  smartctl: 'needs a physical disk',
};

/** Turns the paths of a machine into paths in its directory, which is `$root`. */
const LOCALIZE = String.raw`sed -E "s#(^|[ >=\"])/(etc|opt|usr/local|var)/#\1$root/\2/#g"`;

/**
 * Shell scripts that imitate a program. A machine is the directory `$SITE/ADDRESS`.
 * test/deploy/systemd.test.ts runs the service with the real systemd.
 */
export const IMITATED: Readonly<Record<string, string>> = {
  ssh: `
    root="$SITE/\${1#root@}"
    shift
    cd "$root/home"
    exec env -i PATH="$PATH" root="$root" sh -ec "$(printf '%s' "$*" | ${LOCALIZE})"`,

  // The files that install.sh has sent have paths of the machine too.
  sh: `
    [ "$1" != ./install.sh ] || ${LOCALIZE} -i install.sh node.json
    exec /bin/sh "$@"`,

  // The service user does not exist here, so these drop the arguments that select it and its environment.
  setpriv: 'shift 6; exec "$@"',
  runuser: 'shift 3; exec "$@"',

  scp: String.raw`
    for word; do
      shift
      set -- "$@" "$(printf '%s' "$word" | sed -E "s#^root@([^:]+):/#$SITE/\1/#; s#^root@([^:]+):#$SITE/\1/home/#")"
    done
    exec cp "$@"`,

  // The process of the node holds the lock, so `flock` tells whether it runs and waits for its end.
  systemctl: `
    unit="$root/etc/systemd/system/quorate.service"
    start() {
      flock --nonblock 9 || return 0
      environment=$(cat "$unit" "$unit".d/*.conf 2>/dev/null | sed -n 's/^Environment=//p' | ${LOCALIZE})
      command=$(sed -n 's/^ExecStart=//p' "$unit" | ${LOCALIZE})
      env $environment $command </dev/null >>"$root/journal" 2>&1 &
      echo $! >"$root/pid"
    } 9>"$root/lock"
    stop() {
      flock --nonblock "$root/lock" true || kill -s "$1" "$(cat "$root/pid")"
      flock "$root/lock" true
    }
    case "$*" in
      'start quorate' | 'enable --now quorate') start ;;
      'stop quorate' | 'disable --now quorate') stop TERM ;;
      'restart quorate') stop TERM; start ;;
      'kill --signal KILL quorate') stop KILL ;;
      'is-active --quiet quorate') ! flock --nonblock "$root/lock" true ;;
      daemon-reload | 'restart chrony' | 'stop quorate-backup' | 'start quorate-backup') ;;
      *) echo "systemctl $* is not imitated" >&2; exit 1 ;;
    esac`,

  journalctl: `
    case "$*" in
      '--unit quorate --output cat') cat "$root/journal" ;;
      '--unit quorate --lines 20' | '--unit quorate-backup --lines 20') tail -n 20 "$root/journal" ;;
      *) echo "journalctl $* is not imitated" >&2; exit 1 ;;
    esac`,
};
