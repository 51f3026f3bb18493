import type { EventEmitter } from 'node:events';

import type { ClientUsage } from '../../admin/activity.ts';
import { withOutcome } from '../../admin/failures.ts';
import type { NodeCondition, NodeStatus } from '../../admin/status.ts';
import type { SurvivorReport } from '../../admin/survivor-report.ts';
import type { ClientInfo, OpenConnection } from '../../api/connection.ts';
import { type KvClient, LocalClient } from '../../api/local-client.ts';
import type { Millis } from '../../base/clock.ts';
import type { AccessState } from '../../kv/access/access-state.ts';
import type { AccessPermission } from '../../kv/access/required-permissions.ts';
import type { Revision } from '../../kv/contract/operation-and-query-types.ts';
import type { Principal, SenderIdentity } from '../../kv/contract/principal.ts';
import type { EventLog, EventLogRecord } from '../../kv/event-log/event-log-table.ts';
import type { QueueDepths } from '../../kv/queues/queue-depths.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import { QuorateError } from '../../wire/errors.ts';
import { errorFromFailure } from '../../wire/messages/failure-to-error.ts';
import type { RequestRejection } from '../access/authorization/rejections.ts';
import type { InitOptions, InitResult } from '../cluster/bootstrap/init-requests.ts';
import type { LeaderRequests } from '../cluster/members/leader-requests.ts';
import type { Relay } from '../cluster/relay.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { PinnedSnapshot } from '../maintenance/snapshots/on-demand.ts';
import type { DescriptorStats } from '../maintenance/space/descriptor-monitor.ts';
import type { LogPage } from '../recovery/log-page.ts';
import type { RecoveryRequest } from '../recovery/steps.ts';
import type { ActiveRuntime } from '../runtime/contract/active-runtime.ts';
import type { TransferOutcome } from '../runtime/contract/loop-types.ts';
import { BackupJobs } from '../runtime/events/backup-jobs.ts';
import { nextBackupSchedule } from '../runtime/events/backup-schedule.ts';
import { writeToEventLog } from '../runtime/events/event-log.ts';
import type { RecentEvents } from '../runtime/events/recent-events.ts';
import { NO_BACKUP_AT_MS, restoredFromOf } from '../runtime/events/restore-origin.ts';
import type { AuditRecord, AuditSink } from '../runtime/host/audit.ts';
import type { HostClock } from '../runtime/host/node-host.ts';
import { formatMetrics } from '../runtime/metrics/exposition.ts';
import type { GrpcTraffic } from '../runtime/metrics/grpc-metrics.ts';
import { NodeMetrics } from '../runtime/metrics/node-metrics.ts';
import type { PeerTraffic } from '../runtime/metrics/peer-metrics.ts';
import { readProcessStats } from '../runtime/metrics/process-stats.ts';
import { collectMetrics } from '../status/metric-definitions.ts';
import { rejectionForPhase } from '../status/phases.ts';
import { queueMetrics } from '../status/queue-metrics.ts';
import { ignoreApplyBacklog, notReadyReason } from '../status/readiness.ts';
import type { RestartReadinessChecker } from '../status/restart-readiness-checker.ts';
import { Drills, type DrillTarget } from './drills.ts';

/** The sender of a request. It has no address if a follower has passed the request on. */
export type AdminCaller = Omit<ClientInfo, 'protocol'>;

export interface CommittedEntries extends Pick<LogPage, 'after' | 'entries'> {
  /** The last entry that the node could have read. */
  readonly lastIndex: LogIndex;
}

/** How long ago a revision was created, at least and at most. Outages do not count. */
export interface RevisionAge {
  readonly minMs: number;
  readonly maxMs: number;
}

interface AdminRuntime extends Pick<ActiveRuntime, 'post' | 'meters'> {
  takeSnapshot(principal: Principal): Promise<PinnedSnapshot>;
  pinLog(after: LogIndex): void;
  readLog(after: LogIndex, maxBytes: number): Promise<CommittedEntries>;
  /** Returns what each open connection of this node uses. */
  clientUsage(): readonly ClientUsage[];
  /** Returns null if this node does not know when the revision was created. */
  ageOf(revision: Revision): RevisionAge | null;
  /** Null while the node has no leader, because the rest of the cluster may have moved on. */
  readonly currentClusterTimeMs: Millis | null;
  queueDepths(): QueueDepths;
  readonly putCount: number;
  readonly watchCount: number;
}

/** What scrapes share for `SCRAPE_CACHE_MS`, so that a loop of them cannot occupy the event loop. */
interface ScrapeCache {
  readonly expiresAt: Millis;
  /** All queues. They must be filtered for each caller. */
  readonly depths: QueueDepths;
  /** The latest response of the metrics port, which is the same for all callers, and how many were built. */
  anonymousPage: string;
  anonymousPageCount: number;
}

/** What administration needs from the node. */
export interface NodeAdminDeps extends Pick<DrillTarget, 'faults'> {
  /**
   * Returns the runtime; null until the node has joined its cluster, and while a snapshot is being installed.
   */
  runtime(): (AdminRuntime & ReturnType<DrillTarget['runtime']>) | null;
  init(options: InitOptions): Promise<InitResult>;
  /** Carries out one step of `quorate recover`. */
  recover(request: RecoveryRequest): Promise<SurvivorReport>;
  /** Throws while the node has no peers. */
  leaderRequests(): Pick<LeaderRequests, 'changeMembers' | 'callRoute'>;
  /** Throws while the node has no peers. */
  relay(): Pick<Relay, 'callRoute'>;
  readonly clock: Pick<HostClock, 'now' | 'schedule'>;
  /**
   * Resolves when the principal may parse or build a large body in one step. The time of that step is
   * measured.
   */
  waitForLongStep(principal: Principal): Promise<void>;
  readonly connect: OpenConnection;
  status(): NodeStatus;
  /** Returns the part of the status that is cheap to compute, so it can be checked for every request. */
  condition(): NodeCondition;
  readonly events: Pick<RecentEvents, 'since' | 'log' | 'problems' | 'consoleOrigins'>;
  /** The rules that the node last applied (authentication/node-access.ts). */
  readonly access: {
    readonly state: AccessState | null;
    check(sender: SenderIdentity, permission: AccessPermission, operation: string): RequestRejection | null;
  };
  /** Resolves when the rules that the node has applied would also hold after a crash. */
  accessSaved(): Promise<void>;
  /** Whether the runtime has replayed its log and the entry that made the node a member. */
  hasState(): boolean;
  readonly audit?: AuditSink | undefined;
  readonly nextStart?: RestartReadinessChecker | undefined;
  /**
   * Returns the parts that count connections and their traffic. A part is null until the node has started it.
   */
  ports(): {
    readonly descriptors: { readonly stats: DescriptorStats } | null;
    readonly peers: { readonly traffic: readonly PeerTraffic[] } | null;
    readonly etcd: { readonly traffic: GrpcTraffic };
  };
}

/** Acts on the node for the handlers of routes, the etcd port and the node itself. */
export class NodeAdmin {
  /** Makes the reads and writes of the node itself. */
  readonly ownClient: KvClient = this.clientFor({ principal: 'node' });
  readonly limits: NodeLimits;
  readonly drills: Drills;
  readonly backupJobs = new BackupJobs();
  readonly node: NodeAdminDeps;
  readonly #transfers = new Set<PromiseWithResolvers<TransferOutcome>>();
  /**
   * Set once the node is stopping. The HTTP port stays open a moment longer, and new requests must be
   * rejected.
   */
  #stoppedBy: QuorateError | null = null;
  /** Resolves with whether the read has succeeded. Probes need no login, so all of them share one read. */
  #probeRead: Promise<boolean> | null = null;
  #scrapeCache: ScrapeCache | null = null;

  constructor(node: NodeAdminDeps, limits: NodeLimits) {
    this.node = node;
    this.limits = limits;
    this.drills = new Drills({
      faults: node.faults,
      status: () => node.status(),
      runtime: () => node.runtime(),
      client: this.ownClient,
    });
  }

  /** Adds an administrative action to the audit log. */
  audit(
    { principal, address }: AdminCaller,
    action: Pick<AuditRecord, 'operation' | 'target' | 'outcome' | 'code'>,
  ): void {
    this.node.audit?.record({ audit: 'admin', principal, address, ...action });
  }

  /** Performs an administrative action, and adds it to the audit log with its outcome. */
  async runAudited<T>(
    caller: AdminCaller,
    operation: string,
    fullTarget: string,
    act: () => Promise<T>,
  ): Promise<T> {
    const target = fullTarget.slice(0, MAX_TARGET_LENGTH);
    try {
      const result = await act();
      this.audit(caller, { operation, target, outcome: 'applied' });
      return result;
    } catch (error) {
      // Any error other than a QuorateError comes from the connection. The outcome is then unknown, because
      // the client may have received part of the response.
      const { code, outcome } = QuorateError.is(error)
        ? error
        : ({ code: 'ABORTED', outcome: 'unknown' } as const);
      this.audit(caller, { operation, target, outcome, code });
      throw error;
    }
  }

  /** Returns the sender's permissions by this node's rules. Throws UNAVAILABLE while the node has none. */
  permissionsOf(sender: SenderIdentity): readonly AccessPermission[] {
    const { state } = this.node.access;
    if (state === null) {
      throw new QuorateError(
        'UNAVAILABLE',
        'this node has not loaded the access rules yet; use another node',
      );
    }
    return state.permissionsOf(sender)?.granted ?? [{ permission: 'all' }];
  }

  /**
   * Throws PERMISSION_DENIED if the sender lacks the permission. `operation` names the request in the audit
   * log.
   */
  require(sender: AdminCaller, permission: AccessPermission, operation: string): void {
    const denial = this.node.access.check(sender, permission, operation);
    if (denial === null) return;
    const { code, message, details = {} } = denial;
    const { principal, address } = sender;
    this.node.audit?.record({
      audit: 'rejected',
      principal,
      address,
      operation,
      outcome: 'not-applied',
      code,
    });
    throw new QuorateError(code, message, { details });
  }

  status(): NodeStatus {
    return this.node.status();
  }

  /**
   * Returns the status by which a probe checks readiness. A busy node often has committed entries that it has
   * not applied yet. If it applies them soon, it is ready, and the status does not show those that were
   * committed meanwhile.
   */
  async statusForProbe(): Promise<NodeStatus> {
    const status = this.status();
    const isOnlyApplying =
      status.appliedIndex < status.commitIndex && notReadyReason(ignoreApplyBacklog(status), null) === null;
    if (!isOnlyApplying) return status;
    this.#probeRead ??= this.catchUp(PROBE_TIMEOUT_MS)
      .then(
        () => true,
        () => false,
      )
      .finally(() => {
        this.#probeRead = null;
      });
    return (await this.#probeRead) ? ignoreApplyBacklog(this.status()) : this.status();
  }

  /** Whether a request with these `Origin` and `Host` headers comes from the console of a member. */
  isConsole(origin: string, host: string | undefined): boolean {
    const isMember = (member: string): boolean => this.status().members.some(({ id }) => id === member);
    return this.node.events.consoleOrigins.isConsole(origin, host, isMember);
  }

  /** Returns the metrics, with the names of the queues that `viewer` may read; with none if it is null. */
  metrics(viewer: SenderIdentity | null): string {
    const cache = this.#currentScrapeCache();
    if (cache === null || viewer !== null) return this.#renderMetrics(viewer, cache?.depths ?? null);
    if (cache.anonymousPageCount < MAX_FRESH_ANONYMOUS_PAGES) {
      cache.anonymousPage = this.#renderMetrics(null, cache.depths);
      cache.anonymousPageCount += 1;
    }
    return cache.anonymousPage;
  }

  #renderMetrics(viewer: SenderIdentity | null, depths: QueueDepths | null): string {
    const rules = this.node.access.state;
    const meters = this.node.runtime()?.meters ?? new NodeMetrics();
    const { descriptors, peers, etcd } = this.node.ports();
    return formatMetrics(
      collectMetrics({
        status: this.status(),
        meters,
        process: readProcessStats(),
        descriptors: descriptors?.stats ?? null,
        peers: peers?.traffic ?? [],
        grpc: etcd.traffic,
        putCount: this.node.runtime()?.putCount ?? 0,
        watchCount: this.node.runtime()?.watchCount ?? 0,
        queues:
          depths === null || rules === null
            ? null
            : queueMetrics(depths, viewer === null ? 'none' : rules.permissionsOf(viewer)),
        lastDrillAt: this.drills.lastAt,
        lastBackupAt: this.lastBackup?.atMs ?? 0,
        archivedIndex: this.backupJobs.archivedIndex,
        problems: this.node.events.problems,
        auditDropped: this.node.audit?.dropped ?? 0,
      }),
    );
  }

  /** Returns null while the node has no state. */
  #currentScrapeCache(): ScrapeCache | null {
    const runtime = this.node.runtime();
    if (runtime === null || !this.node.hasState()) return null;
    const now = this.node.clock.now();
    if (this.#scrapeCache === null || now >= this.#scrapeCache.expiresAt) {
      this.#scrapeCache = {
        expiresAt: now + SCRAPE_CACHE_MS,
        depths: runtime.queueDepths(),
        anonymousPage: '',
        anonymousPageCount: 0,
      };
    }
    return this.#scrapeCache;
  }

  /**
   * Each read or write of this client gets a connection of its own, and is abandoned if `response` closes
   * first.
   */
  clientFor({ principal, credential, address }: AdminCaller, response?: EventEmitter): KvClient {
    const info = { principal, credential, address, protocol: 'http' } as const;
    const call = async <T>(request: (client: KvClient) => Promise<T>): Promise<T> => {
      this.#requireServingRuntime();
      const client = new LocalClient((adapter) => this.node.connect(info, adapter));
      response?.once('close', () => {
        if (client.pendingCount > 0) {
          client.disconnect(new QuorateError('ABORTED', 'the client disconnected'));
        }
      });
      try {
        return await request(client);
      } finally {
        client.disconnect();
      }
    };
    return {
      read: (request) => call((client) => client.read(request)),
      write: (request) => call((client) => client.write(request)),
    };
  }

  /**
   * Transfers leadership to node `to`, or to any suitable follower if `to` is null. Takes at most an election
   * timeout.
   */
  async transfer(to: string | null): Promise<TransferOutcome> {
    const runtime = this.#requireServingRuntime();
    const outcome = Promise.withResolvers<TransferOutcome>();
    this.#transfers.add(outcome);
    runtime.post({ type: 'transfer', to, respond: (result) => outcome.resolve(result) });
    try {
      return await outcome.promise;
    } finally {
      this.#transfers.delete(outcome);
    }
  }

  #requireServingRuntime(): Pick<ActiveRuntime, 'post'> {
    if (this.#stoppedBy !== null) throw this.#stoppedBy;
    const rejection = rejectionForPhase(this.node.condition());
    if (rejection !== null) throw new QuorateError(rejection.code, rejection.message);
    return this.#requireRuntime();
  }

  /**
   * Takes a snapshot that contains every write that was acknowledged before the call. To ensure that, it
   * first performs a linearizable read; `timeoutMs` applies only to that read. The snapshot must be released.
   * With `local` it takes what this node has applied, which needs no majority.
   */
  async takeSnapshot(caller: AdminCaller, timeoutMs: number | 'local'): Promise<PinnedSnapshot> {
    const { id, lowDiskMembers } = this.status();
    if (lowDiskMembers.includes(id)) {
      throw new QuorateError(
        'NO_SPACE',
        `${id} is low on disk space and cannot create a snapshot; use another node`,
      );
    }
    if (timeoutMs === 'local') this.#requireServingRuntime();
    else await this.catchUp(timeoutMs);
    if (!this.node.hasState()) {
      throw new QuorateError(
        'UNAVAILABLE',
        `${id} is replaying its log or fetching its data; use another node`,
      );
    }
    if (this.status().isImporting) throw errorFromFailure({ code: 'IMPORTING' });
    // The node may have been behind when it first checked the permission.
    this.require(caller, { permission: 'snapshot' }, 'snapshot');
    return await this.#requireRuntime().takeSnapshot(caller.principal);
  }

  /**
   * Resolves with rules that include every change that was acknowledged before the call. It checks no
   * permission.
   */
  async readAccess({ principal }: AdminCaller, timeoutMs: number): Promise<AccessState> {
    await this.catchUp(timeoutMs);
    // One read barrier releases many callers, and each may go on to list thousands of names.
    await this.node.waitForLongStep(principal);
    const { state } = this.node.access;
    if (state === null) throw new Error('a read was served before the access rules were loaded');
    return state;
  }

  /** Like `readAccess`, for the event log. */
  async readEventLog(timeoutMs: number): Promise<EventLog> {
    await this.catchUp(timeoutMs);
    const runtime = this.node.runtime();
    if (runtime === null) throw new QuorateError('UNAVAILABLE', 'the node is stopping; use another node');
    return runtime.machine.eventLog;
  }

  /** Resolves with this node's revision, once it has applied all that was acknowledged before the call. */
  async catchUp(timeoutMs: number): Promise<Revision> {
    return (await this.ownClient.read({ ...READ_BARRIER, timeoutMs })).revision;
  }

  /**
   * Records that a client has received a complete snapshot. `everyMs` is the interval that the client has
   * named.
   */
  async recordBackupTime(everyMs: number | null, archivesLog = false): Promise<void> {
    const { wallClock } = this.status();
    if (wallClock === null) return;
    try {
      const schedule = nextBackupSchedule(this.lastBackup, wallClock.nowMs, everyMs);
      const details = { ...schedule, archivesLog, restoredFrom: this.restoredFrom };
      const record = { kind: 'backup', atMs: wallClock.nowMs, details } as const;
      await writeToEventLog(this.ownClient, record, RECORD_TIMEOUT_MS);
    } catch (error) {
      this.node.events.log.warn({ err: error }, 'failed to record the time of a completed backup');
    }
  }

  /** The record of the last backup that a client has fetched from any node. */
  get lastBackup(): EventLogRecord | undefined {
    return this.node.runtime()?.machine.eventLog.backup.findLast(({ atMs }) => atMs !== NO_BACKUP_AT_MS);
  }

  /** The ids of the clusters that this one was restored from, newest first; undefined if there are none. */
  get restoredFrom(): readonly string[] | undefined {
    const machine = this.node.runtime()?.machine;
    return machine && restoredFromOf(machine);
  }

  /**
   * Reads the applied entries after the index `after`, up to the one that reaches `maxBytes`. Rejects with
   * COMPACTED or FUTURE_REVISION if that index is not in the log.
   */
  async readLog(caller: AdminCaller, after: LogIndex, maxBytes: number): Promise<CommittedEntries> {
    this.require(caller, { permission: 'snapshot' }, 'log');
    return await this.#requireRuntime().readLog(after, maxBytes);
  }

  #requireRuntime(): Pick<AdminRuntime, 'post' | 'takeSnapshot' | 'readLog'> {
    const runtime = this.node.runtime();
    if (runtime !== null) return runtime;
    throw new QuorateError(
      'UNAVAILABLE',
      'the node is installing a snapshot; try again, or use another node',
    );
  }

  /** Rejects the open leadership transfers, because the runtime has stopped. */
  rejectOpenTransfers(reason: QuorateError): void {
    if (reason.code === 'SHUTTING_DOWN') this.#stoppedBy = reason;
    for (const outcome of this.#transfers) outcome.reject(withOutcome(reason, 'unknown'));
  }
}

/** Targets in audit records are truncated to this many characters, because the client chooses the text. */
const MAX_TARGET_LENGTH = 100;
const RECORD_TIMEOUT_MS = 10_000;
const PROBE_TIMEOUT_MS = 2_000;
const SCRAPE_CACHE_MS = 1_000;
/**
 * Monitoring systems scrape less often than this per `SCRAPE_CACHE_MS`, so only a scrape loop gets a repeated
 * page.
 */
const MAX_FRESH_ANONYMOUS_PAGES = 10;

/**
 * An empty linearizable read. Once it is served, the node has applied every write that was acknowledged
 * before the read was sent.
 */
export const READ_BARRIER = {
  level: 'linearizable',
  minRevision: 0,
  query: { type: 'get', keys: [] },
} as const;
