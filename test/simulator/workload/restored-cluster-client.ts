/**
 * The client of a restored cluster. It tries the fencing tokens of the backup, watches the backup's leases
 * and keys end, and keeps writing and granting leases. invariants/histories/restored-clusters.ts checks the
 * responses.
 */
import { writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import type { ResponseMessage } from '../../../src/client/engine/state/request.ts';
import type { EngineDriver } from '../../../src/client/requests/driver.ts';
import type {
  AnyQuery,
  KeyRange,
  KvRecord,
  LeaseInfo,
  Operation,
  Revision,
} from '../../../src/kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../../src/kv/index.ts';
import type { RestoreInvariants } from '../invariants/histories/restored-clusters.ts';
import { EXPIRING_KEYS } from './expiring-key-writer.ts';
import type { LeaseHolderContext } from './lease-holder.ts';
import type { HistorySink } from './recording/call-recorder.ts';
import { ClientLoop } from './recording/client-loop.ts';
import { ClientRuntime, grantedLeaseId, leaseGrantRequest } from './recording/client-runtime.ts';
import { bytes } from './requests/keys.ts';
import { WAIT_QUEUE, WAIT_QUEUE_RANGE } from './requests/lock-keys.ts';

const PAUSE_MS = 200;
const TTL_MS = 600;

/** What a restored cluster has taken over from its backup. */
export interface InheritedState {
  readonly cluster: string;
  readonly leases: readonly LeaseInfo[];
  readonly expiringKeys: readonly KvRecord[];
  /** The fencing tokens of the lock's holder and waiters. */
  readonly tokens: readonly Revision[];
}

interface RestoreClientParts extends Pick<LeaseHolderContext, 'aheadMs'> {
  readonly driver: EngineDriver;
  readonly inheritance: InheritedState;
  readonly invariant: RestoreInvariants;
  readonly recording: Pick<HistorySink, 'kernel' | 'fail'>;
}

export class RestoredClusterClient {
  /** Whether the restored cluster has acknowledged a write. */
  isServed = false;
  readonly #parts: RestoreClientParts;
  readonly #runtime: ClientRuntime;
  readonly #loop: ClientLoop;
  readonly #restoredAtMs: number;
  #leases: readonly LeaseInfo[];
  #expiringKeys: readonly KvRecord[];

  /** Create the client before the first node of the restored cluster starts. */
  constructor(parts: RestoreClientParts) {
    this.#parts = parts;
    this.#runtime = new ClientRuntime(parts.driver, parts.recording.kernel);
    this.#loop = new ClientLoop(parts.recording, () => this.#run());
    this.#restoredAtMs = this.#runtime.now();
    this.#leases = parts.inheritance.leases;
    this.#expiringKeys = parts.inheritance.expiringKeys;
  }

  start(): void {
    this.#loop.begin();
  }

  stop(): void {
    this.#loop.end();
  }

  async #run(): Promise<void> {
    const { invariant, inheritance } = this.#parts;
    while (this.#loop.shouldRun) {
      if (this.#expiringKeys.length > 0) await this.#pollExpiringKeys();
      if (this.#leases.length > 0) {
        for (const token of inheritance.tokens) await this.#checkOldTokenRejected(token);
        await this.#pollLeases();
      }
      const lease = grantedLeaseId(await this.#runtime.sendUnrecorded(leaseGrantRequest(TTL_MS)));
      if (lease !== null) invariant.onLeaseGranted(lease, inheritance.cluster);
      const written = await this.#write(PUT);
      if (written?.type === 'writeResponse') invariant.onRevision(written.response.revision);
      this.isServed ||= written !== null;
      await this.#runtime.pause(PAUSE_MS);
    }
  }

  async #checkOldTokenRejected(token: Revision): Promise<void> {
    const { invariant } = this.#parts;
    const written = await this.#write({ ...PUT, fence: { waitQueue: WAIT_QUEUE, token } });
    if (written?.type === 'writeResponse' && written.response.type !== 'failure') {
      invariant.failOnAcceptedOldToken(token, 'a write');
    }
    const response = await this.#read({ type: 'fenceVerify', waitQueue: WAIT_QUEUE, token });
    if (
      response?.type === 'readResponse' &&
      response.result.type === 'fenceVerify' &&
      response.result.holds
    ) {
      invariant.failOnAcceptedOldToken(token, 'verify');
    }
  }

  async #pollLeases(): Promise<void> {
    const { invariant, aheadMs } = this.#parts;
    const response = await this.#read({ type: 'leaseList', after: null, limit: 1_000 });
    if (response?.type !== 'readResponse' || response.result.type !== 'leaseList' || response.result.more) {
      return;
    }
    const living = new Set(response.result.leases.map(({ id }) => id));
    const sinceMs = this.#restoredAtMs - aheadMs(this.#restoredAtMs, this.#runtime.now());
    for (const { id, ttlMs } of this.#leases) {
      if (!living.has(id)) invariant.onLeaseEnded(id, sinceMs + ttlMs);
    }
    this.#leases = this.#leases.filter(({ id }) => living.has(id));
  }

  async #pollExpiringKeys(): Promise<void> {
    const { invariant, aheadMs } = this.#parts;
    const response = await this.#read({ type: 'get', keys: this.#expiringKeys.map(({ key }) => key) });
    if (response?.type !== 'readResponse' || response.result.type !== 'get') return;
    const { records } = response.result;
    const sinceMs = this.#restoredAtMs - aheadMs(this.#restoredAtMs, this.#runtime.now());
    for (const [at, saved] of this.#expiringKeys.entries()) {
      invariant.onExpiringKeyRead(saved, records[at] ?? null, sinceMs);
    }
    this.#expiringKeys = this.#expiringKeys.filter((_, at) => records[at] !== null);
  }

  #write(operation: Operation): Promise<ResponseMessage | null> {
    return this.#runtime.sendUnrecorded(writePayload(operation));
  }

  #read(query: AnyQuery): Promise<ResponseMessage | null> {
    return this.#runtime.sendUnrecorded({ kind: 'read', level: 'linearizable', minRevision: 0, query });
  }
}

const PUT = {
  type: 'put',
  key: bytes('restored'),
  value: bytes('yes'),
  conditions: [],
  returnPrevious: false,
} as const;

const PAGE = { maxPageRecords: 1_000, maxPageBytes: 1 << 20 };

export function inheritedStateOf(machine: StateMachine): Omit<InheritedState, 'cluster'> {
  return {
    leases: leasesIn(machine),
    expiringKeys: recordsIn(machine, EXPIRING_KEYS).filter(({ deadlineMs }) => deadlineMs !== undefined),
    tokens: recordsIn(machine, WAIT_QUEUE_RANGE).map(({ createRevision }) => createRevision),
  };
}

function leasesIn(machine: StateMachine): InheritedState['leases'] {
  const result = machine.query({ type: 'leaseList', after: null, limit: PAGE.maxPageRecords }, PAGE);
  return result.type === 'leaseList' ? result.leases : [];
}

function recordsIn(machine: StateMachine, range: KeyRange): readonly KvRecord[] {
  const scan = {
    type: 'scan',
    range,
    limit: 0,
    reverse: false,
    keysOnly: true,
    countOnly: false,
  } as const;
  const result = machine.query(scan, PAGE);
  return result.type === 'scan' ? result.records : [];
}
