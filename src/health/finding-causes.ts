/**
 * The causes of all findings, the worst first. docs/reference/doctor.md is generated from this table. The
 * names of the causes must stay stable, because scripts read them.
 */

/**
 * `critical`: clients are affected now. `warning`: an operator has to act. `note`: nothing has to be done.
 */
export type Severity = 'critical' | 'warning' | 'note';

interface CauseInfo {
  readonly level: Severity;
  /**
   * Set if `quorate status --check` fails with this finding: the cluster is degraded, or would be degraded
   * after a restart, so an operator must not take down a node.
   * Other findings, such as a slow disk or memory pressure, must not block the restart that may fix them.
   */
  readonly check?: 'fails' | 'fails if the node responds';
  /**
   * Missing for a finding about the present. One about the past lasts for 15 minutes; `node-wiped` for 24
   * hours.
   */
  readonly about?: 'past' | 'future';
  readonly meaning: string;
}

const TABLE = {
  'split-brain': {
    level: 'critical',
    check: 'fails',
    meaning: 'The nodes form two clusters, for example because an old node is still running after a restore.',
  },
  'history-forked': {
    level: 'critical',
    check: 'fails',
    meaning:
      'Node histories have diverged: a data directory was rolled back, or a recovery left two clusters.',
  },
  'peer-mismatch': {
    level: 'critical',
    check: 'fails',
    meaning: 'Nodes waiting for `quorate init` have different peer lists or cluster names.',
  },
  'not-bootstrapped': {
    level: 'critical',
    check: 'fails',
    meaning:
      'No responding node has data or belongs to a cluster: the nodes are new, or have lost their data.',
  },
  'no-quorum': {
    level: 'critical',
    check: 'fails',
    meaning: 'Fewer than a majority of the nodes are available, so writes fail.',
  },
  'no-leader': {
    level: 'critical',
    check: 'fails',
    meaning: 'A majority of the nodes is available, but there is no leader.',
  },
  'writes-stalled': {
    level: 'critical',
    check: 'fails',
    meaning: 'Writes are stalled because the leader is not receiving acknowledgments from a quorum.',
  },
  'state-diverged': {
    level: 'critical',
    check: 'fails',
    meaning: 'Node states have diverged, and no state has a majority.',
  },
  'node-duplicate': {
    level: 'critical',
    check: 'fails',
    meaning: 'Two processes are using the same node ID.',
  },
  'disk-full': {
    level: 'critical',
    check: 'fails',
    meaning: 'Too many nodes are low on disk space: writes that grow the store are rejected.',
  },
  'certificate-expired': {
    level: 'critical',
    check: 'fails',
    meaning: 'A node certificate has expired: clients and other nodes reject it.',
  },
  'memory-full': {
    level: 'critical',
    meaning: 'Too many nodes are under memory pressure: writes that grow the store are rejected.',
  },
  importing: {
    level: 'critical',
    check: 'fails',
    meaning: 'An import is incomplete, so client requests are rejected.',
  },
  'quorum-at-risk': { level: 'warning', meaning: 'One more node failure would cause quorum loss.' },
  'lost-writes': {
    level: 'warning',
    meaning: 'A node has retained old data that may contain acknowledged writes missing from the cluster.',
  },
  'two-nodes': {
    level: 'warning',
    meaning: 'A two-node cluster requires both nodes: losing either disk causes quorum loss.',
  },
  'zone-down': { level: 'warning', check: 'fails', meaning: 'All nodes in a zone are unreachable.' },
  'zone-isolated': {
    level: 'warning',
    check: 'fails',
    meaning: 'The nodes in a zone are running, but are partitioned from all other zones.',
  },
  'network-partition': {
    level: 'warning',
    check: 'fails',
    meaning: 'The nodes are running, but are split into groups that cannot reach each other.',
  },
  'certificate-rejected': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node certificate is revoked, or is not signed by the cluster CA.',
  },
  'tls-mismatch': {
    level: 'warning',
    check: 'fails',
    meaning: 'Some nodes use TLS and others do not, so they cannot connect to each other.',
  },
  'node-down': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node has stopped, or no other node can reach it.',
  },
  'node-unresponsive': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node does not respond: the process is paused or hung, or the network drops its packets.',
  },
  'node-isolated': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node is running, but is not following the leader, or its peer handshake is rejected.',
  },
  'node-repairing': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node has missing or inconsistent data, and is resyncing from its peers.',
  },
  'node-starting': {
    level: 'warning',
    check: 'fails',
    meaning: 'Node startup is taking longer than expected.',
  },
  'start-blocked': {
    level: 'warning',
    check: 'fails',
    about: 'future',
    meaning: 'A node is running, but would fail to start or to find its data after a restart.',
  },
  'start-unchecked': {
    level: 'warning',
    check: 'fails',
    meaning: 'The startup checks of a node timed out.',
  },
  'link-missing': { level: 'warning', meaning: 'Some pairs of running nodes are not connected.' },
  'link-one-way': {
    level: 'warning',
    meaning: 'A peer connection is half-open.',
  },
  'disk-stalled': {
    level: 'warning',
    check: 'fails',
    meaning: 'A disk write is hung, so the node cannot serve requests.',
  },
  'disk-slow': {
    level: 'warning',
    meaning: 'Log fsync latency is high, which delays writes if the node leads or is needed for a quorum.',
  },
  'event-loop-lag': { level: 'warning', meaning: 'A node is starved of CPU time.' },
  'replication-lag': {
    level: 'warning',
    meaning: 'A node has high replication lag, or has persisted no entries for several seconds.',
  },
  'replica-stale': {
    level: 'warning',
    meaning: 'A replica is lagging: its local reads are stale, and recovering from it would lose writes.',
  },
  'placement-pending': { level: 'warning', meaning: 'The current voters do not match the placement policy.' },
  'disk-low': { level: 'warning', check: 'fails', meaning: 'A disk has less free space than its reserve.' },
  'memory-pressure': { level: 'warning', meaning: 'A node is under memory pressure.' },
  'disk-corrupt': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node is replacing a corrupt file.',
  },
  'snapshot-failing': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node cannot create snapshots, so its log keeps growing and it cannot serve backups.',
  },
  'node-restarts': {
    level: 'warning',
    about: 'past',
    meaning: 'Nodes have crashed more than once, or a node has restarted frequently.',
  },
  'elections-frequent': {
    level: 'warning',
    about: 'past',
    meaning: 'The cluster has lost its leader several times.',
  },
  'commits-slow': {
    level: 'warning',
    about: 'past',
    meaning: 'Commit latency has repeatedly been high.',
  },
  'node-pauses': {
    level: 'warning',
    about: 'past',
    meaning: 'A node process has paused several times.',
  },
  'disk-pauses': { level: 'warning', about: 'past', meaning: 'A disk has had several fsync latency spikes.' },
  'link-flapping': {
    level: 'warning',
    about: 'past',
    meaning: 'Connections between running nodes have dropped several times.',
  },
  'link-slow': {
    level: 'warning',
    about: 'past',
    meaning: 'Messages between nodes were frequently delayed.',
  },
  'clients-rejected': {
    level: 'warning',
    about: 'past',
    meaning: 'A node has rejected connections or requests because it reached a limit.',
  },
  'certificate-expiring': {
    level: 'warning',
    meaning: 'A node certificate or the CA certificate expires within 30 days.',
  },
  'client-certificate-expiring': {
    level: 'warning',
    about: 'future',
    meaning: 'The certificate of a current or recent client expires within 30 days.',
  },
  'memory-high': { level: 'warning', meaning: 'Heap usage on a node is approaching the limit.' },
  'disk-filling': {
    level: 'warning',
    meaning:
      'Free disk space is near the reserve, or is projected to reach it within a day (six-hour trend).',
  },
  'quota-reached': {
    level: 'warning',
    meaning: 'A principal has reached its session, lease or fence quota, or a table is nearly full.',
  },
  'writes-fenced': {
    level: 'warning',
    meaning: 'Writes without a fencing token are rejected, because their prefix is bound to a lock.',
  },
  'backup-failing': {
    level: 'warning',
    meaning: 'The latest state cannot be restored from the backup directory.',
  },
  'backup-stopped': { level: 'warning', meaning: 'The backup job has missed several runs.' },
  'clock-skew': {
    level: 'warning',
    meaning: 'The system clock of a node is out of sync with the other nodes.',
  },
  'config-mismatch': { level: 'warning', meaning: 'A cluster-wide setting differs between nodes.' },
  'loopback-name': {
    level: 'warning',
    meaning: 'A node listens on a host name that resolves to loopback, so other hosts cannot connect to it.',
  },
  'single-host': {
    level: 'warning',
    meaning: 'The failure of a single host would cause quorum loss.',
  },
  'nodejs-unsupported': {
    level: 'warning',
    meaning: 'The Node.js version does not support some runtime hooks, such as those that harden listeners.',
  },
  'queue-paused': { level: 'warning', meaning: 'A queue is paused, and starts no job until it is resumed.' },
  'schedule-misleading': {
    level: 'warning',
    meaning:
      'A stored schedule has a cron pattern or a time zone that probably means other times than intended.',
  },
  'node-joining': {
    level: 'note',
    check: 'fails if the node responds',
    meaning: 'A new member is not a voter until it has joined and caught up.',
  },
  'node-leaving': {
    level: 'note',
    check: 'fails if the node responds',
    meaning: 'A member is being removed.',
  },
  'node-not-serving': { level: 'note', check: 'fails', meaning: 'A node is starting or stopping.' },
  'node-wiped': {
    level: 'note',
    about: 'past',
    meaning: 'A member restarted with an empty data directory: its volume may not be persistent.',
  },
  'node-repaired': {
    level: 'note',
    about: 'past',
    meaning: 'A node detected and repaired corrupt or missing data.',
  },
  'expiry-delayed': {
    level: 'note',
    about: 'past',
    meaning: 'A grace period or an outage has delayed the expiry of leases.',
  },
  'transfers-frequent': { level: 'note', about: 'past', meaning: 'Leadership was transferred frequently.' },
  'token-expiring': {
    level: 'note',
    about: 'future',
    meaning: 'An access token that is in use expires within 30 days.',
  },
  'leader-misplaced': { level: 'note', meaning: 'The leader is not in the preferred zone.' },
  'capacity-low': {
    level: 'note',
    meaning: 'A node is saturated, or losing one node or zone would overload the rest.',
  },
  'version-skew': { level: 'note', meaning: 'An upgrade is incomplete.' },
  'node-unreachable': {
    level: 'note',
    check: 'fails',
    meaning: 'A node is unreachable from this client, but its peers are connected to it.',
  },
  'insecure-access': {
    level: 'note',
    meaning: 'Any client that can reach a port has full read and write access (insecure mode).',
  },
  // A key can really have such a name, and the rules do not record how it was written. So this is only a note.
  'rule-misleading': {
    level: 'note',
    meaning: 'A stored access rule probably names other keys than intended, as `read "config/*"` does.',
  },
  'schedules-unchecked': {
    level: 'note',
    meaning: 'Not all schedules and pauses could be read within `--timeout`.',
  },
  'nodejs-outdated': {
    level: 'note',
    meaning: 'The Node.js version of a node is end-of-life, or too old for this version of Quorate.',
  },
  'backup-overdue': { level: 'note', meaning: 'No backup has been taken recently.' },
  'drill-overdue': { level: 'note', meaning: 'No failover drill has been run recently.' },
  'single-node': { level: 'note', meaning: 'A single-node cluster has no fault tolerance.' },
  'loopback-only': {
    level: 'note',
    meaning: 'All nodes run on localhost, which is suitable only for testing.',
  },
} as const satisfies Record<string, CauseInfo>;

export type FindingCause = keyof typeof TABLE;

export const FINDING_CAUSES: Readonly<Record<FindingCause, CauseInfo>> = TABLE;

export interface Finding {
  readonly cause: FindingCause;
  /** The affected nodes. */
  readonly nodes: readonly string[];
  /** Describes the problem, with the measured values, and any remedy that `command` cannot give. */
  readonly what: string;
  /**
   * A command that is safe to paste: it has no placeholder, destroys nothing, and works however the node is
   * run. If it must run on a certain host, a comment after `#` says which. It is null if `what` says in words
   * what to do.
   */
  readonly command: string | null;
}

const ORDER = Object.keys(FINDING_CAUSES);
const LEVELS: readonly Severity[] = ['critical', 'warning', 'note'];

export function sortBySeverity(findings: readonly Finding[]): readonly Finding[] {
  const rank = ({ cause }: Finding): number =>
    LEVELS.indexOf(FINDING_CAUSES[cause].level) * ORDER.length + ORDER.indexOf(cause);
  return findings.toSorted((a, b) => rank(a) - rank(b));
}

/** Whether an operator has to act. */
export function needsAction({ cause }: Pick<Finding, 'cause'>): boolean {
  return FINDING_CAUSES[cause].level !== 'note';
}

/** Whether an operator has to act on the present state, rather than on a past incident or a future risk. */
export function isCurrentProblem({ cause }: Finding): boolean {
  return needsAction({ cause }) && FINDING_CAUSES[cause].about === undefined;
}
