/**
 * Compares the records of the nodes with the reference model, which applies each entry by the rules that it
 * names. Digests cannot replace this check, because they agree if all nodes apply the same wrong rule.
 */
import type { StateMachine } from '../../../../src/kv/index.ts';
import type { Entry, LogIndex } from '../../../../src/raft/index.ts';
import { batchOf } from '../../../../src/wire/log/envelope.ts';
import { InvariantViolation, type Observation } from '../../invariants/model/invariant.ts';
import { allRecordsOf, describeDifference, describeRecord } from '../../invariants/service/records.ts';
import { withClientDeadlines } from '../../model/clocks.ts';
import { stepEntry } from '../../model/requests.ts';
import { EMPTY_STATE } from '../../model/state.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';

export const FOLLOWS_ITS_RULES = 'each entry is applied by its own rules';
/** A node's records are sampled after at least this many entries, because a sample reads all of them. */
const SAMPLE_INTERVAL = 16;

interface Sample {
  readonly node: string;
  readonly atMs: number;
  readonly records: readonly string[];
}

export class ModelAudit {
  /** The committed log. */
  readonly log: Entry[] = [];
  readonly #nodes: readonly SimulatedNode[];
  readonly #samples = new Map<LogIndex, Sample[]>();
  readonly #sampledIndexes = new WeakMap<StateMachine, LogIndex>();

  constructor(nodes: readonly SimulatedNode[]) {
    this.#nodes = nodes;
  }

  /** Takes the events of one cluster, from its first entry on. */
  observe(seen: Observation, atMs: number): void {
    if (seen.type === 'applied') this.log[seen.entry.index - 1] = seen.entry;
    if (seen.type !== 'turned') return;
    const machine = this.#nodes.find(({ member }) => member === seen.node)?.running?.runtime?.machine;
    if (machine === undefined || machine.isUnfinished) return;
    const { appliedIndex } = machine;
    if (appliedIndex < (this.#sampledIndexes.get(machine) ?? 0) + SAMPLE_INTERVAL) return;
    this.#sampledIndexes.set(machine, appliedIndex);
    const records = allRecordsOf(machine).map(describeRecord);
    this.#samples.getOrInsert(appliedIndex, []).push({ node: seen.node, atMs, records });
  }

  /** Call it last, so that the invariants that clients can observe report first. @throws InvariantViolation */
  check(): void {
    let state = EMPTY_STATE;
    for (const entry of this.log) {
      ({ state } = stepEntry(state, entry, batchOf(entry)));
      for (const { node, atMs, records } of this.#samples.get(entry.index) ?? []) {
        const expected = withClientDeadlines(state.clocks, state.records.values()).map(describeRecord);
        const difference = describeDifference(records, expected);
        if (difference === null) continue;
        throw new InvariantViolation(FOLLOWS_ITS_RULES, node, atMs, `index ${entry.index} ${difference}`);
      }
    }
  }
}
