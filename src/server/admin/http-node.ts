/** What the HTTP routes need of the node. */
import type { EventEmitter } from 'node:events';
import type { KvClient } from '../../api/local-client.ts';
import type { AccessState } from '../../kv/access/access-state.ts';
import type { Principal } from '../../kv/contract/principal.ts';
import type { Revision } from '../../kv/contract/operation-and-query-types.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type { LogPage } from '../restore/archive/log-page.ts';
import type { Logbook } from '../../kv/logbook/logbook-table.ts';
import type { AccessRight } from '../../kv/access/required-rights.ts';
import type { MemberChange } from '../../wire/messages/member-change.ts';
import type { ClientUsage } from '../loop/clients/client-usage.ts';
import type { InitOptions, InitResult } from '../cluster/founding/init-requests.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { AuditRecord } from '../runtime/host/audit.ts';
import type { TransferOutcome } from '../runtime/core/loop-types.ts';
import type { Drills } from './drills.ts';
import type { EventsResponse } from '../runtime/events/recent-events.ts';
import type { RecoveryRequest, SurvivorReport } from '../restore/recovery/steps.ts';
import type { PinnedSnapshot } from '../maintenance/snapshots/on-demand.ts';
import type { NodeStatus } from '../status/node-status.ts';
import type { HttpBodies } from '../protocols/http/bodies.ts';

export interface CommittedEntries extends Pick<LogPage, 'after' | 'entries'> {
  /** The last entry that the node could have read. */
  readonly lastIndex: LogIndex;
}

/** How long ago a revision was created, at least and at most. Time without a leader does not count. */
export interface RevisionAge {
  readonly minMs: number;
  readonly maxMs: number;
}

export interface HttpNode {
  /** The sender of the request. */
  readonly principal: Principal;
  /** See kv/access/credentials.ts; '' without a login. */
  readonly credential: string;
  readonly limits: NodeLimits;
  readonly drills: Drills;
  readonly bodies: HttpBodies;
  /**
   * Throws PERMISSION_DENIED if the principal lacks the right `right`. `operation` names the request in the audit
   * trail. Routes that read or write keys skip this call, because the node's event loop checks the rights for those
   * requests.
   */
  require(right: AccessRight, operation: string): void;
  /** Returns the principal's rights by this node's rules. Throws UNAVAILABLE while the node has none. */
  rights(): readonly AccessRight[];
  /** Resolves with rules that include every change that was answered before the call. It checks no right. */
  readAccess(timeoutMs: number): Promise<AccessState>;
  /** Resolves when the rules that the node has applied would also hold after a crash. */
  accessSaved(): Promise<void>;
  /** Like `readAccess`, for the logbook. */
  readLogbook(timeoutMs: number): Promise<Logbook>;
  /** Adds an administrative action of the principal to the audit trail. */
  audit(action: Pick<AuditRecord, 'operation' | 'target' | 'outcome' | 'code'>): void;
  status(): NodeStatus;
  /**
   * Returns the status by which a probe judges readiness. A busy node often has committed entries that it has not applied
   * yet. If it applies them soon, it is ready, and the status does not show those that were committed meanwhile.
   */
  statusForProbe(): Promise<NodeStatus>;
  /** Returns the events since this time, in milliseconds since the node was started. */
  eventsSince(sinceMs: number): EventsResponse;
  /** Returns what each open connection of this node uses. */
  clientUsage(): readonly ClientUsage[];
  /** Returns null if this node does not know when the revision was created. */
  ageOf(revision: Revision): RevisionAge | null;
  /** Whether a request with these `Origin` and `Host` headers comes from the console of a member. */
  isConsole(origin: string, host: string | undefined): boolean;
  /** Returns the node's metrics in the Prometheus text format. */
  metrics(): string;
  /** Returns the principal's interface for reads and writes. A request is abandoned if `response` closes first. */
  client(response: EventEmitter): KvClient;
  /** Transfers leadership to node `to`. If `to` is null, the leader chooses. */
  transfer(to: string | null): Promise<TransferOutcome>;
  /** Founds a cluster; see `RunningNode.init`. */
  init(options: InitOptions): Promise<InitResult>;
  /** Carries out one step of `quorate recover`. */
  recover(request: RecoveryRequest): Promise<SurvivorReport>;
  /**
   * Resolves with this node's revision, once it has applied every write and change of members that was answered before
   * the call.
   */
  catchUp(timeoutMs: number): Promise<Revision>;
  /**
   * Reads the applied entries after the index `after`, up to the one that reaches `maxBytes`. Rejects with COMPACTED or
   * FUTURE_REVISION if that index is not in the log.
   */
  readLog(after: LogIndex, maxBytes: number): Promise<CommittedEntries>;
  /** Changes the members or the placement, and resolves when that is committed. See `MemberChangeRequests.request`. */
  changeMembers(change: MemberChange, timeoutMs: number): Promise<boolean>;
  /**
   * Takes a snapshot that contains every write that was acknowledged before the call. To ensure that, it first performs
   * a linearizable read; `timeoutMs` applies only to that read. The caller must release the snapshot.
   * With `local` it takes what this node has applied, which needs no majority.
   */
  takeSnapshot(timeoutMs: number | 'local'): Promise<PinnedSnapshot>;
  /** Records that an archive has asked for the entries after this index, and so has stored those up to it. */
  recordArchivedIndex(index: LogIndex): void;
  /** Records the error code with which a backup job cannot use its folder; null if it can again. */
  recordBackupFailure(code: string | null): void;
  /** Records that a client has received a complete snapshot. `everyMs` is the interval that the client has named. */
  recordBackupTime(everyMs: number | null): Promise<void>;
}
