/** The records of the audit log. docs/operate/security.md#audit-log describes the fields. */

import type { Revision } from '../../kv/contract/operation-and-query-types.ts';
import type { Principal } from '../../kv/contract/principal.ts';
import type { ErrorCode, Outcome } from '../../wire/errors.ts';

export interface AuditRecord {
  /**
   * The category of the record. `admin` is an action that affects other principals or the cluster. `rejected`
   * is a request for which the principal lacks a permission. `login` is an accepted password. `write` and
   * `read` are requests for keys that the settings `auditWrites` and `auditReads` select.
   */
  readonly audit: 'admin' | 'rejected' | 'login' | 'write' | 'read';
  /** The principal that made the request. `*` marks a summary record for several principals. */
  readonly principal: Principal | '*';
  /** The IP address of the client. Missing for actions of the node itself. */
  readonly address?: string | undefined;
  readonly operation: string;
  /** The affected keys, in the syntax of the access rules: `config/db` or `config/*`. */
  readonly keys?: readonly string[];
  /** The number of further keys, for which the record has no room. */
  readonly keysOmitted?: number;
  /** The target of an operation that does not act on keys: a member, a lease or a revision. */
  readonly target?: string;
  /** For a change of access: what has changed, as `quorate access apply` shows it. */
  readonly changes?: readonly string[];
  readonly outcome: Outcome;
  readonly code?: ErrorCode;
  readonly revision?: Revision;
  /**
   * The number of rejections that this record summarizes. Omitted if the record describes a single rejection.
   */
  readonly count?: number;
}

export interface AuditSink {
  record(record: AuditRecord): void;
  /** The number of records that were lost, because their file could not be written fast enough. */
  readonly dropped: number;
  /**
   * The size of the administrative records that wait for their file; null if the records go to the log
   * immediately.
   */
  readonly adminWaitingBytes: number | null;
  /** Flushes the buffered records. Resolves when they are written, or after a second at the latest. */
  stop(): Promise<void>;
}

/** What the node's event loop needs of the audit log. */
export type LoopAudit = Pick<AuditSink, 'record' | 'adminWaitingBytes'>;
