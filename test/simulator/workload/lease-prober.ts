/**
 * A client with two leases. One holds a key for the whole run, through the SDK's `keepRegistered`. Unlike a
 * lock, a registration goes on renewing when the client's own clock says that the lease may have expired. The
 * other lease is abandoned as soon as it is granted.
 */
import { createDb, type Db } from '../../../src/client/db.ts';
import type { EngineDriver } from '../../../src/client/requests/driver.ts';
import type { Entry } from '../../../src/raft/contract/entry.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../src/wire/defaults.ts';
import { decodeEnvelope } from '../../../src/wire/log/envelope.ts';
import type { AbandonedLease } from '../invariants/service/impaired-leases.ts';
import { ABANDONED_TTL_MS, RENEWED_TTL_MS } from '../invariants/service/impaired-leases.ts';
import type { HistorySink } from './recording/call-recorder.ts';
import { ClientLoop } from './recording/client-loop.ts';
import { ClientRuntime, grantedLeaseId, leaseGrantRequest } from './recording/client-runtime.ts';

/** No other client writes, deletes or fences this key. */
export const REGISTERED_KEY = 'm/registered';

/** Long enough for a write on the slowest disks. */
const GRANT_TIMEOUT_MS = 30_000;
const POLL_MS = 250;

export class LeaseProber {
  readonly #db: Db;
  readonly #runtime: ClientRuntime;
  readonly #recording: HistorySink;
  readonly #stop = new AbortController();
  readonly #abandoning: ClientLoop;
  #abandoned: AbandonedLease | null = null;

  constructor(host: string, driver: EngineDriver, recording: HistorySink) {
    this.#db = createDb(driver, DEFAULT_TIMEOUT_MS, host);
    this.#runtime = new ClientRuntime(driver, recording.kernel);
    this.#recording = recording;
    this.#abandoning = new ClientLoop(recording, () => this.#keepAbandoning());
  }

  /** The lease that is waiting to expire. Null until the next one is granted. */
  get abandoned(): AbandonedLease | null {
    return this.#abandoned;
  }

  start(): void {
    const onError = (error: Error): void =>
      this.#recording.note(() => `the registration reports: ${error.message}`);
    this.#db
      .keepRegistered(REGISTERED_KEY, 'alive', { ttlMs: RENEWED_TTL_MS, signal: this.#stop.signal, onError })
      .catch((error: unknown) => this.#recording.fail(error));
    this.#abandoning.begin();
  }

  stop(): void {
    this.#recording.kernel.expectMicrotasks();
    this.#stop.abort();
    this.#abandoning.end();
  }

  /**
   * Adds the registration's puts to the history, because the checkers reject a write that no client has
   * requested. The SDK sends these puts by itself, so they are taken from the committed log, and recorded
   * without a response.
   */
  recordPuts(log: readonly Entry[]): void {
    const requests = log.flatMap((entry) =>
      entry.kind === 'command' ? decodeEnvelope(entry.data).requests : [],
    );
    for (const { operation } of requests) {
      if (operation.type !== 'put' || Buffer.from(operation.key).toString() !== REGISTERED_KEY) continue;
      const callId = this.#recording.nextCallId();
      const call = { client: `registration.${callId}`, callId, callMs: 0, returnMs: Infinity };
      this.#recording.record({ ...call, type: 'write', operation, outcome: { type: 'unknown' } });
    }
  }

  /** Reports that the abandoned lease has expired, so that the client requests another. */
  onAbandonedExpired(): void {
    this.#abandoned = null;
  }

  async #keepAbandoning(): Promise<void> {
    while (this.#abandoning.shouldRun) {
      if (this.#abandoned === null) {
        const grant = leaseGrantRequest(ABANDONED_TTL_MS);
        const id = grantedLeaseId(await this.#runtime.sendUnrecorded(grant, GRANT_TIMEOUT_MS));
        if (id !== null) this.#abandoned = { id, grantedAtMs: this.#runtime.now() };
      }
      await this.#runtime.pause(POLL_MS);
    }
  }
}
