/**
 * The requests of the loop that the audit trail records. A write is recorded when it is answered, because only then its
 * outcome is known. While no write is recorded, this costs other writes one look at their first bytes.
 */
import { unreachable } from '../../kv/contract/assert.ts';
import { isSameOwner } from '../../kv/contract/caller.ts';
import { textRange } from '../../kv/tables/key-text.ts';
import type { Bytes, Operation, Reply } from '../../kv/contract/operation.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import { decodeAcknowledged, kindOf } from '../../wire/acknowledged-operation.ts';
import { ANY_SIZE } from '../../wire/envelope.ts';
import type { ErrorCode, Outcome } from '../../wire/errors.ts';
import { fromFailure } from '../../wire/failures.ts';
import { KIND } from '../../wire/operation-kinds.ts';
import { prefixRange } from '../../wire/ranges.ts';
import type { KeyRanges } from '../authorization/key-ranges.ts';
import { type Need, needsOf } from '../authorization/needs.ts';
import { keysText } from '../config/keys-text.ts';
import type { AuditRecord } from '../contract/audit.ts';
import type { ClientRequest, WriteRequest } from '../contract/requests.ts';

/** `address`: missing for requests of the node itself. */
export interface AuditedSender extends Pick<AuditRecord, 'address'> {
  readonly caller: WriteRequest['caller'];
}

/** What is known of a write before its answer. */
interface Action extends Omit<AuditRecord, 'outcome'> {
  /** The write may have nothing to act on, and is then not recorded. */
  readonly isDoubtful?: true;
}

interface Refusal {
  readonly code: string;
  readonly missing?: Need | null;
}

type Subject = Pick<Action, 'audit' | 'keys' | 'target' | 'isDoubtful'>;

export class AuditedRequests {
  readonly #record: (record: AuditRecord) => void;
  readonly #machine: Pick<StateMachine, 'leaseOwner'>;
  readonly #writes: KeyRanges | null;
  /** Writes without an answer. */
  readonly #open = new Map<ClientRequest, Action>();

  /** `writes`: the keys whose writes are recorded; null for none. */
  constructor(
    record: (record: AuditRecord) => void,
    machine: Pick<StateMachine, 'leaseOwner'>,
    writes: KeyRanges | null,
  ) {
    this.#record = record;
    this.#machine = machine;
    this.#writes = writes;
  }

  /** Records that a request was refused, if the reason is its caller. */
  refused({ caller, address }: AuditedSender, operation: string, { code, missing = null }: Refusal): void {
    if (code !== 'PERMISSION_DENIED' && code !== 'SESSION_NOT_OWNED') return;
    const keys = missing !== null && 'keys' in missing ? { keys: [keysText(missing.keys)] } : {};
    this.#record({ audit: 'refused', caller, address, operation, ...keys, outcome: 'not-applied', code });
  }

  /** Called before the write can enter the log. */
  begins(request: WriteRequest, { address }: AuditedSender): void {
    if (this.#writes === null && !AFFECTS_OTHERS.has(kindOf(request.operation) ?? 0)) return;
    const decoded = decodeAcknowledged(request.operation, ANY_SIZE);
    if (!decoded.ok) throw new Error('the request was checked');
    const { operation } = decoded.value;
    const subject = this.#subjectOf(operation, request);
    if (subject === null) return;
    const { caller } = request;
    this.#open.set(request, { ...subject, caller, address, operation: operation.type });
  }

  /** Returns true if the write has a record. */
  answered(request: WriteRequest, reply: Reply): boolean {
    if (!this.#open.has(request)) return false;
    const { revision } = reply;
    const { code, outcome } = reply.type === 'failure' ? fromFailure(reply.failure) : APPLIED;
    this.#ended(request, { outcome, revision, ...(code === undefined ? {} : { code }) });
    return true;
  }

  failed(request: ClientRequest, code: ErrorCode, outcome: Outcome): void {
    this.#ended(request, { outcome, code });
  }

  /** The client no longer waits for the answer. */
  abandoned(request: ClientRequest): void {
    this.#ended(request, { outcome: outcomeWithoutAnswer(request), code: 'ABORTED' });
  }

  /** The loop does not run again, so no open write will be answered. */
  halted(): void {
    for (const request of this.#open.keys()) this.#ended(request, { outcome: outcomeWithoutAnswer(request) });
  }

  #ended(request: ClientRequest, result: Pick<AuditRecord, 'outcome' | 'code' | 'revision'>): void {
    const action = this.#open.get(request);
    if (action === undefined) return;
    this.#open.delete(request);
    const { isDoubtful = false, ...known } = action;
    if (!isDoubtful || result.outcome !== 'not-applied') this.#record({ ...known, ...result });
  }

  /** Returns null if the operation is not recorded. */
  #subjectOf(operation: Operation, request: WriteRequest): Subject | null {
    switch (operation.type) {
      case 'put':
      case 'delete':
      case 'increment':
      case 'txn':
        return this.#writeOf(operation);
      case 'compact':
        return { audit: 'admin', target: `revision ${operation.revision}` };
      case 'fenceSet':
      case 'fenceRemove':
        return { audit: 'admin', keys: [prefixText(operation.prefix)] };
      case 'leaseRevoke':
        return this.#revocationOf(operation.id, request);
      case 'leaseGrant':
      case 'leaseRenew':
      case 'sessionOpen':
      case 'sessionRenew':
      case 'sessionClose':
      case 'resolve':
      // Only the leader proposes these.
      case 'leaseExpire':
      case 'sessionExpire':
        return null;
      default:
        return unreachable(operation);
    }
  }

  /** For a transaction, all audited keys that it could change. */
  #writeOf(operation: Operation): Subject | null {
    const written = needsOf(operation).flatMap((need) => (need.right === 'write' ? [need.keys] : []));
    const audited = written.filter((keys) => this.#writes?.touches(keys));
    if (audited.length === 0) return null;
    // Keys are not cut here, so that a long common prefix does not hide which key was written.
    return { audit: 'write', keys: audited.map((keys) => keysText(keys, Number.POSITIVE_INFINITY)) };
  }

  /**
   * Revoking a lease of another caller is an administrative action. Without the right to it, the lease does not exist
   * for the caller. Revoking an own lease deletes its keys, so it is a write. If this node does not know the lease, it
   * has expired, or another node has granted it just now.
   */
  #revocationOf(id: bigint, { caller, isConfined }: WriteRequest): Subject | null {
    const owner = this.#machine.leaseOwner(id);
    if (owner === null) {
      // A confined caller can revoke only its own lease.
      if (isConfined && this.#writes === null) return null;
      return { audit: isConfined ? 'write' : 'admin', target: `lease ${id}`, isDoubtful: true };
    }
    const isOwn = isConfined ? caller === owner : isSameOwner(caller, owner);
    if (!isOwn) return { audit: isConfined ? 'refused' : 'admin', target: `lease ${id} of ${owner}` };
    return this.#writes === null ? null : { audit: 'write', target: `lease ${id}` };
  }
}

const APPLIED = { code: undefined, outcome: 'applied' } as const;

/** The kinds of operations that are recorded although `auditWrites` is empty. */
const AFFECTS_OTHERS: ReadonlySet<number> = new Set([
  KIND.compact,
  KIND.fenceSet,
  KIND.fenceRemove,
  KIND.leaseRevoke,
]);

function outcomeWithoutAnswer(request: ClientRequest): Outcome {
  return request.kind === 'write' && request.mayApply ? 'unknown' : 'not-applied';
}

function prefixText(prefix: Bytes): string {
  return keysText(textRange(prefixRange(prefix)), Number.POSITIVE_INFINITY);
}
