/**
 * Stores a record of each failover, in which the cluster lost its leader and elected a new one. The new leader writes
 * the record. Its key contains the time of the last message from the old leader:
 *
 *   ~failover/2026-12-22T10:36:46.123Z    {"from":"n1","fromTerm":7,"to":"n2","term":8,"noticedMs":610, …}
 *
 * A leadership transfer does not count as a failover.
 */
import type { KvClient } from '../../api/local-client.ts';
import type { TxnOperation, TxnStep } from '../../kv/contract/operation.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import type { Millis } from '../../raft/contract/types.ts';
import { FAILOVERS_PREFIX } from '../../wire/keys/node-records.ts';
import { allDated, datedKey } from '../contract/dated-records.ts';
import type { HostClock } from '../contract/host.ts';
import type { LeaderLoss } from '../contract/leader-view.ts';
import type { Logger } from '../contract/logger.ts';

/** The number of failover records that are kept. Older ones are deleted. */
export const FAILOVERS_KEPT = 100;
const TIMEOUT_MS = 10_000;

export interface FailoverFacts extends Pick<LeaderLoss, 'from' | 'fromTerm' | 'to' | 'term'> {
  /** Milliseconds from the last message of the old leader until the new leader noticed the failure. */
  readonly noticedMs: Millis;
  readonly electedMs: Millis;
  /** Milliseconds from the last message of the old leader until the new leader could answer requests. */
  readonly servedMs: Millis;
}

export interface FailoverNode {
  readonly clock: HostClock;
  /** Returns milliseconds since 1970. If undefined, as in the simulator, no failover records are written. */
  readonly wallNow: (() => number) | undefined;
  readonly log: Logger;
  machine(): Pick<StateMachine, 'isUnfinished' | 'query'> | undefined;
  refusesGrowth(): boolean;
  readonly client: KvClient;
}

export class FailoverRecords {
  readonly #node: FailoverNode;

  constructor(node: FailoverNode) {
    this.#node = node;
  }

  /**
   * Records the failover after this node has won the election. A failed write is not retried. The write is deferred
   * with a timer, because this method is called from within the node's event loop.
   */
  elected(loss: LeaderLoss, heardAt: Millis): void {
    const { clock, wallNow, log } = this.#node;
    if (wallNow === undefined) return;
    const electedAt = clock.now();
    const since = loss.from === loss.to ? loss.lostAt : Math.min(loss.lostAt, heardAt);
    clock.schedule(0, () => {
      this.#record(loss, since, electedAt, wallNow).catch((error: unknown) =>
        log.warn({ err: error }, 'a leader was elected, but the record of the failover could not be stored'),
      );
    });
  }

  async #record(
    { lostAt, ...change }: LeaderLoss,
    since: Millis,
    electedAt: Millis,
    wallNow: () => number,
  ): Promise<void> {
    const { clock, client } = this.#node;
    await client.read({
      timeoutMs: TIMEOUT_MS,
      level: 'linearizable',
      minRevision: 0,
      query: { type: 'get', keys: [] },
    });
    const servedMs = clock.now() - since;
    const machine = this.#node.machine();
    if (machine === undefined || machine.isUnfinished || this.#node.refusesGrowth()) return;
    const facts = { ...change, noticedMs: lostAt - since, electedMs: electedAt - since, servedMs };
    const operation = recordFailover(wallNow() - servedMs, facts, machine);
    await client.write({ operation, timeoutMs: TIMEOUT_MS });
  }
}

/** Returns the transaction that stores a failover record and deletes the oldest ones. `date` is in ms since 1970. */
export function recordFailover(
  date: number,
  facts: FailoverFacts,
  machine: Pick<StateMachine, 'query'>,
): TxnOperation {
  const key = Buffer.from(datedKey(FAILOVERS_PREFIX, date));
  const plain = { conditions: [], returnPrevious: false };
  const put: TxnStep = { type: 'put', key, value: Buffer.from(JSON.stringify(facts)), ...plain };
  const page = { pageRecordsMax: 2 * FAILOVERS_KEPT, pageBytesMax: 1024 * 1024 };
  const found = machine.query(allDated(FAILOVERS_PREFIX), page);
  const others = found.type === 'scan' ? found.records.filter((each) => !key.equals(each.key)) : [];
  const surplus = others.slice(0, Math.max(0, others.length + 1 - FAILOVERS_KEPT));
  const deletes = surplus.map(
    ({ key: start }): TxnStep => ({ type: 'delete', target: { start, end: null }, ...plain }),
  );
  return { type: 'txn', when: [], do: [put, ...deletes], otherwise: [] };
}
