/**
 * Selects the client requests that belong in the audit trail, and records them. A write is recorded when it is
 * answered, because only then is its outcome known. If the setting `auditWrites` selects no keys, ordinary writes are
 * skipped by their operation kind, without being decoded.
 */
import { isSameOwner } from '../../kv/contract/caller.ts';
import { textRange } from '../../kv/tables/key-text.ts';
import type { Operation, Reply } from '../../kv/contract/operation.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import { OPS } from '../../ops/index.ts';
import { decodeAcknowledged } from '../../wire/operations/acknowledged-operation.ts';
import { ANY_SIZE } from '../../wire/log/envelope.ts';
import type { ErrorCode, Outcome } from '../../wire/errors.ts';
import { fromFailure } from '../../wire/failures.ts';
import { specOf } from '../../wire/operations/header.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';
import type { KeyRanges } from '../authorization/key-ranges.ts';
import { type Need, needsOf } from '../authorization/needs.ts';
import { keysText } from '../config/keys-text.ts';
import type { AuditRecord, LoopAudit } from '../contract/audit.ts';
import type { ClientRequest, WriteRequest } from '../contract/requests.ts';
import { lineKeys } from './line-keys.ts';

/** The sender of a request. `address` is missing if the node itself sent the request. */
export interface AuditedSender extends Pick<AuditRecord, 'address'> {
  readonly caller: WriteRequest['caller'];
}

/** The part of a write's audit record that is known before the write is answered. */
interface Action extends Omit<AuditRecord, 'outcome'> {
  /**
   * Set if the write revokes a lease that this node does not know. Either the lease does not exist, or this node has
   * not yet applied the entry that created it. If the revocation has no effect, its audit record is omitted.
   */
  readonly isDoubtful?: true;
}

interface Refusal {
  readonly code: string;
  readonly missing?: Need | null;
}

type Subject = Pick<Action, 'audit' | 'keys' | 'keysOmitted' | 'target' | 'isDoubtful'>;

/**
 * The most bytes of administrative records that may wait, for their outcome or for the file. One frame can have
 * thousands of administrative writes, and their records must not be dropped, so further ones are refused.
 */
const ADMIN_BACKLOG_BYTES_MAX = 2 * 1_024 * 1_024;
/** The size of a line apart from its keys. */
const LINE_BYTES = 256;

export class AuditedRequests {
  readonly #trail: LoopAudit;
  readonly #machine: Pick<StateMachine, 'leaseOwner'>;
  readonly #writes: KeyRanges | null;
  /** The audited writes that have not been answered yet. */
  readonly #open = new Map<ClientRequest, Action>();
  #openAdminBytes = 0;

  /** `writes` is the set of keys whose writes are audited, or null if no keys are selected. */
  constructor(trail: LoopAudit, machine: Pick<StateMachine, 'leaseOwner'>, writes: KeyRanges | null) {
    this.#trail = trail;
    this.#machine = machine;
    this.#writes = writes;
  }

  /**
   * Records a refused request if the reason is a missing right, or a session that belongs to another caller. Refusals
   * for other reasons are not audited.
   */
  refused({ caller, address }: AuditedSender, operation: string, { code, missing = null }: Refusal): void {
    if (code !== 'PERMISSION_DENIED' && code !== 'SESSION_NOT_OWNED') return;
    const keys = missing !== null && 'keys' in missing ? { keys: [keysText(missing.keys)] } : {};
    this.#trail.record({
      audit: 'refused',
      caller,
      address,
      operation,
      ...keys,
      outcome: 'not-applied',
      code,
    });
  }

  /**
   * Starts to track a write if it must be audited. Call it before the write can enter the log. Returns false if the write
   * must be refused, because it is administrative and the trail has no room for its record.
   */
  begins(request: WriteRequest, { address }: AuditedSender): boolean {
    if (this.#writes === null && !mayAffectOthers(request)) return true;
    const decoded = decodeAcknowledged(request.operation, ANY_SIZE);
    if (!decoded.ok) throw new Error('the request was checked');
    const { operation } = decoded.value;
    const subject = this.#subjectOf(operation, request);
    if (subject === null) return true;
    const { adminWaitingBytes } = this.#trail;
    if (subject.audit === 'admin' && adminWaitingBytes !== null) {
      if (adminWaitingBytes + this.#openAdminBytes > ADMIN_BACKLOG_BYTES_MAX) return false;
    }
    this.#openAdminBytes += adminBytesOf(subject);
    const { caller } = request;
    this.#open.set(request, { ...subject, caller, address, operation: operation.type });
    return true;
  }

  /** Records the outcome of an answered write. Returns false if the write is not audited. */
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

  /** Records an audited write whose client has cancelled it or has disconnected before the answer. */
  abandoned(request: ClientRequest): void {
    this.#ended(request, { outcome: outcomeWithoutAnswer(request), code: 'ABORTED' });
  }

  /**
   * Records all audited writes that are still unanswered. Called when the node's event loop has stopped permanently.
   */
  halted(): void {
    for (const request of this.#open.keys()) this.#ended(request, { outcome: outcomeWithoutAnswer(request) });
  }

  #ended(request: ClientRequest, result: Pick<AuditRecord, 'outcome' | 'code' | 'revision'>): void {
    const action = this.#open.get(request);
    if (action === undefined) return;
    this.#open.delete(request);
    this.#openAdminBytes -= adminBytesOf(action);
    const { isDoubtful = false, ...known } = action;
    if (!isDoubtful || result.outcome !== 'not-applied') this.#trail.record({ ...known, ...result });
  }

  /** Returns the category and target of the operation's audit record, or null if the operation is not audited. */
  #subjectOf(operation: Operation, request: WriteRequest): Subject | null {
    if (operation.type === 'leaseRevoke') return this.#revocationOf(operation.id, request);
    const { who } = OPS[operation.type];
    if (who === 'admin') return { audit: 'admin', ...adminTargetOf(operation) };
    return who === 'keys' ? this.#writeOf(operation) : null;
  }

  /**
   * Returns the audit category and the audited keys of a write: the written keys that the setting `auditWrites`
   * selects. Returns null if there are none. For a transaction, the keys of both branches count.
   */
  #writeOf(operation: Operation): Subject | null {
    const written = needsOf(operation).flatMap((need) => (need.right === 'write' ? [need.keys] : []));
    const audited = written.filter((keys) => this.#writes?.touches(keys));
    if (audited.length === 0) return null;
    return { audit: 'write', ...lineKeys(audited) };
  }

  /**
   * Classifies the revocation of a lease for the audit trail:
   *
   *   the caller's own lease     `write`, because the keys of the lease are deleted; only if `auditWrites` is set
   *   another caller's lease     `admin`, or `refused` if the access rules confine the caller to its own leases
   *   a lease unknown here       `admin`. The lease has expired, or this node has not applied its grant yet
   */
  #revocationOf(id: bigint, { caller, isConfined }: WriteRequest): Subject | null {
    const owner = this.#machine.leaseOwner(id);
    if (owner === null) {
      // If the access rules let the caller revoke only its own leases (`isConfined`), the revocation counts as an
      // ordinary write. Ordinary writes are audited only if the setting `auditWrites` selects some keys.
      if (isConfined && this.#writes === null) return null;
      return { audit: isConfined ? 'write' : 'admin', target: `lease ${id}`, isDoubtful: true };
    }
    const isOwn = isConfined ? caller === owner : isSameOwner(caller, owner);
    if (!isOwn) return { audit: isConfined ? 'refused' : 'admin', target: `lease ${id} of ${owner}` };
    return this.#writes === null ? null : { audit: 'write', target: `lease ${id}` };
  }
}

/** The code and outcome in the audit record of a successful write. */
const APPLIED = { code: undefined, outcome: 'applied' } as const;

/** Whether the write may have to be audited even if `auditWrites` is empty. */
function mayAffectOthers({ operation }: WriteRequest): boolean {
  const spec = specOf(operation);
  return spec?.who === 'admin' || spec?.endsLeases === true;
}

/** Returns the keys under the operation's field `prefix` if it has one, or else its fields, such as `revision 7`. */
function adminTargetOf(operation: Operation): Omit<Subject, 'audit'> {
  if ('prefix' in operation) return lineKeys([textRange(prefixRange(operation.prefix))]);
  const fields = Object.keys(OPS[operation.type].request);
  return { target: fields.map((name) => `${name} ${String(Reflect.get(operation, name))}`).join(', ') };
}

function outcomeWithoutAnswer(request: ClientRequest): Outcome {
  return request.kind === 'write' && request.mayApply ? 'unknown' : 'not-applied';
}

function adminBytesOf({ audit, keys = [] }: Subject): number {
  return audit === 'admin' ? LINE_BYTES + Buffer.byteLength(JSON.stringify(keys)) : 0;
}
