/**
 * Bootstraps a recovered cluster in the data directory of the chosen survivor, with the code of a restore:
 *
 *   1  load the newest snapshot and apply the whole log, because any entry may have been committed by the others
 *   2  change the state into that of a new cluster (kv/state/new-cluster.ts), and add the record of the recovery
 *   3  write a snapshot of it under the new cluster id. Until step 4 the node ignores that snapshot
 *   4  replace the genesis record in the identity file
 *
 * The initial member is the only voter. If the other survivors were voters of the genesis record, they could
 * elect each other while they are still empty.
 */
import type { StateMachine } from '../../kv/index.ts';
import type { Entry } from '../../raft/contract/entry.ts';
import type { Membership, MembershipAt, Placement } from '../../raft/contract/membership.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type { LogStore } from '../../storage/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import { memberRecord } from '../../wire/log/membership-codec.ts';
import type { Genesis, InheritedLog, NamedAddress } from '../../wire/messages/peer-protocol.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import { memberId, nodeNameOf } from '../../wire/names/member-id.ts';
import { genesisMembership } from '../cluster/members/genesis-members.ts';
import { localPeerAddress } from '../cluster/members/link-options.ts';
import { MAX_MEMBERS } from '../config/setting-kinds.ts';
import type { NodeSettings } from '../config/settings.ts';
import { toEventLogWrite } from '../event-log/event-log.ts';
import type { FailoverRecord } from '../event-log/failover-recorder.ts';
import type { Logger } from '../host/logger.ts';
import type { NodeDirectory, NodeHost } from '../host/node-host.ts';
import { applyEntry, restoreState, stateOptions } from '../maintenance/snapshots/restore.ts';
import { firstRevision, writeInitialSnapshot } from './restored-directories.ts';
import type { BootstrapStep } from './steps.ts';

/**
 * How many original clusters a genesis record lists. Nodes and clients of an even older cluster see an
 * unrelated one.
 */
const MAX_ORIGINAL_CLUSTERS = 16;
/**
 * How many terms of each original cluster it lists. An old node whose log ends before them keeps its data.
 */
const MAX_TAKEN_TERMS = 32;
/** How many addresses of former members it lists. */
const MAX_FORMER_PEERS = 4 * MAX_MEMBERS;
/** How much of the log is applied between two reads. The node serves status requests in between. */
const READ_BYTES = 1024 * 1024;

export interface RecoveryBootstrapContext {
  readonly settings: NodeSettings;
  readonly host: NodeHost;
  readonly log: Logger;
  readonly directory: NodeDirectory;
  readonly originalCluster: Genesis;
  readonly step: BootstrapStep;
  /** Returns the time of day by the clock of the command. */
  readonly timeOfDayMs: () => number;
  readonly interrupt: AbortSignal;
}

/**
 * Rejects with CORRUPT or REPAIRING if the data is corrupt, with NO_SPACE, with INVALID_ARGUMENT if the clock
 * gives no revision, or with the reason of `interrupt`. The directory then still belongs to the original
 * cluster.
 */
export async function bootstrapRecoveredCluster(bootstrapping: RecoveryBootstrapContext): Promise<void> {
  const { settings, host, directory, originalCluster } = bootstrapping;
  const log = await directory.openLog(genesisMembership(originalCluster).membership);
  const warn = (message: string): void => bootstrapping.log.warn({}, message);
  let machine: StateMachine | null = null;
  try {
    ({ machine } = await restoreState(
      directory.snapshots,
      log.baseIndex,
      { ...stateOptions(settings, host), genesis: originalCluster },
      warn,
    ));
    await applyLogThrough(log.recovered.last.index, log, machine, bootstrapping.interrupt);
    await log.close();
    await storeRecoveredCluster(bootstrapping, machine, log.recovered);
  } finally {
    machine?.close();
    await log.close();
  }
}

async function applyLogThrough(
  last: LogIndex,
  log: LogStore,
  machine: StateMachine,
  interrupt: AbortSignal,
): Promise<void> {
  while (machine.appliedIndex < last) {
    interrupt.throwIfAborted();
    const from = machine.appliedIndex + 1;
    const entries = await new Promise<readonly Entry[]>((resolve, reject) => {
      log.read(from, last, READ_BYTES, (error, read) => (error === null ? resolve(read) : reject(error)));
    });
    if (entries.length === 0) throw new QuorateError('CORRUPT', `the log is missing entry ${from}`);
    for (const entry of entries) applyEntry(machine, entry);
  }
}

async function storeRecoveredCluster(
  bootstrapping: RecoveryBootstrapContext,
  machine: StateMachine,
  { last, terms, memberships }: LogStore['recovered'],
): Promise<void> {
  const { settings, host, directory, originalCluster, step, interrupt } = bootstrapping;
  const { id } = settings;
  const others = new Set(step.invited.flatMap((each) => (each.id === id ? [] : each.id)));
  const invited = [...others].toSorted().slice(0, MAX_MEMBERS - 1);
  const clusterId = Buffer.from(host.randomBytes(16)).toString('hex');
  const recoveryOrigin = {
    originalClusters: [
      originalCluster.clusterId,
      ...(originalCluster.recoveryOrigin?.originalClusters ?? []),
    ].slice(0, MAX_ORIGINAL_CLUSTERS),
    lastIndex: last.index,
    revision: machine.revision,
    terms: terms.slice(-MAX_TAKEN_TERMS),
    earlier: takenOverBy(originalCluster).slice(0, MAX_ORIGINAL_CLUSTERS - 1),
    survivors: [id, ...invited].toSorted(),
    formerPeers: formerPeersOf(bootstrapping, memberships),
  };
  const voters = [{ id, incarnation: directory.identity.incarnation }];
  const genesis = { clusterId, clusterName: originalCluster.clusterName, voters, recoveryOrigin };
  const membership = firstMembership(bootstrapping, invited, memberships.at(-1)?.membership);
  const clock = { timeOfDayMs: bootstrapping.timeOfDayMs(), bumpRevision: step.bumpRevision ?? undefined };
  machine.beginNewCluster({
    revision: firstRevision(machine.revision, clock),
    clusterId,
    ageMs: step.outageMs ?? undefined,
  });
  const term = Math.max(1, last.term);
  recordRecovery(machine, bootstrapping, term);
  const source = { machine, randomBytes: (count: number) => host.randomBytes(count), interrupt };
  const start = await writeInitialSnapshot([directory.snapshots], { clusterId, term, membership }, source);
  await directory.bootstrapRecoveredCluster(genesis, start);
  const { originalClusters, lastIndex, revision, survivors } = recoveryOrigin;
  bootstrapping.log.warn(
    { clusterId, originalClusters, lastIndex, revision, survivors },
    'bootstrapped a recovered cluster',
  );
}

function takenOverBy({ recoveryOrigin }: Genesis): readonly InheritedLog[] {
  if (recoveryOrigin === undefined) return [];
  const { lastIndex, revision, terms, earlier } = recoveryOrigin;
  return [{ lastIndex, revision, terms }, ...earlier];
}

function formerPeersOf(
  { settings, directory, originalCluster }: RecoveryBootstrapContext,
  memberships: readonly MembershipAt[],
): readonly NamedAddress[] {
  const roster = [directory.identity.membership, memberships.at(-1)].flatMap(
    (each) => each?.membership.roster ?? [],
  );
  const all = [
    ...roster.map(({ id, address }) => ({ id: nodeNameOf(id), address })),
    ...settings.peers.map(({ id, address }) => ({ id, address: formatEndpoint(address) })),
    ...(originalCluster.recoveryOrigin?.formerPeers ?? []),
  ];
  return [...new Map(all.map((each) => [`${each.id}=${each.address}`, each])).values()].slice(
    0,
    MAX_FORMER_PEERS,
  );
}

function firstMembership(
  { settings, directory, step }: RecoveryBootstrapContext,
  invited: readonly string[],
  old: Membership | undefined,
): Membership {
  const self = memberId(settings.id, directory.identity.incarnation);
  const zone = settings.zone;
  const zones = invited.flatMap((name) => step.invited.find(({ id }) => id === name)?.zone ?? []);
  const { level, placement } = old ?? {};
  return {
    voters: [self],
    outgoing: [],
    learners: [],
    roster: [memberRecord(self, localPeerAddress(settings), zone)],
    ...(invited.length === 0 ? {} : { invited }),
    ...(level === undefined ? {} : { level }),
    ...(placement === undefined || zone === null
      ? {}
      : { placement: placeSurvivors(placement, [zone, ...zones]) }),
  };
}

/** Returns a placement in which every survivor votes. `zones` has the zone of each. */
function placeSurvivors({ leaderZones, replaceAfterMs }: Placement, zones: readonly string[]): Placement {
  return {
    voters: [...new Set(zones)]
      .toSorted()
      .map((zone) => ({ zone, count: zones.filter((each) => each === zone).length })),
    leaderZones: leaderZones.filter((zone) => zones.includes(zone)),
    replaceAfterMs,
  };
}

/**
 * Applies one more entry, with the record for `quorate report`. So the first snapshot also ends after the old
 * log.
 */
function recordRecovery(machine: StateMachine, bootstrapping: RecoveryBootstrapContext, term: number): void {
  const { isLossless, completeUntilMs, leaderLostAtMs, clusterId } = bootstrapping.step;
  const now = bootstrapping.timeOfDayMs();
  const since = Math.min(now, leaderLostAtMs ?? now);
  const details: FailoverRecord = {
    from: clusterId,
    fromTerm: term,
    to: bootstrapping.settings.id,
    term: term + 1,
    noticedMs: 0,
    electedMs: now - since,
    servedMs: now - since,
    recovery: { isStartKnown: leaderLostAtMs !== null, isLossless, completeUntilMs },
  };
  const operation = toEventLogWrite({ kind: 'failover', atMs: since, details });
  const request = { session: 0n, sequence: 0, acknowledgedThrough: 0, principal: 'node', operation } as const;
  machine.apply(machine.appliedIndex + 1, machine.clusterTimeMs, [request], term);
}
