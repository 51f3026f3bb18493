/**
 * A client that follows its cluster through recoveries. It puts new keys, and in between it writes and reads
 * a register. Each cluster has its own register, which begins empty, so its history can be checked without
 * that of an original cluster.
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type { EngineDriver } from '../../../../src/client/requests/driver.ts';
import type { ClientOperation } from '../../linearizability/index.ts';
import { CallRecorder, type HistorySink } from '../../workload/recording/call-recorder.ts';
import { CALL_TIMEOUT_MS, ClientRuntime } from '../../workload/recording/client-runtime.ts';
import { bytes, getQuery } from '../../workload/requests/keys.ts';
import type { WorkloadRequest } from '../../workload/requests/operations.ts';
import { KEY_PREFIX } from './written-keys.ts';

export interface AcknowledgedWrite {
  readonly key: string;
  readonly revision: number;
  /** The cluster that the client had switched to when it sent the write. */
  readonly clientsCluster: string | null;
}

interface RecoveryWriterParts {
  readonly name: string;
  readonly driver: EngineDriver;
  readonly recording: HistorySink;
  readonly draws: RandomStream;
  readonly onAcknowledged: (write: AcknowledgedWrite) => void;
  readonly onRegisterCall: (clusterId: string, call: ClientOperation) => void;
  readonly onConflict: (message: string) => void;
}

export class RecoveryWriter {
  acknowledgedCount = 0;
  readonly #parts: RecoveryWriterParts;
  readonly #recorder: CallRecorder;
  /** The latest call as it is known so far. */
  #call: ClientOperation | null = null;
  #sentCount = 0;
  #isOn = false;

  constructor(parts: RecoveryWriterParts) {
    const { name, driver, recording } = parts;
    this.#parts = parts;
    this.#recorder = new CallRecorder(name, driver, {
      ...recording,
      record: (call) => {
        this.#call = call;
        recording.record(call);
      },
      sent: (call) => {
        this.#call = call;
        recording.sent?.(call);
      },
    });
  }

  start(): void {
    const { kernel } = this.#parts.recording;
    this.#isOn = true;
    kernel.expectMicrotasks();
    this.#run().catch(kernel.fail);
  }

  stop(): void {
    this.#isOn = false;
  }

  async #run(): Promise<void> {
    const { draws, driver, recording, onConflict } = this.#parts;
    const runtime = new ClientRuntime(driver, recording.kernel);
    const maxThinkMs = draws.pick([300, 600, 1_200]);
    while (this.#isOn) {
      const { clusterId, conflict } = driver.status();
      if (conflict !== null) onConflict(conflict.message);
      await (clusterId === null || draws.chance(60)
        ? this.#putNewKey(clusterId)
        : this.#useRegister(clusterId));
      await runtime.pause(1 + draws.below(maxThinkMs));
    }
  }

  async #putNewKey(clientsCluster: string | null): Promise<void> {
    const key = `${KEY_PREFIX}${this.#parts.name}/${this.#sentCount}`;
    const call = await this.#send(this.#put(key));
    if (call?.type !== 'write' || call.outcome.type !== 'ok' || call.outcome.output.type !== 'put') return;
    this.acknowledgedCount += 1;
    this.#parts.onAcknowledged({ key, revision: call.outcome.output.revision, clientsCluster });
  }

  async #useRegister(clusterId: string): Promise<void> {
    const { draws, driver, onRegisterCall } = this.#parts;
    const key = `R/${clusterId}`;
    const read = { type: 'read', query: getQuery(key), level: 'linearizable', minRevision: 0 } as const;
    const sending = this.#send(draws.chance(40) ? this.#put(key) : read);
    const unanswered = this.#call;
    const ended = await sending;
    // The response of a recovered cluster says nothing about this cluster.
    const call = driver.status().clusterId === clusterId ? ended : unanswered;
    if (call !== null) onRegisterCall(clusterId, { ...call, client: `${call.client}.${call.callId}` });
  }

  #put(key: string): WorkloadRequest {
    this.#sentCount += 1;
    const value = bytes(`${this.#parts.name}/${this.#sentCount}`);
    return {
      type: 'write',
      operation: { type: 'put', key: bytes(key), value, conditions: [], returnPrevious: false },
    };
  }

  async #send(request: WorkloadRequest): Promise<ClientOperation | null> {
    await this.#recorder
      .send(request, CALL_TIMEOUT_MS)
      .catch((error: unknown) => this.#parts.recording.fail(error));
    return this.#call;
  }
}
