/** Maps the flags and environment variables of etcd 3.5 to 3.7 to their Quorate equivalents. */

import { isServiceVariable } from '../../server/config/flag-and-env-names.ts';
import { singleNodeHint } from '../../server/config/start-hints.ts';
import { errorWithHint } from '../../wire/errors.ts';
import type { Io } from '../terminal/io.ts';

/** A pattern for the names of some flags, and the advice for them. The first match counts. */
const EQUIVALENTS: readonly (readonly [pattern: string, advice: string])[] = [
  ['name', 'use --id'],
  ['data-dir|wal-dir', 'use --data with a new directory; quorate import etcd copies the keys'],
  ['config-file|conf-file', 'use --config with a JSON file; quorate config print lists its keys'],
  ['listen-client(-http)?-urls', 'use --client HOST:PORT'],
  ['advertise-client-urls', 'use --advertise HOST:PORT'],
  ['listen-peer-urls', 'use --peer HOST:PORT'],
  [
    'initial-cluster|initial-advertise-peer-urls|discovery(-.+)?',
    'use --peers NAME=HOST:PORT,… with all members, including this node',
  ],
  ['initial-cluster-token', 'use --cluster'],
  ['auth-token-ttl', 'use --login-ttl-ms'],
  [
    'initial-cluster-state',
    'omit it: run quorate init for a new cluster, or quorate member add for an existing one',
  ],
  ['force-new-cluster', 'use quorate recover'],
  ['listen-metrics-urls', 'use --metrics HOST:PORT'],
  ['heartbeat-interval', 'use --heartbeat-ms'],
  ['election-timeout', 'use --min-election-timeout-ms'],
  ['watch-progress-notify-interval', 'use --watch-progress-ms'],
  ['auto-compaction-(mode|retention)', 'use --history-retention-ms or --history-retention-revisions'],
  ['snapshot-(count|catchup-entries)|max-(snapshots|wals)', 'use --snapshot-log-bytes'],
  ['quota-backend-bytes', 'there is no quota; --disk-reserve-bytes sets the minimum free disk space'],
  [
    'client-cert-auth|trusted-ca-file',
    'use --tls with --require-client-certificate; a separate CA for clients goes in client-ca.crt',
  ],
  [
    'client-cert-allowed-(cn|hostname)',
    'use access rules (quorate access apply) that list the allowed common names; without rules, every certificate from a trusted CA has all permissions',
  ],
  [
    'peer-cert-allowed-(cn|hostname)',
    "a peer's common name must be its node ID; in ca.crt, use a CA that signs only for this cluster",
  ],
  [
    'cipher-suites|tls-min-version',
    'peers require TLS 1.3, and clients TLS 1.2 or later. To restrict ciphers, set NODE_OPTIONS=--tls-cipher-list=LIST with OpenSSL names; list only TLS 1.3 suites to require TLS 1.3',
  ],
  ['enable-grpc-gateway', 'the JSON gateway cannot be disabled; restrict it with quorate access apply'],
  [
    '(peer-)?((client-)?(cert|key)-file|trusted-ca-file|auto-tls|client-cert-auth)|self-signed-cert-validity',
    'use --tls with a certificate directory created by quorate certs',
  ],
  ['(client|peer)-crl-file', 'CRL files are not read; run quorate access revoke for each certificate'],
  ['cors', 'use --allowed-origins'],
  ['host-whitelist', 'use --allowed-hosts'],
  [
    'debug|logger|log-(outputs|format|rotation-config-json)|enable-log-rotation',
    'use --log-level; logs are written to standard error as JSON',
  ],
  // Quorate has flags with these names, so only variables get here.
  ['log-level|max-(request-bytes|txn-ops|concurrent-streams)', 'replace ETCD_ with QUORATE_'],
  // The remaining variables belong to Bitnami's image.
  [
    'root-password(-file)?',
    'authentication is off until you run quorate access password root, and then quorate access apply FILE or etcdctl auth enable',
  ],
  ['start-from-snapshot|init-snapshot(s-dir|-filename)', 'use quorate snapshot restore'],
];

const WITHOUT_EQUIVALENT = [
  '(experimental|backend|compaction|grpc-keepalive|raft|socket-reuse|distributed-tracing|warning)-.+',
  'auth-token|bcrypt-cost|tls-max-version|peer-skip-client-san-verification',
  '(compact-hash|corrupt|downgrade)-check-time|bootstrap-defrag-threshold-megabytes|memory-mlock|unsafe-no-fsync',
  'pre-vote|initial-election-tick-advance|strict-reconfig-check|max-learners',
  'enable-(v2|pprof|distributed-tracing)|v2-deprecation|feature-gates|proxy(-.+)?|metrics|disaster-recovery',
];

/** Returns the hint for an etcd flag, given without its dashes; null if etcd has no such flag. */
export function hintForEtcdFlag(name: string): string | null {
  const advice = adviceFor(name);
  return advice === null ? null : `--${name} is an etcd flag${advice}`;
}

/**
 * Throws CONFIG_INVALID if the environment configures etcd, as it does after only the image of a container
 * has been replaced. Ignoring it could start a node without the intended password, TLS or volume. The error
 * lists all such variables, but no values, because some are secrets.
 */
export function rejectEtcdVariables(env: Io['env']): void {
  const hints = Object.entries(env).flatMap(([variable, value = '']) => {
    if (!/^ETCD_\w+$/u.test(variable) || value === '' || isServiceVariable(variable)) return [];
    // A Docker link to a container named etcd sets ETCD_NAME to the path of the link.
    if (variable === 'ETCD_NAME' && value.startsWith('/')) return [];
    const advice = adviceFor(variable.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-'));
    return advice === null ? [] : `${variable} is an etcd setting${advice}`;
  });
  if (hints.length === 0) return;
  const message = 'the environment has etcd settings, which Quorate does not read; replace or unset them';
  const advice = `Each flag has a variable, such as QUORATE_DATA for --data. ${singleNodeHint(env, false)}`;
  throw errorWithHint('CONFIG_INVALID', message, [...hints.toSorted(), advice].join('\n'));
}

/** Returns the end of a sentence about a setting of etcd; null if etcd has no such setting. */
function adviceFor(name: string): string | null {
  const matches = (pattern: string): boolean => new RegExp(`^(experimental-)?(${pattern})$`, 'u').test(name);
  const advice = EQUIVALENTS.find(([pattern]) => matches(pattern))?.[1];
  if (advice !== undefined) return `; ${advice}`;
  return WITHOUT_EQUIVALENT.some(matches) ? ' with no equivalent; omit it' : null;
}
