import type { EventEmitter } from 'node:events';
import type { ClientInfo, OpenConnection } from '../../api/connection.ts';
import { type KvClient, LocalClient } from '../../api/local-client.ts';
import type { AccessState } from '../../kv/access/access-state.ts';
import type { Principal, Sender } from '../../kv/contract/principal.ts';
import type { Revision } from '../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Logbook, LogbookRecord } from '../../kv/logbook/logbook-table.ts';
import { BackupJobs } from '../runtime/events/backup-jobs.ts';
import { scheduleAfter } from '../runtime/events/backup-schedule.ts';
import { writeToLogbook } from '../runtime/events/logbook.ts';
import { errorFromFailure } from '../../wire/failure-to-error.ts';
import { Deferred } from '../runtime/host/deferred.ts';
import { type DrillTarget, Drills } from './drills.ts';
import type { HttpBodies } from '../protocols/http/bodies.ts';
import type { AccessRight } from '../../kv/access/required-rights.ts';
import type { AuditSink } from '../runtime/host/audit.ts';
import type { RequestRejection } from '../access/authorization/rejections.ts';
import type { TransferOutcome } from '../runtime/core/loop-types.ts';
import type { MemberChange } from '../../wire/messages/member-change.ts';
import type { InitOptions, InitResult } from '../cluster/founding/init-requests.ts';
import { formatMetrics } from '../runtime/metrics/exposition.ts';
import { collectMetrics } from '../status/metric-definitions.ts';
import type { GrpcTraffic } from '../runtime/metrics/grpc-metrics.ts';
import { NodeMetrics } from '../runtime/metrics/node-metrics.ts';
import type { PeerTraffic } from '../runtime/metrics/peer-metrics.ts';
import { readProcessStats } from '../runtime/metrics/process-stats.ts';
import type { RunningCore } from '../runtime/core/running-core.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { PinnedSnapshot } from '../maintenance/snapshots/on-demand.ts';
import type { DescriptorStats } from '../maintenance/space/descriptor-monitor.ts';
import type { NodeCondition, NodeStatus } from '../status/node-status.ts';
import { notReadyReason, withoutBacklog } from '../status/readiness.ts';
import type { EventsResponse, RecentEvents } from '../runtime/events/recent-events.ts';
import type { HttpNode } from './http-node.ts';
import { refusalOf } from '../status/phases.ts';

interface HttpCore extends Pick<RunningCore, 'post' | 'meters'>, Pick<HttpNode, 'clientUsage' | 'ageOf'> {
  takeSnapshot(principal: Principal): Promise<PinnedSnapshot>;
  readonly readLog: HttpNode['readLog'];
}

/** What HTTP needs from the node. */
export interface HttpBackendDeps extends Pick<DrillTarget, 'faults'> {
  /** Returns the running core; null until the node has joined its cluster, and while a snapshot is being installed. */
  core(): (HttpCore & ReturnType<DrillTarget['core']>) | null;
  init(options: InitOptions): Promise<InitResult>;
  readonly recover: HttpNode['recover'];
  changeMembers(
    change: MemberChange,
    caller: Omit<ClientInfo, 'protocol'>,
    timeoutMs: number,
  ): Promise<boolean>;
  readonly connect: OpenConnection;
  status(): NodeStatus;
  /** Returns the part of the status that is cheap to compute, so it can be checked for every request. */
  condition(): NodeCondition;
  readonly events: Pick<RecentEvents, 'since' | 'log' | 'problems' | 'consoleOrigins'>;
  /** The rules that the node last applied (authentication/node-access.ts). */
  readonly access: {
    readonly state: AccessState | null;
    check(sender: Sender, right: AccessRight, operation: string): RequestRejection | null;
  };
  /** Resolves when the rules that the node has applied would also hold after a crash. */
  accessSaved(): Promise<void>;
  /** Whether the running core has replayed its log and the entry that made the node a member. */
  hasState(): boolean;
  readonly audit?: AuditSink | undefined;
  /** Returns the parts that count connections and their traffic. A part is null until the node has started it. */
  ports(): {
    readonly descriptors: { readonly stats: DescriptorStats } | null;
    readonly peers: { readonly traffic: readonly PeerTraffic[] } | null;
    readonly etcd: { readonly traffic: GrpcTraffic };
  };
}

/** Carries out what the HTTP routes ask of the node. Each read or write gets a connection of its own. */
export class HttpBackend
  implements
    Omit<
      HttpNode,
      | 'principal'
      | 'credential'
      | 'require'
      | 'rights'
      | 'readAccess'
      | 'accessSaved'
      | 'audit'
      | 'init'
      | 'recover'
      | 'client'
      | 'takeSnapshot'
      | 'readLog'
      | 'clientUsage'
      | 'ageOf'
      | 'recordArchivedIndex'
      | 'recordBackupFailure'
      | 'changeMembers'
    >
{
  /** Makes the reads and writes of the node itself. */
  readonly ownClient: KvClient = this.#clientFor({ principal: 'node', protocol: 'http' });
  readonly limits: NodeLimits;
  readonly drills: Drills;
  readonly backupJobs = new BackupJobs();
  readonly bodies: HttpBodies;
  readonly #owner: HttpBackendDeps;
  readonly #transfers = new Set<Deferred<TransferOutcome>>();
  /** Set once the node is stopping. The HTTP port stays open a moment longer, and new requests must be refused. */
  #stoppedBy: QuorateError | null = null;
  /** Resolves with whether the read has succeeded. Probes need no login, so all of them share one read. */
  #probeRead: Promise<boolean> | null = null;

  constructor(owner: HttpBackendDeps, limits: NodeLimits, bodies: HttpBodies) {
    this.bodies = bodies;
    this.#owner = owner;
    this.limits = limits;
    this.drills = new Drills({
      faults: owner.faults,
      status: () => owner.status(),
      core: () => owner.core(),
      client: this.ownClient,
    });
  }

  /** Returns the interface through which an HTTP route acts on the node on behalf of a client. */
  forCaller(caller: Omit<ClientInfo, 'protocol'>): HttpNode {
    const { principal, credential = '', address } = caller;
    return {
      principal,
      credential,
      limits: this.limits,
      drills: this.drills,
      bodies: this.bodies,
      require: (right, operation) => this.#require(caller, right, operation),
      rights: () => this.#rightsOf(caller),
      readAccess: (timeoutMs) => this.#readAccess(timeoutMs, principal),
      accessSaved: () => this.#owner.accessSaved(),
      readLogbook: (timeoutMs) => this.readLogbook(timeoutMs),
      audit: (action) => this.#owner.audit?.record({ audit: 'admin', principal, address, ...action }),
      status: () => this.status(),
      statusForProbe: () => this.statusForProbe(),
      eventsSince: (sinceMs) => this.eventsSince(sinceMs),
      metrics: () => this.metrics(),
      clientUsage: () => this.#owner.core()?.clientUsage() ?? [],
      ageOf: (revision) => this.#owner.core()?.ageOf(revision) ?? null,
      isConsole: (origin, host) => this.isConsole(origin, host),
      client: (response) => this.#clientFor({ principal, credential, address, protocol: 'http' }, response),
      init: (options) => this.#owner.init(options),
      recover: (request) => this.#owner.recover(request),
      transfer: (to) => this.transfer(to),
      catchUp: (timeoutMs) => this.catchUp(timeoutMs),
      changeMembers: (change, timeoutMs) => this.#owner.changeMembers(change, caller, timeoutMs),
      takeSnapshot: (timeoutMs) => this.takeSnapshot(timeoutMs, caller),
      readLog: async (after, maxBytes) => {
        this.#require(caller, { right: 'snapshot' }, 'log');
        return await this.#requireCore().readLog(after, maxBytes);
      },
      recordArchivedIndex: (index) => this.backupJobs.recordArchived(index, this.status().uptimeMs),
      recordBackupFailure: (code) => this.backupJobs.recordFailure(code, this.status().uptimeMs),
      recordBackupTime: (everyMs) => this.recordBackupTime(everyMs),
    };
  }

  #rightsOf(sender: Sender): readonly AccessRight[] {
    const { state } = this.#owner.access;
    if (state === null)
      throw new QuorateError('UNAVAILABLE', 'the node does not know the rules yet; use another node');
    return state.rightsOf(sender)?.granted ?? [{ right: 'all' }];
  }

  #require(sender: Omit<ClientInfo, 'protocol'>, right: AccessRight, operation: string): void {
    const denial = this.#owner.access.check(sender, right, operation);
    if (denial === null) return;
    const { code, message, details = {} } = denial;
    const { principal, address } = sender;
    this.#owner.audit?.record({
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
    return this.#owner.status();
  }

  async statusForProbe(): Promise<NodeStatus> {
    const status = this.status();
    const isOnlyApplying =
      status.appliedIndex < status.commitIndex && notReadyReason(withoutBacklog(status), null) === null;
    if (!isOnlyApplying) return status;
    this.#probeRead ??= this.catchUp(PROBE_TIMEOUT_MS)
      .then(
        () => true,
        () => false,
      )
      .finally(() => {
        this.#probeRead = null;
      });
    return (await this.#probeRead) ? withoutBacklog(this.status()) : this.status();
  }

  eventsSince(sinceMs: number): EventsResponse {
    return this.#owner.events.since(sinceMs);
  }

  isConsole(origin: string, host: string | undefined): boolean {
    const isMember = (member: string): boolean => this.status().members.some(({ id }) => id === member);
    return this.#owner.events.consoleOrigins.isConsole(origin, host, isMember);
  }

  metrics(): string {
    const meters = this.#owner.core()?.meters ?? new NodeMetrics();
    const { descriptors, peers, etcd } = this.#owner.ports();
    return formatMetrics(
      collectMetrics({
        status: this.status(),
        meters,
        process: readProcessStats(),
        descriptors: descriptors?.stats ?? null,
        peers: peers?.traffic ?? [],
        grpc: etcd.traffic,
        lastDrillAt: this.drills.lastAt,
        lastBackupAt: this.lastBackup?.atMs ?? 0,
        archivedIndex: this.backupJobs.archivedIndex,
        problems: this.#owner.events.problems,
        auditDropped: this.#owner.audit?.dropped ?? 0,
      }),
    );
  }

  #clientFor(info: ClientInfo, response?: EventEmitter): KvClient {
    const call = async <T>(request: (client: KvClient) => Promise<T>): Promise<T> => {
      this.#requireServingCore();
      const client = new LocalClient((adapter) => this.#owner.connect(info, adapter));
      response?.once('close', () => {
        if (client.pendingCount > 0) client.disconnect(new QuorateError('ABORTED', 'the client has hung up'));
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
   * Transfers leadership to node `to`, or to any suitable follower if `to` is null. Takes at most an election timeout.
   */
  async transfer(to: string | null): Promise<TransferOutcome> {
    const core = this.#requireServingCore();
    const outcome = new Deferred<TransferOutcome>();
    this.#transfers.add(outcome);
    core.post({ type: 'transfer', to, respond: (result) => outcome.resolve(result) });
    try {
      return await outcome.promise;
    } finally {
      this.#transfers.delete(outcome);
    }
  }

  #requireServingCore(): Pick<RunningCore, 'post'> {
    if (this.#stoppedBy !== null) throw this.#stoppedBy;
    const refusal = refusalOf(this.#owner.condition());
    if (refusal !== null) throw new QuorateError(refusal.code, refusal.message);
    return this.#requireCore();
  }

  async takeSnapshot(
    timeoutMs: number | 'local',
    caller: Omit<ClientInfo, 'protocol'>,
  ): Promise<PinnedSnapshot> {
    const { id, shortOfSpace } = this.status();
    if (shortOfSpace.includes(id)) {
      throw new QuorateError(
        'NO_SPACE',
        `${id} is short of disk space and cannot make a snapshot; use another node`,
      );
    }
    if (timeoutMs === 'local') this.#requireServingCore();
    else await this.catchUp(timeoutMs);
    if (!this.#owner.hasState())
      throw new QuorateError(
        'UNAVAILABLE',
        `${id} is replaying its log or fetching its data; use another node`,
      );
    if (this.status().isImporting) throw errorFromFailure({ code: 'IMPORTING' });
    // The node may have been behind when it first checked the right.
    this.#require(caller, { right: 'snapshot' }, 'snapshot');
    return await this.#requireCore().takeSnapshot(caller.principal);
  }

  async #readAccess(timeoutMs: number, principal: Sender['principal']): Promise<AccessState> {
    await this.catchUp(timeoutMs);
    // One read barrier releases many callers, and each may go on to list thousands of names.
    await this.bodies.waitForLongStep(principal);
    const { state } = this.#owner.access;
    if (state === null) throw new Error('a node has answered a read without having the access rules');
    return state;
  }

  async readLogbook(timeoutMs: number): Promise<Logbook> {
    await this.catchUp(timeoutMs);
    const core = this.#owner.core();
    if (core === null) throw new QuorateError('UNAVAILABLE', 'the node is stopping; use another node');
    return core.machine.logbook;
  }

  async catchUp(timeoutMs: number): Promise<Revision> {
    return (await this.ownClient.read({ ...BARRIER, timeoutMs })).revision;
  }

  async recordBackupTime(everyMs: number | null): Promise<void> {
    const { wallClock } = this.status();
    if (wallClock === null) return;
    try {
      const details = scheduleAfter(this.lastBackup, wallClock.nowMs, everyMs);
      const record = { kind: 'backup', atMs: wallClock.nowMs, details } as const;
      await writeToLogbook(this.ownClient, record, RECORD_TIMEOUT_MS);
    } catch (error) {
      this.#owner.events.log.warn({ err: error }, 'a backup was fetched, but its time could not be stored');
    }
  }

  /** The record of the last backup that a client has fetched from any node. */
  get lastBackup(): LogbookRecord | undefined {
    return this.#owner.core()?.machine.logbook.backup.at(-1);
  }

  /** Checks the right with rules that include every change that was answered before the call. */
  async authorizeMemberChange(sender: Omit<ClientInfo, 'protocol'>, timeoutMs: number): Promise<void> {
    await this.catchUp(timeoutMs);
    this.#require(sender, { right: 'all' }, 'members');
  }

  #requireCore(): Pick<HttpCore, 'post' | 'takeSnapshot' | 'readLog'> {
    const core = this.#owner.core();
    if (core !== null) return core;
    throw new QuorateError(
      'UNAVAILABLE',
      'the node is installing a snapshot; try again, or use another node',
    );
  }

  /** Rejects the open leadership transfers, because the consensus core has stopped. */
  rejectOpenTransfers(reason: QuorateError): void {
    if (reason.code === 'SHUTTING_DOWN') this.#stoppedBy = reason;
    for (const outcome of this.#transfers) outcome.reject(reason);
  }
}

const RECORD_TIMEOUT_MS = 10_000;
const PROBE_TIMEOUT_MS = 2_000;

/**
 * An empty linearizable read. Once it is answered, the node has applied every write that was acknowledged before the
 * read was sent.
 */
export const BARRIER = { level: 'linearizable', minRevision: 0, query: { type: 'get', keys: [] } } as const;
