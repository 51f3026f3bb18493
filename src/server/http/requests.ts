import type { EventEmitter } from 'node:events';
import type { ClientInfo, OpenConnection } from '../../api/connection.ts';
import { type KvClient, LocalClient } from '../../api/local-client.ts';
import type { Caller } from '../../kv/contract/caller.ts';
import { QuorateError } from '../../wire/errors.ts';
import { BACKUPS_PREFIX } from '../../wire/keys/node-records.ts';
import { recordBackup } from '../backups/last-backup.ts';
import { NewestDate } from '../contract/dated-records.ts';
import { Deferred } from '../contract/deferred.ts';
import { type DrilledNode, Drills } from '../drills/drills.ts';
import type { HttpBodies } from './bodies.ts';
import type { Need } from '../authorization/needs.ts';
import type { Audit } from '../contract/audit.ts';
import type { RulesSource } from '../contract/host.ts';
import type { TransferOutcome } from '../contract/loop-io.ts';
import type { MemberWish } from '../cluster/changes.ts';
import type { InitOptions, InitResult } from '../cluster/init-requests.ts';
import { expose } from '../metrics/exposition.ts';
import { nodeFamilies } from '../status/families.ts';
import { Meters } from '../metrics/meters.ts';
import { processFigures } from '../metrics/process-figures.ts';
import type { RunningCore } from '../contract/core.ts';
import type { NodeLimits } from '../config/settings.ts';
import type { HeldSnapshot } from '../snapshots/on-demand.ts';
import type { DescriptorFigures } from '../space/descriptor-watch.ts';
import type { NodeCondition, NodeStatus } from '../status/node-status.ts';
import type { RecentPast, RecentEvents } from '../events/recent-events.ts';
import type { HttpNode } from './http-node.ts';

interface HttpCore extends Pick<RunningCore, 'post' | 'meters'> {
  takeSnapshot(caller: Caller): Promise<HeldSnapshot>;
}

/** What HTTP needs from the node. */
export interface HttpOwner extends Pick<DrilledNode, 'faults'> {
  /** Returns the running core; null until the node has joined its cluster, and while a snapshot is being installed. */
  core(): (HttpCore & ReturnType<DrilledNode['core']>) | null;
  init(options: InitOptions): Promise<InitResult>;
  readonly changeMembers: HttpNode['changeMembers'];
  readonly connect: OpenConnection;
  status(): NodeStatus;
  /** Returns the part of the status that is cheap to compute, so it can be checked for every request. */
  condition(): NodeCondition;
  readonly past: Pick<RecentEvents, 'since' | 'log' | 'problems'>;
  /** The source of the access rules. If it is missing, every caller may do everything. */
  readonly rules?: Pick<RulesSource, 'rules'> | undefined;
  readonly audit?: Audit | undefined;
  readonly descriptors?: () => DescriptorFigures | null;
}

/** Carries out what the HTTP routes ask of the node. Each read or write gets a connection of its own. */
export class HttpRequests
  implements Omit<HttpNode, 'caller' | 'require' | 'audit' | 'init' | 'client' | 'takeSnapshot'>
{
  /** Makes the reads and writes of the node itself. */
  readonly ownClient: KvClient = this.#clientFor({ caller: 'node', protocol: 'http' });
  readonly limits: NodeLimits;
  readonly drills: Drills;
  readonly bodies: HttpBodies;
  readonly #owner: HttpOwner;
  readonly #backups: NewestDate;
  readonly #transfers = new Set<Deferred<TransferOutcome>>();
  /** Set once the node is stopping. The HTTP port stays open a moment longer, and new requests must be refused. */
  #stoppedBy: QuorateError | null = null;

  constructor(owner: HttpOwner, limits: NodeLimits, bodies: HttpBodies) {
    this.bodies = bodies;
    this.#owner = owner;
    this.limits = limits;
    this.#backups = new NewestDate(BACKUPS_PREFIX, () => owner.core()?.machine);
    this.drills = new Drills({
      faults: owner.faults,
      status: () => owner.status(),
      core: () => owner.core(),
      client: this.ownClient,
    });
  }

  /** Returns the interface through which an HTTP route acts on the node on behalf of `caller`. */
  askedBy(caller: Caller, address?: string): HttpNode {
    return {
      caller,
      limits: this.limits,
      drills: this.drills,
      bodies: this.bodies,
      require: (need, operation) => this.#require({ caller, address }, need, operation),
      audit: (action) => this.#owner.audit?.record({ audit: 'admin', caller, address, ...action }),
      status: () => this.status(),
      recentPast: (sinceMs) => this.recentPast(sinceMs),
      metrics: () => this.metrics(),
      client: (response) => this.#clientFor({ caller, address, protocol: 'http' }, response),
      init: (options) => this.#owner.init(options),
      transfer: (to) => this.transfer(to),
      catchUp: (timeoutMs) => this.catchUp(timeoutMs),
      changeMembers: (wish, timeoutMs) => this.changeMembers(wish, timeoutMs),
      takeSnapshot: (timeoutMs) => this.takeSnapshot(timeoutMs, caller),
      backedUp: () => this.backedUp(),
    };
  }

  #require(sender: { caller: Caller; address: string | undefined }, need: Need, operation: string): void {
    const denial = this.#owner.rules?.rules.rightsOf(sender.caller)?.refusalOf([need]) ?? null;
    if (denial === null) return;
    const { code, message, details } = denial;
    this.#owner.audit?.record({ audit: 'refused', ...sender, operation, outcome: 'not-applied', code });
    throw new QuorateError(code, message, { details });
  }

  status(): NodeStatus {
    return this.#owner.status();
  }

  recentPast(sinceMs: number): RecentPast {
    return this.#owner.past.since(sinceMs);
  }

  metrics(): string {
    const meters = this.#owner.core()?.meters ?? new Meters();
    return expose(
      nodeFamilies({
        status: this.status(),
        meters,
        process: processFigures(),
        descriptors: this.#owner.descriptors?.() ?? null,
        lastDrillAt: this.drills.lastAt,
        lastBackupAt: this.lastBackupAt,
        problems: this.#owner.past.problems,
        auditDropped: this.#owner.audit?.dropped ?? 0,
      }),
    );
  }

  #clientFor(info: ClientInfo, response?: EventEmitter): KvClient {
    const call = async <T>(request: (client: KvClient) => Promise<T>): Promise<T> => {
      this.#servingCore();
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
    const core = this.#servingCore();
    const outcome = new Deferred<TransferOutcome>();
    this.#transfers.add(outcome);
    core.post({ type: 'transfer', to, answer: (told) => outcome.resolve(told) });
    try {
      return await outcome.promise;
    } finally {
      this.#transfers.delete(outcome);
    }
  }

  #servingCore(): Pick<RunningCore, 'post'> {
    if (this.#stoppedBy !== null) throw this.#stoppedBy;
    const { phase, waitingFor } = this.#owner.condition();
    if (phase === 'recovering' || phase === 'forked') throw new QuorateError('RECOVERING', waitingFor);
    if (phase === 'stalled') throw new QuorateError('NO_QUORUM', waitingFor);
    if (phase === 'starting')
      throw new QuorateError('NO_QUORUM', `the node does not serve yet: ${waitingFor}`);
    return this.#core();
  }

  async takeSnapshot(timeoutMs: number, caller: Caller): Promise<HeldSnapshot> {
    const { id, shortOfSpace } = this.status();
    if (shortOfSpace.includes(id)) {
      throw new QuorateError(
        'NO_SPACE',
        `${id} is short of disk space and cannot make a snapshot; use another node`,
      );
    }
    await this.catchUp(timeoutMs);
    return await this.#core().takeSnapshot(caller);
  }

  async catchUp(timeoutMs: number): Promise<void> {
    await this.ownClient.read({ ...BARRIER, timeoutMs });
  }

  async backedUp(): Promise<void> {
    const { wallClock } = this.status();
    if (wallClock === null) return;
    try {
      await this.ownClient.write({ operation: recordBackup(wallClock.nowMs), timeoutMs: RECORD_TIMEOUT_MS });
    } catch (error) {
      this.#owner.past.log.warn({ err: error }, 'a backup was fetched, but its time could not be stored');
    }
  }

  /** When a client last fetched a backup from any node, in milliseconds since 1970; 0 if none has. */
  get lastBackupAt(): number {
    return this.#backups.date;
  }

  async changeMembers(wish: MemberWish, timeoutMs: number): Promise<boolean> {
    // A leader that was replaced without noticing would otherwise answer "nothing to change" from an old membership.
    await this.catchUp(timeoutMs);
    return await this.#owner.changeMembers(wish, timeoutMs);
  }

  #core(): Pick<HttpCore, 'post' | 'takeSnapshot'> {
    const core = this.#owner.core();
    if (core !== null) return core;
    throw new QuorateError(
      'UNAVAILABLE',
      'the node is installing a snapshot; try again, or use another node',
    );
  }

  /** Rejects the open leadership transfers, because the consensus core has stopped. */
  interrupt(reason: QuorateError): void {
    if (reason.code === 'SHUTTING_DOWN') this.#stoppedBy = reason;
    for (const outcome of this.#transfers) outcome.reject(reason);
  }
}

const RECORD_TIMEOUT_MS = 10_000;

/**
 * An empty linearizable read. Once it is answered, the node has applied every write that was acknowledged before the
 * read was sent.
 */
const BARRIER = { level: 'linearizable', minRevision: 0, query: { type: 'get', keys: [] } } as const;
