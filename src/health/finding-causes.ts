/**
 * The causes of all findings, the worst first. docs/reference/doctor.md is generated from this table. The names of the causes
 * must stay stable, because scripts read them.
 */

/** `critical`: clients are affected now. `warning`: an operator has to act. `note`: nothing has to be done. */
export type Severity = 'critical' | 'warning' | 'note';

interface CauseInfo {
  readonly level: Severity;
  /**
   * Set if `quorate status --check` fails with this finding: the cluster is not whole, or would not be whole after a
   * restart, so an operator must not take down a node.
   * Other findings, such as a slow disk, must not block the restart that may mend them.
   */
  readonly check?: 'fails' | 'fails if the node answers';
  /** Missing for a finding about the present. One about the past lasts for a quarter of an hour. */
  readonly about?: 'past' | 'future';
  readonly meaning: string;
}

const TABLE = {
  'split-brain': {
    level: 'critical',
    check: 'fails',
    meaning: 'The nodes form two clusters, as after a restore beside an old node that still runs.',
  },
  'history-forked': {
    level: 'critical',
    check: 'fails',
    meaning:
      'Nodes have different histories: an older copy of a directory was put back, or a recovery has left two clusters.',
  },
  'peer-mismatch': {
    level: 'critical',
    check: 'fails',
    meaning: 'Nodes that wait for `quorate init` have different lists of peers, or different cluster names.',
  },
  'not-bootstrapped': {
    level: 'critical',
    check: 'fails',
    meaning: 'All nodes that answer are empty and know of no cluster: they are new, or have lost their data.',
  },
  'no-quorum': {
    level: 'critical',
    check: 'fails',
    meaning: 'Fewer than a majority of the nodes are available, so there are no writes.',
  },
  'no-leader': {
    level: 'critical',
    check: 'fails',
    meaning: 'A majority of the nodes is available, but there is no leader.',
  },
  'writes-stalled': {
    level: 'critical',
    check: 'fails',
    meaning: 'There is a leader, but no majority stores its entries or answers it, so writes wait.',
  },
  'state-diverged': {
    level: 'critical',
    check: 'fails',
    meaning: 'The nodes have different states, and none has a majority.',
  },
  'node-duplicate': { level: 'critical', check: 'fails', meaning: 'Two processes run as the same node.' },
  'disk-full': {
    level: 'critical',
    check: 'fails',
    meaning: 'Too many nodes are short of disk space: writes that grow the store are rejected.',
  },
  'certificate-expired': {
    level: 'critical',
    check: 'fails',
    meaning: 'The certificate of a node has expired: clients and other nodes reject it.',
  },
  'memory-full': {
    level: 'critical',
    check: 'fails',
    meaning: 'Too many nodes are short of memory for keys: writes that grow the store are rejected.',
  },
  importing: {
    level: 'critical',
    check: 'fails',
    meaning: 'An import has begun and not finished, so clients are rejected.',
  },
  'quorum-at-risk': { level: 'warning', meaning: 'If one more node fails, the cluster has no majority.' },
  'lost-writes': {
    level: 'warning',
    meaning: 'A node keeps old data that may have acknowledged writes that the cluster lacks.',
  },
  'two-nodes': {
    level: 'warning',
    meaning: 'A cluster of two nodes needs both: if one loses its disk, there is no majority.',
  },
  'zone-down': { level: 'warning', check: 'fails', meaning: 'No node of a zone can be reached.' },
  'zone-isolated': {
    level: 'warning',
    check: 'fails',
    meaning: 'The nodes of a zone run, but are connected to no node of another zone.',
  },
  'network-partition': {
    level: 'warning',
    check: 'fails',
    meaning: 'The nodes run, but form groups without a connection between them.',
  },
  'certificate-rejected': {
    level: 'warning',
    check: 'fails',
    meaning: 'The certificate of a node is revoked, or is not signed by the CA of the cluster.',
  },
  'node-down': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node has stopped, or no other node can reach it.',
  },
  'node-unresponsive': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node accepts connections but does not answer: its process is paused or hangs.',
  },
  'node-isolated': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node runs, but does not follow the leader, or its handshake with the others is rejected.',
  },
  'node-repairing': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node has lost data or has a wrong state, and is fetching it from the others.',
  },
  'node-starting': { level: 'warning', check: 'fails', meaning: 'A node has been starting for a long time.' },
  'start-blocked': {
    level: 'warning',
    check: 'fails',
    about: 'future',
    meaning: 'A node runs, but its next start would fail, or would not find its data.',
  },
  'start-unchecked': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node has not finished the checks of its next start in time.',
  },
  'link-missing': { level: 'warning', meaning: 'Some pairs of running nodes are not connected.' },
  'link-one-way': {
    level: 'warning',
    meaning: 'Of two nodes, only one sees their connection as open.',
  },
  'disk-stalled': {
    level: 'warning',
    check: 'fails',
    meaning: 'The disk of a node does not finish a write, so the node serves nothing.',
  },
  'disk-slow': { level: 'warning', meaning: 'Syncs of the log are slow, and every write waits for them.' },
  'event-loop-lag': { level: 'warning', meaning: 'The process of a node waits too long for CPU time.' },
  'replication-lag': {
    level: 'warning',
    meaning: 'A node is many entries behind the others, or has stored none for seconds.',
  },
  'replica-stale': {
    level: 'warning',
    meaning:
      'The state of a replica is old: its local reads are stale, and a recovery from it would lose writes.',
  },
  'placement-pending': { level: 'warning', meaning: 'The voters are not those that the placement asks for.' },
  'disk-low': { level: 'warning', check: 'fails', meaning: 'A disk has less free space than its reserve.' },
  'memory-pressure': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node has little memory left for more keys.',
  },
  'disk-corrupt': {
    level: 'warning',
    check: 'fails',
    meaning: 'A file of a node was corrupt and is being replaced.',
  },
  'snapshot-failing': {
    level: 'warning',
    check: 'fails',
    meaning: 'A node cannot make a snapshot, so its log grows and it gives no backup.',
  },
  'node-restarts': {
    level: 'warning',
    about: 'past',
    meaning: 'Nodes have crashed more than once, or a node has restarted often.',
  },
  'elections-frequent': {
    level: 'warning',
    about: 'past',
    meaning: 'The cluster has lost its leader several times.',
  },
  'commits-slow': {
    level: 'warning',
    about: 'past',
    meaning: 'The leader has often waited long for a majority.',
  },
  'node-pauses': {
    level: 'warning',
    about: 'past',
    meaning: 'The process of a node has stood still several times.',
  },
  'disk-pauses': { level: 'warning', about: 'past', meaning: 'Several syncs of a disk were very slow.' },
  'link-flapping': {
    level: 'warning',
    about: 'past',
    meaning: 'Connections between running nodes have broken several times.',
  },
  'link-slow': { level: 'warning', about: 'past', meaning: 'Messages between nodes were often late.' },
  'clients-rejected': {
    level: 'warning',
    about: 'past',
    meaning: 'A node has rejected connections or requests, because it was at a limit.',
  },
  'certificate-expiring': {
    level: 'warning',
    meaning: 'The certificate of a node, or its CA, expires within 30 days.',
  },
  'client-certificate-expiring': {
    level: 'warning',
    about: 'future',
    meaning: 'The certificate of a client that is connected, or was lately, expires within 30 days.',
  },
  'memory-high': { level: 'warning', meaning: 'A node will soon be short of memory for keys.' },
  'disk-filling': {
    level: 'warning',
    meaning: 'A disk is near its reserve, or would reach it within a day at the rate of the last six hours.',
  },
  'quota-reached': {
    level: 'warning',
    meaning: 'A principal has reached its limit of sessions, leases or fences, or a table is nearly full.',
  },
  'writes-fenced': {
    level: 'warning',
    meaning: 'Writes without a fencing token are rejected, because their prefix is bound to a lock.',
  },
  'backup-failing': {
    level: 'warning',
    meaning: 'The directory of the backup job cannot restore the newest state.',
  },
  'backup-stopped': { level: 'warning', meaning: 'The job that makes backups has missed several runs.' },
  'clock-skew': { level: 'warning', meaning: 'The time of day of a node differs from that of the others.' },
  'config-mismatch': { level: 'warning', meaning: 'A setting that should be the same on all nodes differs.' },
  'single-host': {
    level: 'warning',
    meaning: 'So many nodes run on one machine that the cluster stops when it fails.',
  },
  'nodejs-unsupported': {
    level: 'warning',
    meaning: 'A node runs on a Node.js in which some of its hooks, such as guards of its ports, do not work.',
  },
  'node-joining': {
    level: 'note',
    check: 'fails if the node answers',
    meaning: 'A new member is not a voter until it has joined and caught up.',
  },
  'node-leaving': {
    level: 'note',
    check: 'fails if the node answers',
    meaning: 'A member is being removed.',
  },
  'node-not-serving': { level: 'note', check: 'fails', meaning: 'A node is starting or stopping.' },
  'node-repaired': {
    level: 'note',
    about: 'past',
    meaning: 'A node has found corrupt or missing data, and has replaced it.',
  },
  'transfers-frequent': { level: 'note', about: 'past', meaning: 'The leadership was transferred often.' },
  'token-expiring': {
    level: 'note',
    about: 'future',
    meaning: 'An access token that is in use expires within 30 days.',
  },
  'leader-misplaced': { level: 'note', meaning: 'The leader is not in the zone that the placement prefers.' },
  'capacity-low': {
    level: 'note',
    meaning: 'A node is fully busy, or the others would be without one node or zone.',
  },
  'version-skew': { level: 'note', meaning: 'An upgrade is not finished.' },
  'node-unreachable': {
    level: 'note',
    check: 'fails',
    meaning: 'A node does not answer this command or page, but the other nodes are connected to it.',
  },
  'insecure-access': {
    level: 'note',
    meaning: 'Any program that reaches a port can read and write everything (insecure).',
  },
  'nodejs-outdated': {
    level: 'note',
    meaning: 'A node runs on a Node.js that gets no more security fixes.',
  },
  'backup-overdue': { level: 'note', meaning: 'No snapshot was saved for a long time.' },
  'drill-overdue': { level: 'note', meaning: 'There was no drill for a long time.' },
  'single-node': { level: 'note', meaning: 'A cluster of one node tolerates no failure.' },
  'loopback-only': {
    level: 'note',
    meaning: 'All nodes run on this machine, which is good only for tests.',
  },
} as const satisfies Record<string, CauseInfo>;

export type FindingCause = keyof typeof TABLE;

export const CAUSES: Readonly<Record<FindingCause, CauseInfo>> = TABLE;

export interface Finding {
  readonly cause: FindingCause;
  /** The affected nodes. */
  readonly nodes: readonly string[];
  /** Describes the problem, with the measured values, and any remedy that `command` cannot give. */
  readonly what: string;
  /**
   * A command that is safe to paste: it has no placeholder, destroys nothing, and works however the node is run. If it
   * must run on a certain machine, a comment after `#` says which. It is null if `what` says in words what to do.
   */
  readonly command: string | null;
}

const ORDER = Object.keys(CAUSES);
const LEVELS: readonly Severity[] = ['critical', 'warning', 'note'];

export function sortBySeverity(findings: readonly Finding[]): readonly Finding[] {
  const rank = ({ cause }: Finding): number =>
    LEVELS.indexOf(CAUSES[cause].level) * ORDER.length + ORDER.indexOf(cause);
  return findings.toSorted((a, b) => rank(a) - rank(b));
}

/** Whether an operator has to act. */
export function needsAction({ cause }: Pick<Finding, 'cause'>): boolean {
  return CAUSES[cause].level !== 'note';
}
