/** The fault injector. Starts and ends the scheduled faults of a run, and counts the faults that took effect. */
import type { LogIndex } from '../../../raft/contract/types.ts';
import { SOUND_DISK } from '../../disk/index.ts';
import type { Death, SimulatedNode } from '../../node/simulated-node.ts';
import type { Active } from './active-fault.ts';
import {
  atStep,
  breakTransfers,
  changeMembers,
  crashInTruncation,
  damageAtMoment,
} from './triggered-faults.ts';
import { DirectoryFaults } from './directory-faults.ts';
import type { Fault, Harm, HarmKind, Whom } from '../plan/faults.ts';
import * as effects from '../plan/harm-effects.ts';
import { setWeather } from './set-weather.ts';
import type { FaultTargets } from './fault-targets.ts';

/**
 * The longest time from the start of a graceful stop until the node runs again. It covers 3 s for the clients to
 * disconnect and 0.5 s until the restart.
 */
const STOP_MS_MAX = 4_000;
const LOOK_EVERY_MS = 50;

export class Nemesis {
  readonly #victims: FaultTargets;
  readonly #directories: DirectoryFaults;
  readonly #active = new Set<Active>();
  readonly #counts = new Map<HarmKind, number>();
  /** Faults that have ended may still have effects until this time, for example a slow sync that is still running. */
  #slowUntilMs = 0;

  constructor(victims: FaultTargets) {
    this.#victims = victims;
    this.#directories = new DirectoryFaults(victims);
  }

  /** How often each kind of fault had an effect. */
  get counts(): ReadonlyMap<HarmKind, number> {
    return this.#counts;
  }

  /** Whether a fault affects this node, or the network as a whole. Blocked connections are not included. */
  isAiling(node: SimulatedNode): boolean {
    if (this.#victims.kernel.now() < this.#slowUntilMs) return true;
    const { nodes } = this.#victims;
    return [...this.#active].some(
      (each) => effects.befalls(each, node, nodes) || effects.ailsAll(each.fault.harm),
    );
  }

  begin(fault: Fault): void {
    const { kernel, note } = this.#victims;
    const node = 'whom' in fault.harm ? this.#find(fault.harm.whom) : null;
    if ('whom' in fault.harm && node === null) return;
    note(
      () =>
        `fault: ${JSON.stringify(fault.harm)} for ${fault.forMs} ms${node === null ? '' : `, on ${node.id}`}`,
    );
    const active: Active = { fault, node, sinceMs: kernel.now(), down: true, watches: [] };
    if (!(node === null ? this.#strikeGroup(active) : this.#strike(node, active))) return;
    this.#counts.set(fault.harm.kind, (this.#counts.get(fault.harm.kind) ?? 0) + 1);
    this.#active.add(active);
    if (fault.harm.kind === 'flap') this.#flap(active, fault.harm.everyMs);
    if (fault.harm.kind === 'stale leader') this.#setLinksLater(active, 'down', fault.harm.slowMs);
    if (fault.harm.kind === 'crash in truncation') this.#waitForTruncation(active, fault.harm);
    if (node !== null && fault.harm.kind === 'resets')
      this.#resetNowAndThen(active, node.id, fault.harm.everyMs);
    this.#apply();
    if (!effects.waits(fault.harm)) kernel.schedule(fault.forMs, () => this.#end(active));
  }

  /**
   * Ends all faults, resumes paused nodes and starts stopped ones. Returns for how many more milliseconds the effects
   * of the faults may last.
   */
  calm(): number {
    for (const active of this.#active) this.#end(active);
    this.#victims.network.weather.unclog();
    for (const node of this.#victims.nodes) {
      node.awaken();
      this.#victims.revive(node);
    }
    this.#directories.takeCopies();
    const isStopping = this.#victims.nodes.some((node) => node.isStopping);
    return Math.max(isStopping ? STOP_MS_MAX : 0, this.#slowUntilMs - this.#victims.kernel.now());
  }

  /**
   * Applies a fault to its target node. Returns false if that is not possible, for example because the node is down.
   */
  #strike(node: SimulatedNode, active: Active): boolean {
    const { harm, forMs } = active.fault;
    switch (harm.kind) {
      case 'crash':
        return this.#crash(node, harm.death);
      case 'other version':
        node.levels = { ...node.levels, max: harm.levelMax };
        return this.#crash(node, 'kill');
      case 'left behind': {
        this.#waitUntilBehind(active, lastIndexOf(node), () => this.#end(active));
        return this.#crash(node, harm.death);
      }
      case 'broken transfer':
        // A fault on a node that is down never becomes active, so its disk handlers would never be removed. Return
        // before registering them.
        if (!node.isRunning) return false;
        active.watches.push(...breakTransfers(harm, this.#victims));
        this.#waitUntilBehind(active, lastIndexOf(node), () => this.#victims.revive(node));
        return this.#crash(node, 'kill');
      case 'crash at step':
        active.watches.push(atStep(node, harm.steps, () => node.crash(harm.death)));
        return true;
      case 'lying disk': {
        const damage = { kind: 'lost end', beyond: harm.beyond } as const;
        active.watches.push(
          atStep(node, harm.steps, () => void this.#directories.damage(node, damage, 'power cut')),
        );
        return true;
      }
      case 'stop':
        node.stop();
        return node.isRunning;
      case 'sleep':
        node.sleep(forMs);
        return node.isRunning;
      case 'clock':
      case 'stale leader':
        node.setClockRate(harm.rate);
        return node.isRunning;
      case 'clock jump':
        node.jumpClock(harm.aheadMs);
        return node.isRunning;
      case 'clog':
        this.#clog(node, forMs);
        return true;
      case 'damage':
        if (harm.moment === 'at once') return this.#directories.damage(node, harm.damage);
        active.watches.push(
          damageAtMoment(node, harm.moment, () => {
            this.#directories.damage(node, harm.damage);
            this.#victims.kernel.schedule(forMs, () => this.#victims.revive(node));
          }),
        );
        return true;
      case 'late farewell':
        this.#after(active, harm.lateMs, () => node.stop());
        return true;
      case 'copied directory':
        return this.#directories.copy(node, harm.of);
      case 'rolling replacement':
        return this.#directories.roll(node, active);
      case 'second init':
        return this.#victims.inits.ask(node);
      case 'growth':
        if (this.#victims.members().includes(node)) return false;
        active.watches.push(changeMembers(node, this.#victims, 'add'));
        return true;
      case 'short disk':
        return node.freeBytes !== null;
      case 'other members':
        active.watches.push(changeMembers(node, this.#victims));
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
      case 'lost answers':
      case 'deaf clients':
      case 'flood':
      case 'climate':
      case 'emptied directories':
      case 'older copies':
      case 'restored backup':
        return true;
    }
  }

  /** Applies a fault that has no single target. Returns false if it has no effect. */
  #strikeGroup(active: Active): boolean {
    const { harm } = active.fault;
    if (harm.kind === 'emptied directories') return this.#directories.empty(harm, active);
    if (harm.kind === 'restored backup') return this.#directories.restoreLater(harm, active);
    if (harm.kind !== 'older copies') return true;
    active.down = false;
    return this.#directories.putBackLater(harm, active, () => {
      active.down = harm.isApart;
      this.#apply();
    });
  }

  #crash(node: SimulatedNode, death: Death): boolean {
    if (!node.isRunning) return false;
    node.crash(death);
    return true;
  }

  #waitUntilBehind(active: Active, last: LogIndex, then: () => void): void {
    this.#after(active, LOOK_EVERY_MS, () => {
      const isBehind = this.#victims.nodes.some(
        (node) => (node.running?.core?.raft.status().base.index ?? 0) > last,
      );
      if (isBehind) then();
      else this.#waitUntilBehind(active, last, then);
    });
  }

  #waitForTruncation(active: Active, harm: Extract<Harm, { kind: 'crash in truncation' }>): void {
    const { kernel, nodes, revive } = this.#victims;
    for (const node of nodes) {
      const died = (): void => void kernel.schedule(harm.downMs, () => revive(node));
      active.watches.push(crashInTruncation(node, harm, died));
    }
    this.#setLinksLater(active, 'up', active.fault.forMs);
  }

  #resetNowAndThen(active: Active, host: string, everyMs: number): void {
    this.#after(active, everyMs, () => {
      this.#victims.network.reset(host);
      this.#resetNowAndThen(active, host, everyMs);
    });
  }

  #clog(node: SimulatedNode, forMs: number): void {
    const { kernel, network, hosts } = this.#victims;
    for (const other of hosts.nodes) {
      network.weather.clog(node.id, other, kernel.now() + forMs);
      network.weather.clog(other, node.id, kernel.now() + forMs);
    }
  }

  #flap(active: Active, everyMs: number): void {
    this.#after(active, everyMs, () => {
      active.down = !active.down;
      this.#apply();
      this.#flap(active, everyMs);
    });
  }

  #setLinksLater(active: Active, state: 'up' | 'down', afterMs: number): void {
    active.down = state === 'up';
    this.#after(active, afterMs, () => {
      active.down = state === 'down';
      this.#apply();
    });
  }

  /** Runs the task after `afterMs`, unless the fault has ended by then. */
  #after(active: Active, afterMs: number, task: () => void): void {
    this.#victims.kernel.schedule(afterMs, () => {
      if (this.#active.has(active)) task();
    });
  }

  #end(active: Active): void {
    if (!this.#active.delete(active)) return;
    const { harm } = active.fault;
    const { node } = active;
    this.#slowUntilMs = Math.max(this.#slowUntilMs, this.#victims.kernel.now() + effects.lastsMs(harm));
    if (node !== null && 'rate' in harm) node.setClockRate(1);
    for (const unwatch of active.watches) unwatch();
    if (node !== null && !node.isRunning) this.#victims.revive(node);
    this.#apply();
  }

  /** Recomputes the network, disk and client-load settings from all faults that are currently active. */
  #apply(): void {
    const { network, nodes, climate, hosts, flood } = this.#victims;
    const active = [...this.#active];
    setWeather(network.weather, active, hosts, climate);
    flood(effects.floodEveryMs(active.map(({ fault }) => fault.harm)));
    for (const node of nodes) {
      const own = active.filter((each) => effects.befalls(each, node, nodes)).map((each) => each.fault.harm);
      node.disk.setFaults(Object.assign({ ...SOUND_DISK }, ...own.map(effects.diskFaultsOf)));
      node.leaveFree(effects.shareLeft(own));
    }
    this.#victims.changed();
  }

  #find(whom: Whom): SimulatedNode | null {
    const { nodes } = this.#victims;
    if (typeof whom === 'number') return nodes[whom] ?? null;
    const leaders = nodes.filter((node) => node.isLeader).toSorted((a, b) => b.term - a.term);
    if (whom === 'leader') return leaders[0] ?? null;
    return nodes.find((node) => node.isRunning && !node.isLeader) ?? null;
  }
}

function lastIndexOf(node: SimulatedNode): LogIndex {
  return node.running?.core?.raft.status().last.index ?? 0;
}
