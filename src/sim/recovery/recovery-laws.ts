/** The laws of a recovery. They are checked against the nodes' logs and states, and against what clients were told. */
import type { StateMachine } from '../../kv/index.ts';
import type { DurableState, Entry, LogIndex, Term } from '../../raft/index.ts';
import type { FailoverRecord, RecoveryRecord } from '../../server/leader/failover-recorder.ts';
import type { IdentityRecord } from '../../storage/index.ts';
import { decodeEnvelope } from '../../wire/log/envelope.ts';
import type { Succession } from '../../wire/messages/peer-protocol.ts';
import { RestoreInvariants } from '../invariants/histories/restored-clusters.ts';
import { InvariantViolation, type Observation } from '../invariants/model/invariant.ts';
import type { SimulatedNode } from '../node/simulated-node.ts';
import { getQuery } from '../workload/requests/keys.ts';

export const ONE_LOG_PER_CLUSTER = 'the nodes of one cluster apply the same entries';
export const RETIRED_FOR_GOOD = 'a retired node never runs in its old cluster again';
export const ONE_SUCCESSOR = 'the same survivors found one successor';
export const LOSSLESS = 'a recovery that reports no loss keeps every committed entry';
export const KEEPS_SURVIVORS_WRITES = 'a successor has every committed write that a survivor had';
export const WITHIN_AGE = 'a successor has every write from before the reported time';
export const WRITES_KEPT = 'a cluster keeps the writes that it has acknowledged or taken over';
export const NEVER_RETURNS = 'a client never returns to a predecessor';
export const OLD_NODES_STOP = 'an old node stops soon after it can reach the successor';
export const RECOVERS = 'a recovery ends, and all nodes and clients follow it';

/** The keys that `RecoveryWriter` puts, each once. */
export const KEY_PREFIX = 'w/';
const PAGE = { maxPageRecords: 1_000, maxPageBytes: 1 << 20 };

interface CommittedEntry {
  readonly term: Term;
  readonly keys: readonly string[];
  digest: string | null;
  /** Whether it was committed in its own term. Every newer log then has it (Raft §5.4.2). */
  isOfLeadersTerm: boolean;
}

interface History {
  readonly firstRevision: number;
  readonly entries: Map<LogIndex, CommittedEntry>;
  /** The time of day at which each key was acknowledged, by this cluster or by a predecessor from which it was kept. */
  readonly acknowledged: Map<string, number>;
  /** The log with which each node has retired, by name. */
  readonly retiredLogs: Map<string, DurableState>;
  successor: { readonly isLossless: boolean; readonly log: DurableState } | null;
}

export class RecoveryLaws {
  /** The laws that a successor shares with a restored cluster: revisions, tokens and leases. */
  readonly restores: RestoreInvariants;
  readonly #now: () => number;
  /** Each cluster by its id, in the order of founding. */
  readonly #histories = new Map<string, History>();
  /** Each node's name together with a cluster that it has left, or has reported to have retired from. */
  readonly #retired = new Set<string>();

  constructor(now: () => number) {
    this.#now = now;
    this.restores = new RestoreInvariants(now);
  }

  get clusterIds(): readonly string[] {
    return [...this.#histories.keys()];
  }

  get committedCount(): number {
    return [...this.#histories.values()].reduce((sum, { entries }) => sum + entries.size, 0);
  }

  get losslessCount(): number {
    return [...this.#histories.values()].filter(({ successor }) => successor?.isLossless === true).length;
  }

  onRetired(name: string, clusterId: string): void {
    this.#retired.add(`${name} ${clusterId}`);
  }

  /** The operator has emptied the node's directory, so it may join any cluster. */
  onEmptied(name: string): void {
    for (const clusterId of this.clusterIds) this.#retired.delete(`${name} ${clusterId}`);
  }

  /** Checks an event of a node with this identity. Returns true if it shows a new successor. */
  observe(seen: Observation, node: SimulatedNode, { genesis, retired, replaces }: IdentityRecord): boolean {
    for (const old of replaces?.successor?.succession?.predecessors ?? []) this.onRetired(node.id, old);
    if (genesis === null) return false;
    const { clusterId, succession } = genesis;
    if (seen.type === 'started' && retired !== null)
      this.#histories.get(clusterId)?.retiredLogs.set(node.id, seen.recovered);
    if (seen.type === 'applied') this.#onApplied(clusterId, seen.entry, seen.digest, node);
    if (seen.type !== 'restored') return false;
    if (this.#retired.has(`${node.id} ${clusterId}`))
      this.fail(RETIRED_FOR_GOOD, `${node.id} runs the log of ${clusterId}`);
    const machine = node.running?.core?.machine;
    if (this.#histories.has(clusterId) || machine === undefined) return false;
    const acknowledged =
      succession === undefined ? new Map() : this.#onSuccessor(node.id, succession, machine);
    const firstRevision = succession === undefined ? 0 : machine.revision;
    this.#histories.set(clusterId, {
      firstRevision,
      entries: new Map(),
      acknowledged,
      retiredLogs: new Map(),
      successor: null,
    });
    return succession !== undefined;
  }

  #onApplied(clusterId: string, entry: Entry, digest: string | null, node: SimulatedNode): void {
    const history = this.#histories.get(clusterId);
    if (history === undefined) return;
    const { index, term } = entry;
    const known = history.entries.get(index) ?? { term, keys: keysOf(entry), digest, isOfLeadersTerm: false };
    history.entries.set(index, known);
    known.digest ??= digest;
    known.isOfLeadersTerm ||= node.term === term;
    if (known.term !== term || (digest !== null && known.digest !== digest))
      this.fail(ONE_LOG_PER_CLUSTER, `${node.id} differs at index ${index} of ${clusterId}`);
    this.restores.onRevision(node.running?.core?.machine.revision ?? 0);
    const { successor } = history;
    if (successor?.isLossless === true && !contains(successor.log, index, term))
      this.fail(LOSSLESS, `${node.id} applies entry ${index} of ${clusterId} after the recovery`);
  }

  /** Checks the first state of a successor. Returns the acknowledged writes that it has taken over. */
  #onSuccessor(founder: string, succession: Succession, machine: StateMachine): Map<string, number> {
    const [predecessor = ''] = succession.predecessors;
    const old = this.#histories.get(predecessor);
    const log = old?.retiredLogs.get(founder);
    if (old === undefined || log === undefined)
      this.fail(RETIRED_FOR_GOOD, `${founder} founds without retiring`);
    if (old.successor !== null) this.fail(ONE_SUCCESSOR, `${founder} founds a second one for ${predecessor}`);
    this.restores.onRestore(machine.revision);
    const { isLossless, completeUntilMs } = recordOf(predecessor, machine);
    old.successor = { isLossless, log };
    const logs = succession.survivors.flatMap((name) => old.retiredLogs.get(name) ?? []);
    const held = [...old.entries].filter(
      ([index, { term, isOfLeadersTerm }]) =>
        isOfLeadersTerm && logs.some((each) => contains(each, index, term)),
    );
    const heldIndex = Math.max(0, ...held.map(([index]) => index));
    for (const [index, { term, keys }] of old.entries) {
      const lost = keys.find((key) => !has(machine, key));
      if (isLossless && (lost !== undefined || !contains(log, index, term)))
        this.fail(LOSSLESS, `${founder} lacks entry ${index}`);
      if (lost !== undefined && index <= heldIndex)
        this.fail(KEEPS_SURVIVORS_WRITES, `${founder} lacks ${lost} of entry ${index}`);
    }
    for (const [key, atMs] of old.acknowledged)
      if (atMs < (isLossless ? Infinity : (completeUntilMs ?? 0)) && !has(machine, key))
        this.fail(isLossless ? LOSSLESS : WITHIN_AGE, `${founder} lacks ${key}`);
    return new Map([...old.acknowledged].filter(([key]) => has(machine, key)));
  }

  /** `clientsCluster` is the cluster that the client had switched to when it sent the write. */
  onAcknowledged(key: string, revision: number, timeOfDayMs: number, clientsCluster: string | null): void {
    if (revision < (this.#histories.get(clientsCluster ?? '')?.firstRevision ?? 0))
      this.fail(NEVER_RETURNS, `a client of ${clientsCluster} has written ${key} at revision ${revision}`);
    const history = [...this.#histories.values()].findLast(({ firstRevision }) => firstRevision <= revision);
    history?.acknowledged.set(key, timeOfDayMs);
  }

  /** Checks the state of the newest cluster, once it has applied everything. */
  checkFinalState(machine: StateMachine): void {
    const lost = [...([...this.#histories.values()].at(-1)?.acknowledged.keys() ?? [])].find(
      (key) => !has(machine, key),
    );
    if (lost !== undefined) this.fail(WRITES_KEPT, `${lost} is missing`);
  }

  fail(law: string, detail: string): never {
    throw new InvariantViolation(law, null, this.#now(), detail);
  }
}

function contains({ base, last, terms }: DurableState, index: LogIndex, term: Term): boolean {
  return (
    index <= base.index || (index <= last.index && terms.findLast(({ from }) => from <= index)?.term === term)
  );
}

/** Returns the keys that an entry has put for certain. A write in a session that has ended is in the log, but fails. */
function keysOf(entry: Entry): readonly string[] {
  if (entry.kind !== 'command') return [];
  return decodeEnvelope(entry.data)
    .requests.flatMap(({ session, operation }) =>
      session === 0n && operation.type === 'put' ? Buffer.from(operation.key).toString() : [],
    )
    .filter((key) => key.startsWith(KEY_PREFIX));
}

function has(machine: StateMachine, key: string): boolean {
  const found = machine.query(getQuery(key), PAGE);
  return found.type === 'get' && found.records[0] !== null;
}

/** Returns what `quorate report` shows about the recovery of this predecessor. */
function recordOf(predecessor: string, machine: StateMachine): RecoveryRecord {
  const records = machine.logbook.failover.map(
    ({ details }): FailoverRecord => JSON.parse(Buffer.from(details).toString()),
  );
  const recovery = records.find(({ from }) => from === predecessor)?.recovery;
  if (recovery === undefined)
    throw new Error(`the successor of ${predecessor} has no record of its recovery`);
  return recovery;
}
