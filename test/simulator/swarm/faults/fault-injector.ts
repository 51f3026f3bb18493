/**
 * The fault injector. Starts and ends the scheduled faults of a run, and counts the faults that took effect.
 */
import type { LogIndex } from '../../../../src/raft/contract/types.ts';
import { HEALTHY_DISK } from '../../disk/index.ts';
import type { LinkQuality, NetworkConditions } from '../../network/network-conditions.ts';
import type { CrashKind, SimulatedNode } from '../../node/simulated-node.ts';
import * as effects from '../plan/fault-effects.ts';
import { duplicateRate, responseLossPercent } from '../plan/fault-effects.ts';
import type { FaultKind, FaultSpec, FaultTarget, ScheduledFault, StallCycle } from '../plan/faults.ts';
import type { HostNames } from '../plan/link-faults.ts';
import { blockedLinks, delayedLinks, hostsInZone } from '../plan/link-faults.ts';
import type { ActiveFault } from './active-fault.ts';
import { DirectoryFaults } from './directory-faults.ts';
import type { FaultTargets } from './fault-targets.ts';
import {
  afterDiskSteps,
  crashInTruncation,
  interruptSnapshotTransfers,
  keepRequestingPlacement,
  onCorruptionTrigger,
  replacePeersOf,
  retryMemberChange,
} from './triggered-faults.ts';

/**
 * The longest time from the start of a graceful stop until the node runs again. It covers 3 s for the clients
 * to disconnect and 0.5 s until the restart.
 */
const MAX_STOP_MS = 4_000;
const POLL_MS = 50;

export class SimulatedFaultInjector {
  readonly #targets: FaultTargets;
  readonly #directories: DirectoryFaults;
  readonly #active = new Set<ActiveFault>();
  readonly #counts = new Map<FaultKind, number>();
  /**
   * Faults that have ended may still have effects until this time, for example a slow sync that is still
   * running.
   */
  #slowUntilMs = 0;

  constructor(targets: FaultTargets) {
    this.#targets = targets;
    this.#directories = new DirectoryFaults(targets);
  }

  /** How often each kind of fault had an effect. */
  get counts(): ReadonlyMap<FaultKind, number> {
    return this.#counts;
  }

  /** Whether a fault affects this node, or the network as a whole. Blocked connections are not included. */
  isImpaired(node: SimulatedNode): boolean {
    if (this.#targets.kernel.now() < this.#slowUntilMs) return true;
    const { nodes } = this.#targets;
    return [...this.#active].some(
      (each) => effects.affectsNode(each, node, nodes) || effects.impairsAllNodes(each.fault.spec),
    );
  }

  /**
   * Returns the longest time that a disk write of the node can take. Infinity if it hangs or has another kind
   * of fault.
   */
  maxWriteMs(node: SimulatedNode): number {
    if (this.#targets.kernel.now() < this.#slowUntilMs) return Infinity;
    const { nodes } = this.#targets;
    const own = [...this.#active].filter(
      (each) => effects.affectsNode(each, node, nodes) || effects.impairsAllNodes(each.fault.spec),
    );
    return effects.maxWriteMs(own.map(({ fault }) => fault.spec));
  }

  begin(fault: ScheduledFault): void {
    const { kernel, note } = this.#targets;
    const node = 'target' in fault.spec ? this.#findTarget(fault.spec.target) : null;
    if ('target' in fault.spec && node === null) return;
    note(
      () =>
        `fault: ${JSON.stringify(fault.spec)} for ${fault.forMs} ms${node === null ? '' : `, on ${node.id}`}`,
    );
    const active: ActiveFault = { fault, node, sinceMs: kernel.now(), down: true, cleanups: [] };
    if (!(node === null ? this.#injectUntargetedFault(active) : this.#injectOnNode(node, active))) return;
    this.#counts.set(fault.spec.kind, (this.#counts.get(fault.spec.kind) ?? 0) + 1);
    this.#active.add(active);
    if (fault.spec.kind === 'flap') this.#toggleLinksPeriodically(active, fault.spec.everyMs);
    if (fault.spec.kind === 'stuck disk' && fault.spec.cycle !== undefined) {
      this.#stallPeriodically(active, fault.spec.cycle);
    }
    if (fault.spec.kind === 'stale leader') this.#setLinksLater(active, 'down', fault.spec.slowMs);
    // The machine of a killed process is reachable, and refuses connections at once.
    if (fault.spec.kind === 'recover' && fault.spec.others === 'kill') {
      this.#setLinksLater(active, 'up', fault.spec.crashAfterMs);
    }
    if (fault.spec.kind === 'crash in truncation') this.#armCrashOnTruncation(active, fault.spec);
    if (node !== null && fault.spec.kind === 'resets') {
      this.#resetSocketsPeriodically(active, node.id, fault.spec.everyMs);
    }
    this.#applyActiveFaults();
    if (!effects.waitsForEvent(fault.spec)) kernel.schedule(fault.forMs, () => this.#endFault(active));
  }

  /**
   * Ends all faults, resumes paused nodes and starts stopped ones. Returns for how many more milliseconds the
   * effects of the faults may last.
   */
  healAll(): number {
    for (const active of this.#active) this.#endFault(active);
    this.#targets.network.conditions.clearLinkStalls();
    for (const node of this.#targets.nodes) {
      node.resume();
      this.#targets.restart(node);
    }
    this.#directories.saveDirectoryCopies();
    const isStopping = this.#targets.nodes.some((node) => node.isStopping);
    return Math.max(isStopping ? MAX_STOP_MS : 0, this.#slowUntilMs - this.#targets.kernel.now());
  }

  /**
   * Applies a fault to its target node. Returns false if that is not possible, for example because the node
   * is down.
   */
  #injectOnNode(node: SimulatedNode, active: ActiveFault): boolean {
    const { spec, forMs } = active.fault;
    switch (spec.kind) {
      case 'crash':
        return this.#crash(node, spec.crashKind);
      case 'other version':
        if (node.levels.max === spec.maxLevel) return false;
        node.levels = { ...node.levels, max: spec.maxLevel };
        return this.#crash(node, 'kill');
      case 'left behind': {
        this.#waitUntilBehind(active, lastIndexOf(node), () => this.#endFault(active));
        return this.#crash(node, spec.crashKind);
      }
      case 'broken transfer':
        // A fault on a node that is down never becomes active, so its disk handlers would never be removed.
        // Return before registering them.
        if (!node.isRunning) return false;
        active.cleanups.push(...interruptSnapshotTransfers(spec, this.#targets));
        this.#waitUntilBehind(active, lastIndexOf(node), () => this.#targets.restart(node));
        return this.#crash(node, 'kill');
      case 'crash at step':
        active.cleanups.push(afterDiskSteps(node, spec.steps, () => node.crash(spec.crashKind)));
        return true;
      case 'lying disk': {
        const corruption = { kind: 'lost end', beyond: spec.beyond } as const;
        active.cleanups.push(
          afterDiskSteps(
            node,
            spec.steps,
            () => void this.#directories.corruption(node, corruption, 'power cut'),
          ),
        );
        return true;
      }
      case 'stop':
        node.stop();
        return node.isRunning;
      case 'sleep':
        node.pause(forMs);
        return node.isRunning;
      case 'clock':
      case 'stale leader':
        node.setClockRate(spec.rate);
        return node.isRunning;
      case 'clock jump':
        node.jumpClock(spec.aheadMs);
        return node.isRunning;
      case 'clog':
        this.#stallPeerLinks(node, forMs);
        return true;
      case 'corruption':
        if (spec.moment === 'at once') return this.#directories.corruption(node, spec.corruption);
        active.cleanups.push(
          onCorruptionTrigger(node, spec.moment, () => {
            this.#directories.corruption(node, spec.corruption);
            this.#targets.kernel.schedule(forMs, () => this.#targets.restart(node));
          }),
        );
        return true;
      case 'slow shutdown':
        this.#scheduleWhileActive(active, spec.lateMs, () => node.stop());
        return true;
      case 'copied directory':
        return this.#directories.replaceWithCopy(node, spec.of);
      case 'rolling replacement':
        return this.#directories.replaceOneByOne(node, active);
      case 'replaced peers': {
        const stop = replacePeersOf(node, this.#targets, () => this.#endFault(active));
        if (stop !== null) active.cleanups.push(stop);
        return stop !== null;
      }
      case 'second init':
        return this.#targets.inits.sendInit(node);
      case 'growth':
        if (this.#targets.members().includes(node)) return false;
        active.cleanups.push(retryMemberChange(node, this.#targets, 'add'));
        return true;
      case 'low disk':
        return node.freeBytes !== null;
      case 'other members':
        active.cleanups.push(retryMemberChange(node, this.#targets));
        return true;
      case 'crash in truncation':
      case 'resets':
      case 'isolate':
      case 'flap':
      case 'slow disk':
      case 'stuck disk':
      case 'failing disk':
      case 'partition':
      case 'bridge':
      case 'ring':
      case 'one-way':
      case 'slow links':
      case 'late copies':
      case 'lost responses':
      case 'stalled clients':
      case 'flood':
      case 'lossy network':
      case 'emptied directories':
      case 'older copies':
      case 'restored backup':
      case 'zone down':
      case 'zone cut':
      case 'other placement':
      case 'recover':
      case 'other rules':
      case 'import':
      case 'queue':
      case 'outages':
      case 'locks':
      case 'wrong clock':
      case 'range transactions':
      case 'fleet':
      case 'expensive requests':
      case 'faulty minority':
      case 'paused clients':
      case 'stale reads':
      case 'write order':
      case 'impaired nodes':
        return true;
    }
  }

  /** Applies a fault that has no single target. Returns false if it has no effect. */
  #injectUntargetedFault(active: ActiveFault): boolean {
    const { spec } = active.fault;
    if (spec.kind === 'emptied directories') return this.#directories.wipeDirectories(spec, active);
    if (spec.kind === 'restored backup') return this.#directories.backUpAndScheduleRestore(spec, active);
    if (spec.kind === 'zone down') return this.#crashZone(spec, active);
    if (spec.kind === 'other placement') active.cleanups.push(keepRequestingPlacement(spec, this.#targets));
    if (spec.kind === 'wrong clock') {
      const node = this.#targets.nodes[spec.node];
      node?.setTimeOfDayError(spec.errorMs);
      active.cleanups.push(() => node?.setTimeOfDayError(0));
    }
    if (spec.kind === 'recover') this.#targets.recover(spec, active);
    if (spec.kind !== 'older copies') return true;
    active.down = false;
    return this.#directories.scheduleRollback(spec, active, () => {
      active.down = spec.isApart;
      this.#applyActiveFaults();
    });
  }

  #crash(node: SimulatedNode, crashKind: CrashKind): boolean {
    if (!node.isRunning) return false;
    node.crash(crashKind);
    return true;
  }

  #crashZone({ zone, crashKind }: Extract<FaultSpec, { kind: 'zone down' }>, active: ActiveFault): boolean {
    const { nodes, hosts, restart } = this.#targets;
    const crashed = nodes.filter(
      (node) => hostsInZone(zone, hosts).includes(node.id) && this.#crash(node, crashKind),
    );
    for (const node of crashed) active.cleanups.push(() => restart(node));
    return crashed.length > 0;
  }

  #waitUntilBehind(active: ActiveFault, last: LogIndex, then: () => void): void {
    this.#scheduleWhileActive(active, POLL_MS, () => {
      const isBehind = this.#targets.nodes.some(
        (node) => (node.running?.runtime?.raft.status().base.index ?? 0) > last,
      );
      if (isBehind) then();
      else this.#waitUntilBehind(active, last, then);
    });
  }

  #armCrashOnTruncation(
    active: ActiveFault,
    spec: Extract<FaultSpec, { kind: 'crash in truncation' }>,
  ): void {
    const { kernel, nodes, restart } = this.#targets;
    for (const node of nodes) {
      const died = (): void => void kernel.schedule(spec.downMs, () => restart(node));
      active.cleanups.push(crashInTruncation(node, spec, died));
    }
    this.#setLinksLater(active, 'up', active.fault.forMs);
  }

  #resetSocketsPeriodically(active: ActiveFault, host: string, everyMs: number): void {
    this.#scheduleWhileActive(active, everyMs, () => {
      this.#targets.network.resetRandomConnection(host);
      this.#resetSocketsPeriodically(active, host, everyMs);
    });
  }

  #stallPeerLinks(node: SimulatedNode, forMs: number): void {
    const { kernel, network, hosts } = this.#targets;
    for (const other of hosts.nodes) {
      network.conditions.stallLinkUntil(node.id, other, kernel.now() + forMs);
      network.conditions.stallLinkUntil(other, node.id, kernel.now() + forMs);
    }
  }

  #toggleLinksPeriodically(active: ActiveFault, everyMs: number): void {
    this.#scheduleWhileActive(active, everyMs, () => {
      active.down = !active.down;
      this.#applyActiveFaults();
      this.#toggleLinksPeriodically(active, everyMs);
    });
  }

  #stallPeriodically(active: ActiveFault, cycle: StallCycle): void {
    this.#scheduleWhileActive(active, active.down ? cycle.stuckMs : cycle.everyMs - cycle.stuckMs, () => {
      active.down = !active.down;
      this.#applyActiveFaults();
      this.#stallPeriodically(active, cycle);
    });
  }

  #setLinksLater(active: ActiveFault, state: 'up' | 'down', afterMs: number): void {
    active.down = state === 'up';
    this.#scheduleWhileActive(active, afterMs, () => {
      active.down = state === 'down';
      this.#applyActiveFaults();
    });
  }

  /** Runs the task after `afterMs`, unless the fault has ended by then. */
  #scheduleWhileActive(active: ActiveFault, afterMs: number, task: () => void): void {
    this.#targets.kernel.schedule(afterMs, () => {
      if (this.#active.has(active)) task();
    });
  }

  #endFault(active: ActiveFault): void {
    if (!this.#active.delete(active)) return;
    const { spec } = active.fault;
    const { node } = active;
    this.#slowUntilMs = Math.max(
      this.#slowUntilMs,
      this.#targets.kernel.now() + effects.lingeringEffectMs(spec),
    );
    if (node !== null && 'rate' in spec) node.setClockRate(1);
    for (const unwatch of active.cleanups) unwatch();
    if (node !== null && !node.isRunning && !('leavesNodeDown' in spec)) this.#targets.restart(node);
    this.#applyActiveFaults();
  }

  /** Recomputes the network, disk and client-load settings from all faults that are currently active. */
  #applyActiveFaults(): void {
    const { network, nodes, linkQuality, hosts, flood } = this.#targets;
    const active = [...this.#active];
    applyNetworkFaults(network.conditions, active, hosts, linkQuality);
    flood(effects.floodIntervalMs(active.map(({ fault }) => fault.spec)));
    for (const node of nodes) {
      const own = active
        .filter((each) => effects.affectsNode(each, node, nodes))
        .filter(({ fault, down }) => down || fault.spec.kind !== 'stuck disk')
        .map((each) => each.fault.spec);
      node.disk.setFaults(Object.assign({ ...HEALTHY_DISK }, ...own.map(effects.diskFaultsOf)));
      node.setFreeSpace(effects.freeSpaceRatio(own));
    }
    this.#targets.onFaultsChanged();
  }

  #findTarget(target: FaultTarget): SimulatedNode | null {
    const { nodes } = this.#targets;
    if (typeof target === 'number') return nodes[target] ?? null;
    const leaders = nodes.filter((node) => node.isLeader).toSorted((a, b) => b.term - a.term);
    if (target === 'leader') return leaders[0] ?? null;
    return nodes.find((node) => node.isRunning && !node.isLeader) ?? null;
  }
}

function lastIndexOf(node: SimulatedNode): LogIndex {
  return node.running?.runtime?.raft.status().last.index ?? 0;
}

/**
 * Applies all active faults to the network conditions. `linkQuality` gives the normal delays and loss rates,
 * which apply unless a fault overrides them.
 */
function applyNetworkFaults(
  conditions: NetworkConditions,
  active: readonly ActiveFault[],
  hosts: HostNames,
  linkQuality: LinkQuality,
): void {
  conditions.setBlocked(
    active.flatMap(({ down, fault: { spec }, node }) =>
      down ? blockedLinks(spec, node?.id ?? '', hosts) : [],
    ),
  );
  conditions.setDelayed(
    active.flatMap(({ fault: { spec }, node, sinceMs }) =>
      delayedLinks(spec, node?.id ?? '', sinceMs, hosts),
    ),
  );
  const specs = active.map(({ fault }) => fault.spec);
  const qualities = specs.flatMap((spec) => (spec.kind === 'lossy network' ? [spec.linkQuality] : []));
  conditions.linkQuality = qualities.at(-1) ?? linkQuality;
  conditions.responsesLostPercent = responseLossPercent(specs);
  conditions.lateCopies = duplicateRate(specs);
}
