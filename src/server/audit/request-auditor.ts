/**
 * Selects the client requests that belong in the audit trail, and records them. A write is recorded when it is
 * answered, because only then is its outcome known. If the setting `auditWrites` selects no keys, ordinary writes are
 * skipped by their operation kind, without being decoded.
 */
import { isSameOwner } from '../../kv/contract/principal.ts';
import { toLatin1Range, type TextRange } from '../../kv/tables/key-text.ts';
import type { Operation, OperationResponse } from '../../kv/contract/operation-and-query-types.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import { OPS } from '../../ops/index.ts';
import { decodeOperationWithAck } from '../../wire/operations/acknowledged-operation.ts';
import { ANY_SIZE } from '../../wire/log/envelope.ts';
import type { ErrorCode, Outcome } from '../../wire/errors.ts';
import { errorFromFailure } from '../../wire/failure-to-error.ts';
import { peekOperationSpec } from '../../wire/operations/header.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';
import type { KeyRangeSet } from '../authorization/key-ranges.ts';
import { type AccessRight, requiredRights } from '../authorization/required-rights.ts';
import { formatKeyRange } from '../config/key-patterns.ts';
import type { AuditRecord, LoopAudit } from '../host/audit.ts';
import type { ClientRequest, WriteRequest } from '../requests/request-table.ts';

/** The sender of a request. `address` is missing if the node itself sent the request. */
export interface AuditedSender extends Pick<AuditRecord, 'address'> {
  readonly principal: WriteRequest['principal'];
}

/** The part of a write's audit record that is known before the write is answered. */
interface PendingAuditRecord extends Omit<AuditRecord, 'outcome'> {
  /**
   * Set if the write revokes a lease that this node does not know. Either the lease does not exist, or this node has
   * not yet applied the entry that created it. If the revocation has no effect, its audit record is omitted.
   */
  readonly isLeaseUnknown?: true;
}

interface AuditedRejection {
  readonly code: string;
  readonly missing?: AccessRight | null;
}

type AuditSubject = Pick<PendingAuditRecord, 'audit' | 'keys' | 'keysOmitted' | 'target' | 'isLeaseUnknown'>;

/**
 * The most bytes of administrative records that may wait, for their outcome or for the file. One frame can have
 * thousands of administrative writes, and their records must not be dropped, so further ones are refused.
 */
const MAX_ADMIN_BACKLOG_BYTES = 2 * 1_024 * 1_024;
/** The size of a line apart from its keys. */
const LINE_BYTES = 256;

export class RequestAuditor {
  readonly #trail: LoopAudit;
  readonly #machine: Pick<StateMachine, 'leaseOwner'>;
  readonly #writes: KeyRangeSet | null;
  /** The audited writes that have not been answered yet. */
  readonly #open = new Map<ClientRequest, PendingAuditRecord>();
  #openAdminBytes = 0;

  /** `writes` is the set of keys whose writes are audited, or null if no keys are selected. */
  constructor(trail: LoopAudit, machine: Pick<StateMachine, 'leaseOwner'>, writes: KeyRangeSet | null) {
    this.#trail = trail;
    this.#machine = machine;
    this.#writes = writes;
  }

  /**
   * Records a refused request if the reason is a missing right, or a session that belongs to another principal.
   * Rejections for other reasons are not audited.
   */
  recordRejection(
    { principal, address }: AuditedSender,
    operation: string,
    { code, missing = null }: AuditedRejection,
  ): void {
    if (code !== 'PERMISSION_DENIED' && code !== 'SESSION_NOT_OWNED') return;
    const keys = missing !== null && 'keys' in missing ? { keys: [formatKeyRange(missing.keys)] } : {};
    this.#trail.record({
      audit: 'rejected',
      principal,
      address,
      operation,
      ...keys,
      outcome: 'not-applied',
      code,
    });
  }

  /**
   * Starts to track a write if it must be audited. Call it before the write can enter the log. Returns false if the
   * write must be refused, because it is administrative and the trail cannot buffer its record.
   */
  trackWrite(request: WriteRequest, { address }: AuditedSender): boolean {
    if (this.#writes === null && !isAdminOrEndsLeases(request)) return true;
    const decoded = decodeOperationWithAck(request.operation, ANY_SIZE);
    if (!decoded.ok) throw new Error(`a write that passed validation cannot be decoded: ${decoded.message}`);
    const { operation } = decoded.value;
    const subject = this.#subjectOf(operation, request);
    if (subject === null) return true;
    const { adminWaitingBytes } = this.#trail;
    if (subject.audit === 'admin' && adminWaitingBytes !== null) {
      if (adminWaitingBytes + this.#openAdminBytes > MAX_ADMIN_BACKLOG_BYTES) return false;
    }
    this.#openAdminBytes += adminRecordBytes(subject);
    const { principal } = request;
    this.#open.set(request, { ...subject, principal, address, operation: operation.type });
    return true;
  }

  /** Records the outcome of an answered write. Returns false if the write is not audited. */
  recordResponse(request: WriteRequest, response: OperationResponse): boolean {
    if (!this.#open.has(request)) return false;
    const { revision } = response;
    const { code, outcome } = response.type === 'failure' ? errorFromFailure(response.failure) : APPLIED;
    this.#writeAuditRecord(request, { outcome, revision, ...(code === undefined ? {} : { code }) });
    return true;
  }

  recordFailure(request: ClientRequest, code: ErrorCode, outcome: Outcome): void {
    this.#writeAuditRecord(request, { outcome, code });
  }

  /** Records an audited write whose client has cancelled it or has disconnected before the response. */
  recordAbandoned(request: ClientRequest): void {
    this.#writeAuditRecord(request, { outcome: outcomeWithoutResponse(request), code: 'ABORTED' });
  }

  /**
   * Records all audited writes that are still unanswered. Called when the node's event loop has stopped permanently.
   */
  recordUnanswered(): void {
    for (const request of this.#open.keys())
      this.#writeAuditRecord(request, { outcome: outcomeWithoutResponse(request) });
  }

  #writeAuditRecord(
    request: ClientRequest,
    result: Pick<AuditRecord, 'outcome' | 'code' | 'revision'>,
  ): void {
    const action = this.#open.get(request);
    if (action === undefined) return;
    this.#open.delete(request);
    this.#openAdminBytes -= adminRecordBytes(action);
    const { isLeaseUnknown = false, ...known } = action;
    if (!isLeaseUnknown || result.outcome !== 'not-applied') this.#trail.record({ ...known, ...result });
  }

  /** Returns the category and target of the operation's audit record, or null if the operation is not audited. */
  #subjectOf(operation: Operation, request: WriteRequest): AuditSubject | null {
    if (operation.type === 'leaseRevoke') return this.#revocationSubjectOf(operation.id, request);
    const { permission } = OPS[operation.type];
    if (permission === 'admin') return { audit: 'admin', ...adminTargetOf(operation) };
    return permission === 'keys' ? this.#writeSubjectOf(operation) : null;
  }

  /**
   * Returns the audit category and the audited keys of a write: the written keys that the setting `auditWrites`
   * selects. Returns null if there are none. For a transaction, the keys of both branches count.
   */
  #writeSubjectOf(operation: Operation): AuditSubject | null {
    const written = requiredRights(operation).flatMap((need) => (need.right === 'write' ? [need.keys] : []));
    const audited = written.filter((keys) => this.#writes?.overlaps(keys));
    if (audited.length === 0) return null;
    return { audit: 'write', ...formatRecordKeys(audited) };
  }

  /**
   * Classifies the revocation of a lease for the audit trail:
   *
   *   the principal's own lease     `write`, because the keys of the lease are deleted; only if `auditWrites` is set
   *   another principal's lease     `admin`, or `recordRejection` if the access rules confine the principal to its own leases
   *   a lease unknown here       `admin`. The lease has expired, or this node has not applied its grant yet
   */
  #revocationSubjectOf(id: bigint, { principal, isConfined }: WriteRequest): AuditSubject | null {
    const owner = this.#machine.leaseOwner(id);
    if (owner === null) {
      // If the access rules let the principal revoke only its own leases (`isConfined`), the revocation counts as an
      // ordinary write. Ordinary writes are audited only if the setting `auditWrites` selects some keys.
      if (isConfined && this.#writes === null) return null;
      return { audit: isConfined ? 'write' : 'admin', target: `lease ${id}`, isLeaseUnknown: true };
    }
    const isOwn = isConfined ? principal === owner : isSameOwner(principal, owner);
    if (!isOwn) return { audit: isConfined ? 'rejected' : 'admin', target: `lease ${id} of ${owner}` };
    return this.#writes === null ? null : { audit: 'write', target: `lease ${id}` };
  }
}

/** The code and outcome in the audit record of a successful write. */
const APPLIED = { code: undefined, outcome: 'applied' } as const;

/** Whether the write may have to be audited even if `auditWrites` is empty. */
function isAdminOrEndsLeases({ operation }: WriteRequest): boolean {
  const spec = peekOperationSpec(operation);
  return spec?.permission === 'admin' || spec?.endsLeases === true;
}

/** Returns the keys under the operation's field `prefix` if it has one, or else its fields, such as `revision 7`. */
function adminTargetOf(operation: Operation): Omit<AuditSubject, 'audit'> {
  if ('prefix' in operation) return formatRecordKeys([toLatin1Range(prefixRange(operation.prefix))]);
  const fields = Object.keys(OPS[operation.type].request);
  return { target: fields.map((name) => `${name} ${String(Reflect.get(operation, name))}`).join(', ') };
}

function outcomeWithoutResponse(request: ClientRequest): Outcome {
  return request.kind === 'write' && request.mayApply ? 'unknown' : 'not-applied';
}

function adminRecordBytes({ audit, keys = [] }: AuditSubject): number {
  return audit === 'admin' ? LINE_BYTES + Buffer.byteLength(JSON.stringify(keys)) : 0;
}

/** The size of all keys of a record, in JSON. One printable key of the default maximum size fits in full. */
const MAX_KEYS_BYTES = 8 * 1_024;
/** A key gets at least this much, or is left out. 256 keys fit, which fill both branches of a transaction. */
const MIN_KEY_BYTES = 32;

/**
 * Formats the keys of one audit record within a size limit. Short keys are shown in full and long ones share the rest,
 * so that a few long keys do not displace the others.
 */
function formatRecordKeys(ranges: readonly TextRange[]): Pick<AuditRecord, 'keys' | 'keysOmitted'> {
  const shortestFirst = ranges.toSorted((one, other) => one.start.length - other.start.length);
  const shown = new Map<TextRange, string>();
  let leftBytes = MAX_KEYS_BYTES;
  for (const [position, range] of shortestFirst.entries()) {
    if (leftBytes < MIN_KEY_BYTES) break;
    const shareBytes = Math.max(MIN_KEY_BYTES, Math.floor(leftBytes / (ranges.length - position)));
    const text = truncate(formatKeyRange(range, shareBytes), shareBytes);
    shown.set(range, text);
    leftBytes -= jsonBytesOf(text);
  }
  const keys = ranges.flatMap((range) => shown.get(range) ?? []);
  return keys.length === ranges.length ? { keys } : { keys, keysOmitted: ranges.length - keys.length };
}

function truncate(text: string, maxBytes: number): string {
  let [result, { length }] = [text, text];
  for (let bytes = jsonBytesOf(result); bytes > maxBytes; bytes = jsonBytesOf(result)) {
    length = Math.floor((length * maxBytes) / bytes) - 1;
    result = `${text.slice(0, length)}…`;
  }
  return result;
}

/** Returns the size of a text in a JSON list, with its comma. */
function jsonBytesOf(text: string): number {
  return Buffer.byteLength(JSON.stringify(text)) + 1;
}
