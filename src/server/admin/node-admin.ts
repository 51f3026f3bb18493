import type { EventEmitter } from 'node:events';

import { withOutcome } from '../../admin/failures.ts';
import type { NodeStatus } from '../../admin/status.ts';
import type { ClientInfo } from '../../api/connection.ts';
import { type KvClient, LocalClient } from '../../api/local-client.ts';
import type { AccessPermission } from '../../kv/access/required-permissions.ts';
import type { Revision } from '../../kv/contract/operation-and-query-types.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { TransferOutcome } from '../contract/loop-types.ts';
import type { AuditRecord } from '../host/audit.ts';
import { rejectionForPhase } from '../status/phases.ts';
import { BackupRecords } from './backup-records.ts';
import { Drills } from './drills.ts';
import { MetricsPage } from './metrics-page.ts';
import type { AdminRuntime, NodeAdminDeps } from './node-admin-deps.ts';
import { ProbeStatus } from './probe-status.ts';
import { READ_BARRIER } from './read-barrier.ts';

/** The sender of a request. It has no address if a follower has passed the request on. */
export type AdminCaller = Omit<ClientInfo, 'protocol'>;

/**
 * Acts on the node for the handlers of routes, the etcd port and the node itself. It checks a caller's
 * permission, passes its requests to the event loop, and audits the outcome.
 */
export class NodeAdmin {
  /** Makes the reads and writes of the node itself. */
  readonly ownClient: KvClient = this.clientFor({ principal: 'node' });
  readonly limits: NodeLimits;
  readonly drills: Drills;
  readonly backups: BackupRecords;
  readonly metricsPage: MetricsPage;
  readonly probeStatus: ProbeStatus;
  readonly node: NodeAdminDeps;
  readonly #transfers = new Set<PromiseWithResolvers<TransferOutcome>>();
  /**
   * Set once the node is stopping. The HTTP port stays open a moment longer, and new requests must be
   * rejected.
   */
  #stoppedBy: QuorateError | null = null;

  constructor(node: NodeAdminDeps, limits: NodeLimits) {
    this.node = node;
    this.limits = limits;
    this.drills = new Drills({ ...node, client: this.ownClient });
    this.backups = new BackupRecords(node, this.ownClient);
    this.metricsPage = new MetricsPage(node, this.drills, this.backups);
    this.probeStatus = new ProbeStatus(node, this.ownClient);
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

  /** Whether a request with these `Origin` and `Host` headers comes from the console of a member. */
  isConsole(origin: string, host: string | undefined): boolean {
    const isMember = (member: string): boolean => this.status().members.some(({ id }) => id === member);
    return this.node.consoleOrigins.isConsole(origin, host, isMember);
  }

  /**
   * Each read or write of this client gets a connection of its own, and is abandoned if `response` closes
   * first.
   */
  clientFor({ principal, credential, address }: AdminCaller, response?: EventEmitter): KvClient {
    const info = { principal, credential, address, protocol: 'http' } as const;
    const call = async <T>(request: (client: KvClient) => Promise<T>): Promise<T> => {
      this.requireServingRuntime();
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

  /** Resolves with this node's revision, once it has applied all that was acknowledged before the call. */
  async catchUp(timeoutMs: number): Promise<Revision> {
    return (await this.ownClient.read({ ...READ_BARRIER, timeoutMs })).revision;
  }

  /** Returns the runtime. Throws while the node is stopping, or in a phase in which it serves no requests. */
  requireServingRuntime(): AdminRuntime {
    if (this.#stoppedBy !== null) throw this.#stoppedBy;
    const rejection = rejectionForPhase(this.node.condition());
    if (rejection !== null) throw new QuorateError(rejection.code, rejection.message);
    return this.requireRuntime();
  }

  /** Returns the runtime. Throws UNAVAILABLE while the node has none. */
  requireRuntime(): AdminRuntime {
    const runtime = this.node.current.serving;
    if (runtime !== null) return runtime;
    throw new QuorateError(
      'UNAVAILABLE',
      'the node is installing a snapshot; try again, or use another node',
    );
  }

  /**
   * Transfers leadership to node `to`, or to any suitable follower if `to` is null. Takes at most an election
   * timeout.
   */
  async transfer(to: string | null): Promise<TransferOutcome> {
    const runtime = this.requireServingRuntime();
    const outcome = Promise.withResolvers<TransferOutcome>();
    this.#transfers.add(outcome);
    runtime.post({ type: 'transfer', to, respond: (result) => outcome.resolve(result) });
    try {
      return await outcome.promise;
    } finally {
      this.#transfers.delete(outcome);
    }
  }

  /** Rejects the open leadership transfers, because the runtime has stopped. */
  rejectOpenTransfers(reason: QuorateError): void {
    if (reason.code === 'SHUTTING_DOWN') this.#stoppedBy = reason;
    for (const outcome of this.#transfers) outcome.reject(withOutcome(reason, 'unknown'));
  }
}

/** Targets in audit records are truncated to this many characters, because the client chooses the text. */
const MAX_TARGET_LENGTH = 100;
