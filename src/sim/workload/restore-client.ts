/**
 * The client of a restored cluster. It tries the fencing tokens of the backup, watches the backup's leases end, and
 * keeps writing and granting leases. laws/histories/restored-clusters.ts judges the answers.
 */
import type { Answer } from '../../client/engine/state/request.ts';
import type { Driver } from '../../client/requests/driver.ts';
import type { AnyQuery, LeaseInfo, Operation, Revision } from '../../kv/contract/operation.ts';
import { encodeOperation } from '../../wire/operations/operation-codec.ts';
import type { RestoredClusters } from '../laws/histories/restored-clusters.ts';
import type { HolderWorld } from './lease-holder.ts';
import { ClientLoop } from './recording/client-loop.ts';
import { leaseGrant, leaseOf, Program } from './recording/program.ts';
import type { Recording } from './recording/recorded-caller.ts';
import { LINE } from './requests/guarded.ts';
import { bytes } from './requests/keys.ts';

const PAUSE_MS = 200;
const TTL_MS = 600;

/** What a restored cluster has taken over from its backup. */
export interface Inheritance {
  readonly cluster: string;
  readonly leases: readonly LeaseInfo[];
  /** The fencing tokens of the lock's holder and waiters. */
  readonly tokens: readonly Revision[];
}

interface RestoreClientParts extends Pick<HolderWorld, 'aheadMs'> {
  readonly driver: Driver;
  readonly inheritance: Inheritance;
  readonly law: RestoredClusters;
  readonly recording: Recording;
}

export class RestoreClient {
  /** Whether the restored cluster has acknowledged a write. */
  isServed = false;
  readonly #parts: RestoreClientParts;
  readonly #program: Program;
  readonly #loop: ClientLoop;
  readonly #restoredAtMs: number;
  #leases: readonly LeaseInfo[];

  /** Create the client before the first node of the restored cluster starts. */
  constructor(parts: RestoreClientParts) {
    this.#parts = parts;
    this.#program = new Program(parts.driver, parts.recording.kernel);
    this.#loop = new ClientLoop(parts.recording, () => this.#run());
    this.#restoredAtMs = this.#program.now();
    this.#leases = parts.inheritance.leases;
  }

  work(): void {
    this.#loop.begin();
  }

  rest(): void {
    this.#loop.end();
  }

  async #run(): Promise<void> {
    const { law, inheritance } = this.#parts;
    while (this.#loop.isOn) {
      if (this.#leases.length > 0) {
        for (const token of inheritance.tokens) await this.#tryToken(token);
        await this.#lookAtLeases();
      }
      const lease = leaseOf(await this.#program.unrecorded(leaseGrant(TTL_MS)));
      if (lease !== null) law.granted(lease, inheritance.cluster);
      const written = await this.#write(PUT);
      if (written?.type === 'written') law.issued(written.reply.revision);
      this.isServed ||= written !== null;
      await this.#program.pause(PAUSE_MS);
    }
  }

  async #tryToken(token: Revision): Promise<void> {
    const { law } = this.#parts;
    const written = await this.#write({ ...PUT, fence: { line: LINE, token } });
    if (written?.type === 'written' && written.reply.type !== 'failure')
      law.acceptedOldToken(token, 'a write');
    const answer = await this.#read({ type: 'fenceVerify', line: LINE, token });
    if (answer?.type === 'answer' && answer.result.type === 'fenceVerify' && answer.result.holds)
      law.acceptedOldToken(token, 'verify');
  }

  async #lookAtLeases(): Promise<void> {
    const { law, aheadMs } = this.#parts;
    const answer = await this.#read({ type: 'leaseList', after: null, limit: 1_000 });
    if (answer?.type !== 'answer' || answer.result.type !== 'leaseList' || answer.result.more) return;
    const living = new Set(answer.result.leases.map(({ id }) => id));
    const sinceMs = this.#restoredAtMs - aheadMs(this.#restoredAtMs, this.#program.now());
    for (const { id, ttlMs } of this.#leases) if (!living.has(id)) law.ended(id, sinceMs + ttlMs);
    this.#leases = this.#leases.filter(({ id }) => living.has(id));
  }

  #write(operation: Operation): Promise<Answer | null> {
    return this.#program.unrecorded({ kind: 'write', operation: encodeOperation(operation) });
  }

  #read(query: AnyQuery): Promise<Answer | null> {
    return this.#program.unrecorded({ kind: 'read', level: 'linearizable', minRevision: 0, query });
  }
}

const PUT = {
  type: 'put',
  key: bytes('restored'),
  value: bytes('yes'),
  conditions: [],
  returnPrevious: false,
} as const;
