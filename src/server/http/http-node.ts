/** What the HTTP routes need of the node. */
import type { EventEmitter } from 'node:events';
import type { KvClient } from '../../api/local-client.ts';
import type { Caller } from '../../kv/contract/caller.ts';
import type { Need } from '../authorization/needs.ts';
import type { MemberWish } from '../cluster/changes.ts';
import type { InitOptions, InitResult } from '../cluster/init-requests.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { AuditRecord } from '../contract/audit.ts';
import type { TransferOutcome } from '../contract/loop-io.ts';
import type { Drills } from '../drills/drills.ts';
import type { RecentPast } from '../events/recent-events.ts';
import type { HeldSnapshot } from '../snapshots/on-demand.ts';
import type { NodeStatus } from '../status/node-status.ts';
import type { HttpBodies } from './bodies.ts';

export interface HttpNode {
  /** The sender of the request. */
  readonly caller: Caller;
  readonly limits: NodeLimits;
  readonly drills: Drills;
  readonly bodies: HttpBodies;
  /**
   * Throws PERMISSION_DENIED if the caller lacks the right `need`. `operation` names the request in the audit trail.
   * Routes that read or write keys skip this call, because the node's event loop checks the rights for those requests.
   */
  require(need: Need, operation: string): void;
  /** Adds an administrative action of the caller to the audit trail. */
  audit(action: Pick<AuditRecord, 'operation' | 'target' | 'outcome' | 'code'>): void;
  status(): NodeStatus;
  /** Returns the events since this time, in milliseconds since the node was started. */
  recentPast(sinceMs: number): RecentPast;
  /** Returns the node's metrics in the Prometheus text format. */
  metrics(): string;
  /** Returns the caller's interface for reads and writes. A request is abandoned if `response` closes first. */
  client(response: EventEmitter): KvClient;
  /** Transfers leadership to node `to`. If `to` is null, the follower with the longest log is chosen. */
  transfer(to: string | null): Promise<TransferOutcome>;
  /** Founds a cluster; see `RunningNode.init`. */
  init(options: InitOptions): Promise<InitResult>;
  /** Resolves when this node has applied every write and change of members that was answered before the call. */
  catchUp(timeoutMs: number): Promise<void>;
  /** Adds or removes a member, and resolves when that is committed. See `AskedChanges.make`. */
  changeMembers(wish: MemberWish, timeoutMs: number): Promise<boolean>;
  /**
   * Takes a snapshot that contains every write that was acknowledged before the call. To ensure that, it first performs
   * a linearizable read; `timeoutMs` applies only to that read. The caller must release the snapshot.
   */
  takeSnapshot(timeoutMs: number): Promise<HeldSnapshot>;
  /** Records that a client has received a complete snapshot. */
  backedUp(): Promise<void>;
}
