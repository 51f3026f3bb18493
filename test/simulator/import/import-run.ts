/**
 * One run with an import. The source is a state of the reference model, which goes on changing. The importer
 * is interrupted, gives up and begins again. Meanwhile nodes crash, sleep and are cut off, and one loses its
 * directory.
 */
import { writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import { ImportWriter } from '../../../src/migration/import-writer.ts';
import type { ImportOperation } from '../../../src/ops/index.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { errorFromFailure } from '../../../src/wire/messages/failure-to-error.ts';
import type { Observation } from '../invariants/model/invariant.ts';
import { withLease, withoutLease } from '../model/leases.ts';
import {
  bytesToText,
  EMPTY_STATE,
  type ModelState,
  NO_LEASE,
  withoutRecords,
  withRecord,
} from '../model/state.ts';
import type { ScenarioPlan } from '../node/scenario.ts';
import { createEtcdTranslator } from '../workload/adapters/etcd.ts';
import { httpTranslator } from '../workload/adapters/http.ts';
import { NodeCaller } from '../workload/adapters/node-caller.ts';
import { OperatorScenario } from '../workload/operator-scenario.ts';
import { bytes, getQuery } from '../workload/requests/keys.ts';
import { IMPORT_TEST_KEYS, ImportInvariants } from './import-invariants.ts';

const LEASES = [-1n, 1n << 20n, (1n << 63n) - 1n];
/** Far shorter than an import, during which no lease may expire. */
const TTL_MS = 1_000;
const BATCH_BYTES = 400;
const FAULTS = 4;
const TRANSLATORS = [httpTranslator, createEtcdTranslator('grpc')];

export class ImportRun extends OperatorScenario {
  readonly #invariants = new ImportInvariants(() => this.kernel.now());
  readonly #changes = this.random.stream('source');
  #source: ModelState = EMPTY_STATE;
  #faultCount = 0;
  #sentCount = 0;

  constructor(plan: ScenarioPlan) {
    super(plan, 'import');
  }

  protected override counts() {
    const { lastIndex: committed, counts } = this.#invariants;
    return { operations: this.#sentCount, committed, situations: Object.fromEntries(counts) };
  }

  protected override async play(): Promise<void> {
    await this.bootstrap();
    this.#read().catch(this.kernel.fail);
    await Promise.all([this.#injectFaults(), this.#importUntilFinished()]);
    this.#invariants.checkFinished(this.#source);
    await this.settle();
    await this.until(() => this.nodes.every(({ running }) => running?.runtime?.machine.leaseCount === 0));
  }

  async #injectFaults(): Promise<void> {
    const emptiedAt = this.draws.below(FAULTS);
    while (this.#faultCount < FAULTS) {
      await this.operator.pause(this.draws.pick([200, 500, 2_000]));
      const kind =
        this.#faultCount === emptiedAt ? 'empty' : this.draws.pick(['crash', 'cut', 'sleep'] as const);
      // The import ends during the last fault.
      this.#faultCount += 1;
      await this.injectFault(kind);
    }
  }

  async #importUntilFinished(): Promise<void> {
    for (let id = 1n; ; id += 1n) {
      try {
        if (await this.#import(new ImportWriter(id, (operation) => this.#send(operation), BATCH_BYTES))) {
          return;
        }
        this.#invariants.count('interrupted imports');
        if (this.#changes.chance(50)) await this.#send({ type: 'importAbort' });
      } catch (error) {
        // A late copy of an earlier operation may end this import.
        if (!QuorateError.is(error) || !error.message.includes('import was aborted')) throw error;
      }
    }
  }

  /** Returns false if the importer was interrupted. */
  async #import(writer: ImportWriter): Promise<boolean> {
    await writer.begin();
    do {
      for (let left = this.#changes.below(12); left > 0; left -= 1) this.#changeSource();
      const { leases, records } = this.#source;
      for (const { id, ttlMs } of leases.values()) {
        if (!writer.leases.has(id)) await writer.addLease(id, ttlMs);
      }
      for (const record of records.values()) {
        if (writer.records.get(bytesToText(record.key))?.modRevision !== record.modRevision) {
          await writer.put(record);
        }
      }
      for (const key of writer.records.keys()) if (!records.has(key)) await writer.delete(key);
      await writer.keepOnlyLeases(leases.values().map(({ id }) => id));
      await this.operator.pause(1 + this.#changes.below(100));
      if (this.#changes.chance(3)) return false;
    } while (this.#faultCount < FAULTS);
    await writer.finish(this.#source.revision, { ifRevision: 0, changes: [] });
    return true;
  }

  #changeSource(): void {
    const state = this.#source;
    const draws = this.#changes;
    const key = draws.pick(IMPORT_TEST_KEYS);
    const id = draws.pick(LEASES);
    const record = state.records.get(key);
    if (draws.chance(8)) {
      this.#source = state.leases.has(id) ? withoutLease(state, id) : withLease(state, id, TTL_MS);
    } else if (record !== undefined && draws.chance(30)) {
      this.#source = withoutRecords(state, [record]);
    } else {
      this.#source = withRecord(
        state,
        bytes(key),
        bytes(`v${state.revision}`),
        state.leases.has(id) ? id : NO_LEASE,
      );
    }
  }

  /** Also repeats some operations that have had a response, as a network may. */
  async #send(operation: ImportOperation): Promise<void> {
    for (;;) {
      this.#sentCount += 1;
      const reply = await this.operator.sendUnrecorded(writePayload(operation));
      if (reply?.type === 'writeResponse' && reply.response.type === 'failure') {
        throw errorFromFailure(reply.response.failure);
      }
      if (reply !== null && this.#changes.chance(90)) return;
      this.#invariants.count('repeated steps of an import');
      await this.operator.pause(10);
    }
  }

  async #read(): Promise<void> {
    const draws = this.random.stream('reader');
    const caller = new NodeCaller('reader', this, draws);
    while (!this.isOver) {
      const node = draws.pick(this.nodes);
      const key = draws.pick(IMPORT_TEST_KEYS);
      const level = draws.pick(['linearizable', 'local'] as const);
      const read = draws.pick(TRANSLATORS)({ type: 'read', query: getQuery(key), level, minRevision: 0 });
      if (read === null) throw new Error('every protocol has a get');
      try {
        const reply = await caller.call(node, 1_000, (arrival) => read.serve(arrival));
        if (reply?.type === 'readResponse' && reply.result.type === 'get') {
          this.#invariants.checkRead(node.member, key, reply.revision, reply.result.records[0] ?? null);
        }
      } catch (error) {
        if (!QuorateError.is(error)) throw error;
        if (error.code === 'IMPORTING') this.#invariants.count('reads rejected during an import');
      }
      await caller.sleep(1 + draws.below(60));
    }
  }

  protected override check(seen: Observation): void {
    if (seen.type !== 'applied') return;
    const machine = this.nodes.find(({ member }) => member === seen.node)?.running?.runtime?.machine;
    if (machine !== undefined) this.#invariants.onApplied(seen.node, seen.entry, machine);
  }
}
