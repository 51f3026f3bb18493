/** A client that puts new keys one after another. Now and then it queues for a lock, on a lease that it never renews. */
import type { EngineDriver } from '../../client/requests/driver.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { RandomStream } from '../kernel/random.ts';
import { ClientRuntime, grantedLeaseId, leaseGrantRequest } from '../workload/recording/client-runtime.ts';
import { bytes } from '../workload/requests/keys.ts';
import { WAIT_QUEUE } from '../workload/requests/lock-keys.ts';
import { KEY_PREFIX, NEVER_RETURNS, type RecoveryLaws } from './recovery-laws.ts';

const LEASE_TTL_MS = 4_000;
const PUT = { type: 'put', value: bytes('v'), conditions: [], returnPrevious: false } as const;

interface RecoveryWriterParts {
  readonly name: string;
  readonly driver: EngineDriver;
  readonly kernel: Kernel;
  readonly draws: RandomStream;
  readonly laws: RecoveryLaws;
  readonly maxThinkMs: number;
  readonly timeOfDayMs: () => number;
}

export class RecoveryWriter {
  sentCount = 0;
  acknowledgedCount = 0;
  readonly #parts: RecoveryWriterParts;
  readonly #runtime: ClientRuntime;
  #isOn = true;

  constructor(parts: RecoveryWriterParts) {
    this.#parts = parts;
    this.#runtime = new ClientRuntime(parts.driver, parts.kernel);
  }

  async run(): Promise<void> {
    const { draws, maxThinkMs } = this.#parts;
    while (this.#isOn) {
      await (draws.chance(5) ? this.#queueForLock() : this.#put());
      await this.#runtime.pause(1 + draws.below(maxThinkMs));
    }
  }

  stop(): void {
    this.#isOn = false;
  }

  async #put(): Promise<void> {
    const { name, driver, laws, timeOfDayMs } = this.#parts;
    this.sentCount += 1;
    const key = `${KEY_PREFIX}${name}/${this.sentCount}`;
    const { clusterId } = driver.status();
    const operation = encodeOperation({ ...PUT, key: bytes(key) });
    const answer = await this.#runtime.sendUnrecorded({ kind: 'write', operation });
    const { conflict } = driver.status();
    if (conflict !== null) laws.fail(NEVER_RETURNS, `${name} reports: ${conflict.message}`);
    if (answer?.type !== 'writeResponse' || answer.response.type !== 'put') return;
    this.acknowledgedCount += 1;
    laws.onAcknowledged(key, answer.response.revision, timeOfDayMs(), clusterId);
  }

  async #queueForLock(): Promise<void> {
    const lease = grantedLeaseId(await this.#runtime.sendUnrecorded(leaseGrantRequest(LEASE_TTL_MS)));
    if (lease === null) return;
    const operation = encodeOperation({ ...PUT, key: WAIT_QUEUE, sequential: true, lease });
    await this.#runtime.sendUnrecorded({ kind: 'write', operation });
  }
}
