/** Logs what happens to a node, and stores it for the console. */

import type { EventsResponse } from '../../admin/activity.ts';
import { TIME_PAUSE_INCIDENT_MS } from '../../admin/incidents.ts';
import type { Millis } from '../../base/clock.ts';
import type { Term } from '../../raft/contract/types.ts';
import { MAX_TIMEOUT_MULTIPLIER } from '../../raft/state/heartbeat-gaps.ts';
import type { LinkWarning } from '../../transport/index.ts';
import { nodeNameOf } from '../../wire/names/member-id.ts';
import type { ActiveRuntime } from '../contract/active-runtime.ts';
import type { LeaderView } from '../contract/leader-view.ts';
import type { Logger } from '../host/logger.ts';
import type { HostClock } from '../host/node-host.ts';
import { BUCKETS_MS } from '../metrics/histogram.ts';
import { IncidentLog } from '../metrics/incident-log.ts';
import { LeaderChangeLog } from './leader-change-log.ts';
import { LinkWarningLog } from './link-warning-log.ts';
import { NodeEvents } from './node-events.ts';
import { RequestLoad } from './request-load.ts';

export class RecentEvents {
  /** The node's logger, which also stores events. */
  readonly log: Logger;
  readonly links = new LinkWarningLog();
  readonly leaders = new LeaderChangeLog();
  readonly incidents = new IncidentLog();
  readonly #events = new NodeEvents();
  readonly #load = new RequestLoad();
  readonly #clock: HostClock;
  readonly #startedAt: Millis;
  #sampled = { overloads: 0, corruptions: 0 };
  /** The value of `NodeMetrics.clusterTimePausedMs` up to which incidents have been recorded. */
  #recordedPauseMs = 0;
  #ledTerm: Term | null = null;

  constructor(log: Logger, clock: HostClock) {
    this.#clock = clock;
    this.#startedAt = clock.now();
    this.log = this.#events.wrapLogger(log, () => this.#uptimeMs);
  }

  /** The number of warnings and errors with an error code since the node was started, by code. */
  get problems(): ReadonlyMap<string, number> {
    return this.#events.problems;
  }

  get #uptimeMs(): Millis {
    return this.#clock.now() - this.#startedAt;
  }

  logReady({ leader, term }: LeaderView): void {
    this.log.info({ event: 'ready', leader: leader === null ? null : nodeNameOf(leader), term }, 'ready');
  }

  linkWarning(warning: LinkWarning): void {
    this.links.record(warning, this.log, this.#clock.now());
  }

  onLeadershipChanged(view: LeaderView): void {
    const now = this.#clock.now();
    this.leaders.logLeaderChange(view, this.log, now);
    if (view.leader === null || view.term === this.#ledTerm) return;
    if (this.#ledTerm !== null) this.incidents.record('leader-change', now);
    this.#ledTerm = view.term;
  }

  /** Measures the load, and examines the runtime for incidents. */
  sample(runtime: ActiveRuntime): void {
    const now = this.#clock.now();
    this.#load.sampleIfDue(runtime.meters, now - this.#startedAt);
    this.leaders.warnIfNoFirstLeader(this.log, now);
    this.#sampleIncidents(runtime, now);
    this.#sampleExpiryDelays(runtime, now);
  }

  #sampleExpiryDelays({ machine, meters }: ActiveRuntime, now: Millis): void {
    const { overdueLease, clusterTimePausedMs } = meters;
    if (overdueLease?.isInGrace === true) {
      this.incidents.recordSecond('lease-grace', now, { lastedMs: overdueLease.overdueMs });
    }
    // The difference is negative after a new runtime has restarted the counter.
    const lastedMs = clusterTimePausedMs - this.#recordedPauseMs;
    if (lastedMs >= 0 && lastedMs < TIME_PAUSE_INCIDENT_MS) return;
    this.#recordedPauseMs = clusterTimePausedMs;
    if (lastedMs > 0 && machine.leaseCount + machine.expiringKeyCount > 0) {
      this.incidents.record('cluster-time-pause', now, { lastedMs });
    }
  }

  #sampleIncidents({ loop, meters, raft }: ActiveRuntime, now: Millis): void {
    const { incidents } = this;
    const overloads = meters.rejections.get('OVERLOADED') ?? 0;
    const corruptions = this.problems.get('CORRUPT') ?? 0;
    if (overloads > this.#sampled.overloads) incidents.recordSecond('overload', now);
    if (corruptions > this.#sampled.corruptions) incidents.record('repair', now);
    this.#sampled = { overloads, corruptions };
    incidents.recordSecond('slow-commit', now, { lastedMs: raft.commitWaitMs(now) ?? 0 });
    const leader = loop.view.reachableLeader;
    if (leader !== null && raft.timeoutMultiplier(now) === MAX_TIMEOUT_MULTIPLIER) {
      incidents.recordSecond('late-heartbeats', now, { peer: nodeNameOf(leader) });
    }
  }

  since(sinceMs: Millis): EventsResponse {
    const uptimeMs = this.#uptimeMs;
    return {
      uptimeMs,
      events: this.#events.between(sinceMs, uptimeMs),
      load: this.#load.between(sinceMs, uptimeMs),
      bucketsMs: BUCKETS_MS,
    };
  }
}
