/**
 * The part of the availability audit that applies to nodes with faults. It probes the nodes of a bounded
 * majority (invariants/service/impaired-availability.ts), watches two leases
 * (invariants/service/impaired-leases.ts), and counts how often the preconditions were met.
 */

import type { RandomSource } from '../../../../src/base/seeded-random.ts';
import type { Entry } from '../../../../src/raft/contract/entry.ts';
import { HEALTHY_DISK } from '../../disk/index.ts';
import type { BoundedMajority, ElectionState } from '../../invariants/service/impaired-availability.ts';
import { ANY_NODE, ImpairedAvailability } from '../../invariants/service/impaired-availability.ts';
import {
  checkAbandonedLease,
  checkRegisteredKey,
  DiskHangs,
  RENEWED_TTL_MS,
} from '../../invariants/service/impaired-leases.ts';
import { peakGraceDelayMs } from '../../node/observed-clients.ts';
import type { SimulatedNode } from '../../node/simulated-node.ts';
import { LeaseProber, REGISTERED_KEY } from '../../workload/lease-prober.ts';
import { Prober } from '../../workload/prober.ts';
import type { HistorySink } from '../../workload/recording/call-recorder.ts';
import type { ClientContext } from '../../workload/recording/simulated-client.ts';
import { ClientHost, simulatedDriver } from '../../workload/recording/simulated-client.ts';
import { getQuery } from '../../workload/requests/keys.ts';

/**
 * What the audit counts. A slow majority is a bounded majority in which at least one disk is slow or stalls.
 */
export const IMPAIRMENT_EVENTS = [
  'seconds with a slow majority',
  'slow majorities that outlasted their bound',
  'slow majorities that outlasted their bound, with a node missing',
  'probes served by a slow majority',
  'abandoned leases expired by a slow majority',
  'seconds of renewing a lease on impaired nodes',
  'hangs longer than the TTL of a renewed lease',
] as const;

export type ImpairmentEvent = (typeof IMPAIRMENT_EVENTS)[number];

export interface ImpairmentAuditDeps extends ClientContext {
  readonly random: RandomSource;
  readonly nodes: readonly SimulatedNode[];
  /** The client address of each node as `host:port`, in the order of `nodes`. */
  readonly endpoints: readonly string[];
  /**
   * Returns the longest time that a disk write of the node can take. Infinity if it hangs or has another kind
   * of fault.
   */
  maxWriteMs(this: void, node: SimulatedNode): number;
  /** Returns all committed entries. */
  log(): readonly Entry[];
}

interface Period {
  readonly nodes: readonly SimulatedNode[];
  /** The processes of `nodes`, so that a restart begins a new period. */
  readonly processes: readonly SimulatedNode['running'][];
  readonly majority: BoundedMajority;
  readonly invariant: ImpairedAvailability;
  /** The term of the current leader, and when it was first seen in this period; null without a leader. */
  leader: { readonly term: number; readonly sinceMs: number } | null;
}

const LEASE_HOST = 'p-leases';
const PAGE = { maxPageRecords: 1, maxPageBytes: 1_024 };

export class ImpairmentAudit {
  readonly #cluster: ImpairmentAuditDeps;
  readonly #maxElectionTimeoutMs: number;
  readonly #probers: ReadonlyMap<string, Prober>;
  readonly #leases: LeaseProber;
  readonly #hangs: DiskHangs;
  readonly #counts = new Map<ImpairmentEvent, number>();
  #period: Period | null = null;
  /** The highest log index that the audit has seen applied. */
  #applied = 0;
  /** The revision that first created the registered key; null until then. */
  #registeredRevision: number | null = null;
  #checkedAtMs = 0;
  #isStopped = false;

  constructor(cluster: ImpairmentAuditDeps, recording: HistorySink, maxElectionTimeoutMs: number) {
    const { kernel, random, nodes, endpoints } = cluster;
    this.#cluster = cluster;
    this.#maxElectionTimeoutMs = maxElectionTimeoutMs;
    this.#hangs = new DiskHangs(nodes.length, maxElectionTimeoutMs);
    const targets = [
      ...nodes.map(({ id }, position) => ({ id, endpoints: endpoints.slice(position, position + 1) })),
      { id: ANY_NODE, endpoints },
    ];
    this.#probers = new Map(
      targets.map((target) => {
        // These probes may wait for a minute, so they must not occupy the probers of healthy nodes.
        const node = { ...target, id: `${target.id}-impaired` };
        return [target.id, new Prober({ node, world: cluster, random, recording })];
      }),
    );
    const reach = { seeds: endpoints, discover: true, sessions: true, sessionTtlMs: 60_000 };
    const driver = simulatedDriver(
      new ClientHost(LEASE_HOST, kernel),
      cluster,
      random.stream('lease prober'),
      reach,
    );
    this.#leases = new LeaseProber(LEASE_HOST, driver, recording);
  }

  get counts(): Partial<Record<ImpairmentEvent, number>> {
    return Object.fromEntries([...this.#counts].map(([event, count]) => [event, Math.round(count)]));
  }

  start(): void {
    this.#leases.start();
  }

  stop(): void {
    this.#endPeriod();
    this.#isStopped = true;
    this.#leases.stop();
    this.#leases.recordPuts(this.#cluster.log());
  }

  /**
   * Sets the nodes of the bounded majority; an empty list means that there is none. Call it whenever a fault
   * changes.
   */
  setMajority(nodes: readonly SimulatedNode[]): void {
    const nowMs = this.#cluster.kernel.now();
    this.#trackHang(nowMs);
    const majority = new Map(nodes.map((node) => [node.id, this.#cluster.maxWriteMs(node)]));
    const processes = nodes.map(({ running }) => running);
    const old = this.#period;
    const isSame =
      old?.nodes.length === nodes.length &&
      nodes.every(
        ({ id, running }, i) => running === old.processes[i] && majority.get(id) === old.majority.get(id),
      );
    if (isSame || this.#isStopped) return;
    this.#endPeriod();
    if (nodes.length === 0) return;
    const invariant = new ImpairedAvailability(
      majority,
      electionStateOf(nodes),
      this.#maxElectionTimeoutMs,
      nowMs,
    );
    this.#period = { nodes, processes, majority, invariant, leader: null };
  }

  /**
   * Checks both invariants and sends the probes that are due. Call it regularly.
   * @throws InvariantViolation
   */
  check(): void {
    if (this.#isStopped) return;
    const nowMs = this.#cluster.kernel.now();
    if (this.#period !== null) this.#checkService(this.#period, nowMs);
    this.#checkLeases(nowMs);
    if (
      this.#registeredRevision !== null &&
      this.#cluster.nodes.some((node) => isSlow(this.#cluster.maxWriteMs(node)))
    ) {
      this.#count('seconds of renewing a lease on impaired nodes', (nowMs - this.#checkedAtMs) / 1_000);
    }
    this.#checkedAtMs = nowMs;
  }

  #trackHang(nowMs: number): void {
    const stuck = this.#cluster.nodes.filter(({ disk }) => disk.faults.stuck).map(({ id }) => id);
    const lastedMs = this.#hangs.setStuck(stuck, nowMs);
    if (lastedMs > RENEWED_TTL_MS && this.#registeredRevision !== null) {
      this.#count('hangs longer than the TTL of a renewed lease');
    }
  }

  #checkService(period: Period, nowMs: number): void {
    const { invariant } = period;
    const election = electionStateOf(period.nodes);
    invariant.check(election, nowMs);
    if (!election.hasLeader) period.leader = null;
    else if (period.leader?.term !== election.term) period.leader = { term: election.term, sinceMs: nowMs };
    const due = invariant.service.nodesToProbe(nowMs);
    for (const [id, prober] of this.#probers) {
      if (due.includes(id)) prober.probe(invariant.withinMs / 2, () => this.#onServed(id));
    }
  }

  #onServed(id: string): void {
    this.#period?.invariant.service.onServed(id, this.#cluster.kernel.now());
    if (this.#hasSlowMajority) this.#count('probes served by a slow majority');
  }

  /**
   * Reads the leases from the most advanced state machine, because a client may learn of an expiry much
   * later.
   */
  #checkLeases(nowMs: number): void {
    const runtimes = this.#cluster.nodes.flatMap(({ running }) => running?.runtime ?? []);
    const applied = runtimes.map(({ raft }) => raft.status().lastApplied);
    this.#applied = Math.max(this.#applied, ...applied);
    const machine = runtimes[applied.indexOf(this.#applied)]?.machine;
    if (machine === undefined) return;
    const found = machine.query(getQuery(REGISTERED_KEY), PAGE);
    const created = found.type === 'get' ? (found.records[0]?.createRevision ?? null) : null;
    this.#registeredRevision ??= created;
    if (this.#registeredRevision !== null) checkRegisteredKey(this.#registeredRevision, created, nowMs);
    this.#hangs.check(machine.clusterTimeMs, nowMs);
    const { abandoned } = this.#leases;
    if (abandoned === null) return;
    if (machine.query({ type: 'leaseInspect', id: abandoned.id, after: null }, PAGE).lease === null) {
      this.#leases.onAbandonedExpired();
      if (this.#hasSlowMajority) this.#count('abandoned leases expired by a slow majority');
      return;
    }
    const period = this.#period;
    if (period === null || period.leader === null) return;
    checkAbandonedLease(
      abandoned,
      {
        sinceMs: period.leader.sinceMs,
        writeMs: period.invariant.writeMs,
        maxElectionTimeoutMs: this.#maxElectionTimeoutMs,
      },
      nowMs,
      peakGraceDelayMs(this.#cluster),
    );
  }

  get #hasSlowMajority(): boolean {
    return this.#period !== null && isSlow(this.#period.invariant.writeMs);
  }

  #endPeriod(): void {
    const period = this.#hasSlowMajority ? this.#period : null;
    this.#period = null;
    if (period === null) return;
    const lastedMs = this.#cluster.kernel.now() - period.invariant.sinceMs;
    this.#count('seconds with a slow majority', lastedMs / 1_000);
    if (lastedMs <= period.invariant.withinMs) return;
    this.#count('slow majorities that outlasted their bound');
    if (period.nodes.length < this.#cluster.nodes.length) {
      this.#count('slow majorities that outlasted their bound, with a node missing');
    }
  }

  #count(event: ImpairmentEvent, amount = 1): void {
    this.#counts.set(event, (this.#counts.get(event) ?? 0) + amount);
  }
}

function isSlow(writeMs: number): boolean {
  return writeMs > HEALTHY_DISK.syncMs.maxMs;
}

function electionStateOf(nodes: readonly SimulatedNode[]): ElectionState {
  const term = Math.max(...nodes.map((node) => node.term));
  return { term, hasLeader: nodes.some((node) => node.isLeader && node.term === term) };
}
