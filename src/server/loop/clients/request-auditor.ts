/**
 * Selects the client requests that belong in the audit log, and records them. A write is recorded when it is
 * completed, because only then is its outcome known. If the setting `auditWrites` selects no keys, ordinary
 * writes are skipped by their operation kind, without being decoded. The writes of the console are always
 * recorded.
 */
import { decodeChanges } from '../../../kv/access/change-codec.ts';
import type { KeyRangeSet } from '../../../kv/access/key-ranges.ts';
import {
  type AccessPermission,
  requiredPermissions,
  requiredPermissionsForQuery,
} from '../../../kv/access/required-permissions.ts';
import type {
  AnyQuery,
  KeyRange,
  Operation,
  OperationResponse,
} from '../../../kv/contract/operation-and-query-types.ts';
import { isSameOwner } from '../../../kv/contract/principal.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import { type TextRange, toLatin1Range } from '../../../kv/tables/key-text.ts';
import { EVENT_LOG_KINDS } from '../../../ops/event-log.ts';
import { OPS } from '../../../ops/index.ts';
import type { ErrorCode, Outcome } from '../../../wire/errors.ts';
import { prefixRange } from '../../../wire/keys/ranges.ts';
import { NO_SIZE_LIMITS } from '../../../wire/log/envelope.ts';
import { errorFromFailure } from '../../../wire/messages/failure-to-error.ts';
import { CONSOLE_CLIENT_NAME } from '../../../wire/names/console-client.ts';
import { nameOfOperation, peekOperationSpec } from '../../../wire/operations/header.ts';
import { decodePrefixedOperation } from '../../../wire/operations/session-prefix.ts';
import { describeChanges } from '../../access/authorization/change-descriptions.ts';
import { formatKeyRange } from '../../config/key-patterns.ts';
import type { AuditRecord, LoopAudit } from '../../host/audit.ts';
import type { ClientRequest, WriteRequest } from '../requests/request-table.ts';

/** The sender of a request. `address` is missing if the node itself sent the request. */
export interface AuditedSender extends Pick<AuditRecord, 'address'> {
  readonly principal: WriteRequest['principal'];
  /** The name that the client gave in its `hello`. */
  readonly name?: string;
}

type SelectedKeys = Pick<KeyRangeSet, 'overlaps'>;

const ALL_KEYS: SelectedKeys = { overlaps: () => true };

/** The part of a write's audit record that is known before the write is acknowledged. */
interface PendingAuditRecord extends Omit<AuditRecord, 'outcome'> {
  /**
   * Set if the write revokes a lease that this node does not know. Either the lease does not exist, or this
   * node has not yet applied the entry that created it. If the revocation has no effect, its audit record is
   * omitted.
   */
  readonly isLeaseUnknown?: true;
}

interface AuditedRejection {
  readonly code: string;
  readonly missing?: AccessPermission | null;
}

type AuditSubject = Pick<
  PendingAuditRecord,
  'audit' | 'keys' | 'keysOmitted' | 'target' | 'changes' | 'isLeaseUnknown'
>;

/**
 * The most bytes of administrative records that may wait, for their outcome or for the file. One frame can
 * have thousands of administrative writes, and their records must not be dropped, so further ones are
 * rejected.
 */
const MAX_ADMIN_BACKLOG_BYTES = 2 * 1_024 * 1_024;
/** The size of a line apart from its keys. */
const LINE_BYTES = 256;

export class RequestAuditor {
  readonly #auditLog: LoopAudit;
  readonly #machine: Pick<StateMachine, 'leaseOwner' | 'access'>;
  readonly #writes: KeyRangeSet | null;
  readonly #reads: KeyRangeSet | null;
  /** The audited writes that have not been acknowledged yet. */
  readonly #open = new Map<ClientRequest, PendingAuditRecord>();
  #openAdminBytes = 0;

  /**
   * `writes` and `reads` are the keys whose writes and reads are audited, or null if no keys are selected.
   */
  constructor(
    auditLog: LoopAudit,
    machine: Pick<StateMachine, 'leaseOwner' | 'access'>,
    writes: KeyRangeSet | null,
    reads: KeyRangeSet | null = null,
  ) {
    this.#auditLog = auditLog;
    this.#machine = machine;
    this.#writes = writes;
    this.#reads = reads;
  }

  get recordsReads(): boolean {
    return this.#reads !== null;
  }

  /** Records a read that is about to be executed, if it concerns keys that `auditReads` selects. */
  recordRead(sender: AuditedSender, query: AnyQuery): void {
    if (this.#reads !== null) {
      this.#recordReadKeys(
        sender,
        query.type,
        keysFor('read', requiredPermissionsForQuery(query), this.#reads),
      );
    }
  }

  recordWatch(sender: AuditedSender, range: KeyRange): void {
    if (this.#reads === null) return;
    this.#recordReadKeys(
      sender,
      'watch',
      keysFor('read', [{ permission: 'read', keys: toLatin1Range(range) }], this.#reads),
    );
  }

  #recordReadKeys(
    { principal, address }: AuditedSender,
    operation: string,
    keys: readonly TextRange[],
  ): void {
    if (keys.length === 0 || principal === 'node') return;
    this.#auditLog.record({
      audit: 'read',
      principal,
      address,
      operation,
      ...formatRecordKeys(keys),
      outcome: 'applied',
    });
  }

  /**
   * Records a rejected request if the reason is a missing permission, or a session that belongs to another
   * principal. Rejections for other reasons are not audited.
   */
  recordRejection(
    { principal, address }: AuditedSender,
    operation: string,
    { code, missing = null }: AuditedRejection,
  ): void {
    if (!isDenial(code) && code !== 'SESSION_NOT_OWNED') return;
    const keys = missing !== null && 'keys' in missing ? { keys: [formatKeyRange(missing.keys)] } : {};
    this.#auditLog.record({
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
   * Starts to track a write if it must be audited. Call it before the write can enter the log. Returns false
   * if the write must be rejected, because it is administrative and the audit log cannot buffer its record.
   */
  trackWrite(request: WriteRequest, { address, name }: AuditedSender): boolean {
    const writes = name === CONSOLE_CLIENT_NAME ? ALL_KEYS : this.#writes;
    if (writes === null && this.#reads === null && !isAdminOrEndsLeases(request)) return true;
    const operation = decodeWrite(request);
    const subject = this.#subjectOf(operation, request, writes);
    if (subject === null) return true;
    const { adminWaitingBytes } = this.#auditLog;
    if (subject.audit === 'admin' && adminWaitingBytes !== null) {
      if (adminWaitingBytes + this.#openAdminBytes > MAX_ADMIN_BACKLOG_BYTES) return false;
    }
    this.#openAdminBytes += adminRecordBytes(subject);
    const { principal } = request;
    this.#open.set(request, { ...subject, principal, address, operation: operation.type });
    return true;
  }

  /** Records the outcome of a completed write. */
  recordResponse(request: WriteRequest, sender: AuditedSender, response: OperationResponse): void {
    const { revision } = response;
    if (response.type !== 'failure') return this.#writeAuditRecord(request, { outcome: 'applied', revision });
    const { code } = response.failure.code === 'TXN_FAILED' ? response.failure.cause : response.failure;
    if (isDenial(code) || !this.#open.has(request)) return this.#recordDenial(request, sender, code);
    const { outcome } = errorFromFailure(response.failure);
    this.#writeAuditRecord(request, { outcome, revision, code });
  }

  recordFailure(request: WriteRequest, sender: AuditedSender, code: ErrorCode, outcome: Outcome): void {
    if (isDenial(code)) this.#recordDenial(request, sender, code);
    else this.#writeAuditRecord(request, { outcome, code });
  }

  /**
   * Records a write that the leader or the state machine has rejected. This node's rules tell which
   * permission it lacks.
   */
  #recordDenial(request: WriteRequest, sender: AuditedSender, code: ErrorCode): void {
    if (this.#open.get(request)?.audit === 'rejected') {
      return this.#writeAuditRecord(request, { outcome: 'not-applied', code });
    }
    this.#close(request);
    const permissions = code === 'PERMISSION_DENIED' ? this.#machine.access.permissionsOf(request) : null;
    const denial = permissions?.check(requiredPermissions(decodeWrite(request)));
    const missing = denial?.type === 'missing' ? denial.missing : null;
    this.recordRejection(sender, nameOfOperation(request.operation), { code, missing });
  }

  /** Records an audited write whose client has cancelled it or has disconnected before the response. */
  recordAbandoned(request: ClientRequest): void {
    this.#writeAuditRecord(request, { outcome: outcomeWithoutResponse(request), code: 'ABORTED' });
  }

  /**
   * Records all audited writes that are still pending. Called when the node's event loop has stopped
   * permanently.
   */
  recordUnresponsive(): void {
    for (const request of this.#open.keys()) {
      this.#writeAuditRecord(request, { outcome: outcomeWithoutResponse(request) });
    }
  }

  #writeAuditRecord(
    request: ClientRequest,
    result: Pick<AuditRecord, 'outcome' | 'code' | 'revision'>,
  ): void {
    const action = this.#close(request);
    if (action === undefined) return;
    const { isLeaseUnknown = false, ...known } = action;
    if (isLeaseUnknown && result.outcome === 'not-applied') return;
    // Only the outcome tells whether a restricted principal was allowed to revoke the lease of another.
    const audit = known.audit === 'rejected' && result.outcome !== 'not-applied' ? 'write' : known.audit;
    this.#auditLog.record({ ...known, ...result, audit });
  }

  #close(request: ClientRequest): PendingAuditRecord | undefined {
    const action = this.#open.get(request);
    if (action === undefined) return undefined;
    this.#open.delete(request);
    this.#openAdminBytes -= adminRecordBytes(action);
    return action;
  }

  /**
   * Returns the category and target of the operation's audit record, or null if the operation is not audited.
   */
  #subjectOf(operation: Operation, request: WriteRequest, writes: SelectedKeys | null): AuditSubject | null {
    if (operation.type === 'leaseRevoke') return this.#revocationSubjectOf(operation.id, request, writes);
    if (
      (operation.type === 'eventLogWrite' || operation.type === 'loginRenew') &&
      request.principal === 'node'
    ) {
      return null;
    }
    const { permission } = OPS[operation.type];
    if (permission === 'admin') return { audit: 'admin', ...adminTargetOf(operation) };
    return permission === 'keys' ? this.#writeSubjectOf(operation, writes) : null;
  }

  /**
   * Returns the audit category and the audited keys of a write: the written keys that `auditWrites` selects,
   * and the revealed keys that `auditReads` selects. Returns null if there are none. Both branches of a
   * transaction count.
   */
  #writeSubjectOf(operation: Operation, writes: SelectedKeys | null): AuditSubject | null {
    const permissions = requiredPermissions(operation);
    const written = keysFor('write', permissions, writes);
    const read = keysFor('read', permissions, this.#reads);
    const audited = new Map([...written, ...read].map((keys) => [JSON.stringify(keys), keys]));
    if (audited.size === 0) return null;
    return { audit: written.length > 0 ? 'write' : 'read', ...formatRecordKeys([...audited.values()]) };
  }

  /**
   * Classifies the revocation of a lease for the audit log:
   *
   *   the principal's own lease     `write`, because the keys of the lease are deleted; only if `auditWrites` is set
   *   another principal's lease     `admin`. If access rules restrict the principal: `rejected`, or `write` if it succeeds
   *   a lease unknown here       `admin`. The lease has expired, or this node has not applied its grant yet
   */
  #revocationSubjectOf(id: bigint, request: WriteRequest, writes: SelectedKeys | null): AuditSubject | null {
    const { principal } = request;
    const isConfined = this.#machine.access.permissionsOf(request) !== null;
    const owner = this.#machine.leaseOwner(id);
    if (owner === null) {
      // If the access rules restrict the principal (`isConfined`), the revocation counts as an
      // ordinary write. Ordinary writes are audited only if the setting `auditWrites` selects some keys.
      if (isConfined && writes === null) return null;
      return { audit: isConfined ? 'write' : 'admin', target: `lease ${id}`, isLeaseUnknown: true };
    }
    const isOwn = isConfined ? principal === owner : isSameOwner(principal, owner);
    if (!isOwn) return { audit: isConfined ? 'rejected' : 'admin', target: `lease ${id} of ${owner}` };
    return writes === null ? null : { audit: 'write', target: `lease ${id}` };
  }
}

function isDenial(code: string): code is 'PERMISSION_DENIED' | 'UNAUTHENTICATED' {
  return code === 'PERMISSION_DENIED' || code === 'UNAUTHENTICATED';
}

function decodeWrite({ operation }: WriteRequest): Operation {
  const decoded = decodePrefixedOperation(operation, NO_SIZE_LIMITS);
  if (!decoded.ok) throw new Error(`failed to decode a validated write: ${decoded.message}`);
  return decoded.value.operation;
}

/** Returns the keys for which a request needs this permission, as far as they overlap the `selected` ones. */
function keysFor(
  permission: 'read' | 'write',
  needed: readonly AccessPermission[],
  selected: SelectedKeys | null,
): readonly TextRange[] {
  return needed.flatMap((need) =>
    need.permission === permission && selected?.overlaps(need.keys) === true ? [need.keys] : [],
  );
}

/** Whether the write may have to be audited even if `auditWrites` is empty. */
function isAdminOrEndsLeases({ operation }: WriteRequest): boolean {
  const spec = peekOperationSpec(operation);
  return spec?.permission === 'admin' || spec?.deletesUnnamedKeys === true;
}

/**
 * Returns the keys under the operation's field `prefix` if it has one, or else its fields, such as
 * `revision 7`.
 */
function adminTargetOf(operation: Operation): Omit<AuditSubject, 'audit'> {
  if (operation.type === 'accessChange') return { changes: changeLinesOf(operation.changes) };
  if (operation.type === 'eventLogWrite') {
    return { target: `${EVENT_LOG_KINDS[operation.kind]} ${operation.atMs}` };
  }
  if (operation.type === 'importBatch') {
    return { target: `id ${operation.id}, batch ${operation.number}, ${operation.records.length} records` };
  }
  if (operation.type === 'importFinish') {
    const changes = changeLinesOf(operation.accessChanges);
    return { target: `id ${operation.id}, revision ${operation.revision}`, changes };
  }
  if ('prefix' in operation) return formatRecordKeys([toLatin1Range(prefixRange(operation.prefix))]);
  const fields = Object.keys(OPS[operation.type].request);
  return { target: fields.map((name) => `${name} ${String(Reflect.get(operation, name))}`).join(', ') };
}

/** A record has no room for more changes, and describing a grant takes tens of microseconds. */
const MAX_DESCRIBED_CHANGES = 1_024;

function changeLinesOf(encoded: Uint8Array): readonly string[] {
  const changes = decodeChanges(encoded) ?? [];
  const described = changes.slice(0, MAX_DESCRIBED_CHANGES);
  return withinRecord(describeChanges(described), changes.length - described.length);
}

function outcomeWithoutResponse(request: ClientRequest): Outcome {
  return request.kind === 'write' && request.mayApply ? 'unknown' : 'not-applied';
}

function adminRecordBytes({ audit, keys = [], changes = [] }: AuditSubject): number {
  return audit === 'admin' ? LINE_BYTES + Buffer.byteLength(JSON.stringify([...keys, ...changes])) : 0;
}

/** The size of all keys of a record, in JSON. One printable key of the default maximum size fits in full. */
const MAX_KEYS_BYTES = 8 * 1_024;
/** A key gets at least this much, or is left out. 256 keys fit, which fill both branches of a transaction. */
const MIN_KEY_BYTES = 32;

/**
 * Formats the keys of one audit record within a size limit. Short keys are shown in full and long ones share
 * the rest, so that a few long keys do not displace the others.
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

/** Returns as many of the lines as fit into one record, and the number of the others. */
function withinRecord(lines: readonly string[], omitted: number): readonly string[] {
  const shown: string[] = [];
  let leftBytes = MAX_KEYS_BYTES;
  for (const line of lines) {
    if (leftBytes < MIN_KEY_BYTES) break;
    const text = truncate(line, leftBytes);
    shown.push(text);
    leftBytes -= jsonBytesOf(text);
  }
  const more = omitted + lines.length - shown.length;
  return more === 0 ? shown : [...shown, `and ${more} more`];
}

function truncate(text: string, maxBytes: number): string {
  let result = text;
  let { length } = text;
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
