/** The faults that damage or replace data directories. Each method returns false if its fault has no effect. */
import { nameOf } from '../../../wire/names/member-id.ts';
import type { Damage, DiskImage } from '../../disk/index.ts';
import type { Death, SimulatedNode } from '../../node/simulated-node.ts';
import type { Harm } from '../plan/faults.ts';
import type { Active } from './active-fault.ts';
import { type Copies, copiesOf, memberIn, writesOf } from './directory-copies.ts';
import type { FaultTargets } from './fault-targets.ts';

type Of<K extends Harm['kind']> = Extract<Harm, { kind: K }>;

/** How long an operator needs to replace the directory of a node and to start it again. */
const REPLACE_MS = 100;
/** The share of a fault's duration between saving a copy or a backup and using it. */
const AGE_SHARE = 1 / 3;

export class DirectoryFaults {
  readonly #targets: FaultTargets;
  /** The directories when the first node became ready, and at the end of the last fault phase. */
  #first: Copies | null = null;
  #latest: Copies | null = null;

  constructor(targets: FaultTargets) {
    this.#targets = targets;
    for (const node of targets.nodes) node.onReady.add(() => void (this.#first ??= copiesOf(targets.nodes)));
  }

  takeCopies(): void {
    this.#latest = copiesOf(this.#targets.nodes);
  }

  /** Damages the node's data, unless the cluster would lose its majority. */
  damage(node: SimulatedNode, damage: Damage, death: Death = 'kill'): boolean {
    const { damaged, lose } = this.#targets;
    if (!damaged.canSpare(node)) return false;
    node.crash(death);
    const isDamaged = node.disk.damage(damage);
    if (isDamaged) lose(node);
    return isDamaged;
  }

  /** Replaces the node's directory with a copy, unless the cluster would lose its majority. */
  copy(node: SimulatedNode, of: Of<'copied directory'>['of']): boolean {
    const { nodes, damaged } = this.#targets;
    const other = nodes.find((each) => each !== node && each.isRunning);
    const copy = of === 'itself' ? this.#latest?.get(node) : other?.disk.snapshot();
    return damaged.canSpare(node) && this.#putBack(node, copy);
  }

  empty({ group }: Of<'emptied directories'>, active: Active): boolean {
    const emptied = this.#nodesIn(group).filter((node) => this.#empty(node));
    active.watches.push(() => this.#startLater(emptied, 0));
    return emptied.length > 0;
  }

  /** Empties one voter after another, each at the moment when the one before reports that it is ready. */
  roll(first: SimulatedNode, active: Active): boolean {
    const { kernel, damaged, members } = this.#targets;
    let isOver = false;
    active.watches.push(() => void (isOver = true));
    const replace = (node: SimulatedNode): void => {
      if (isOver) return;
      this.#empty(node);
      this.#startLater([node], REPLACE_MS);
      const next = (): void => {
        node.onReady.delete(next);
        const all = members();
        kernel.schedule(0, () => replace(all[(all.indexOf(node) + 1) % all.length] ?? node));
      };
      node.onReady.add(next);
    };
    if (!members().includes(first) || !damaged.canSpare(first)) return false;
    replace(first);
    return true;
  }

  /** Calls `done` when the copies are in place. */
  putBackLater({ group, behind, of }: Of<'older copies'>, active: Active, done: () => void): boolean {
    const copies = of === 'first' ? this.#first : copiesOf(this.#nodesIn(group));
    if (copies === null) return false;
    const absent = this.#nodesIn(behind);
    for (const node of absent) node.crash('kill');
    active.watches.push(() => this.#startLater(absent, 0));
    this.#after(active, AGE_SHARE, () => {
      const older = this.#nodesIn(group).filter((node) => this.#putBack(node, copies.get(node)));
      this.#startLater([...older, ...absent], REPLACE_MS);
      done();
    });
    return true;
  }

  restoreLater(harm: Of<'restored backup'>, active: Active): boolean {
    const { restores, members } = this.#targets;
    const backup = restores.save();
    if (backup === null) return false;
    const restore = (): void => {
      const hosts = this.#nodesIn(harm.group).filter((node) => members().includes(node));
      if (hosts.length > 0) restores.restore(backup, hosts, harm.members === 'all' ? members() : hosts);
    };
    for (let time = 1; time <= harm.times; time += 1) this.#after(active, time * AGE_SHARE, restore);
    return true;
  }

  #empty(node: SimulatedNode): boolean {
    node.crash('kill');
    this.#targets.lose(node);
    node.emptyDirectory();
    return true;
  }

  #putBack(node: SimulatedNode, copy: DiskImage | undefined): boolean {
    const member = copy === undefined ? null : memberIn(copy);
    if (copy === undefined || member === null) return false;
    const present = node.disk.snapshot();
    if (member === memberIn(present) && writesOf(copy) === writesOf(present)) return false;
    const { lose, putBack, note } = this.#targets;
    node.crash('kill');
    note(() => `${node.id} gets a copy of the directory of ${member}, after ${writesOf(copy)} writes`);
    lose(node);
    node.disk.restore(copy);
    if (nameOf(member) === node.id) putBack(node, member, copy);
    return true;
  }

  #nodesIn(group: readonly number[]): readonly SimulatedNode[] {
    return this.#targets.nodes.filter((_, place) => group.includes(place));
  }

  #startLater(nodes: readonly SimulatedNode[], afterMs: number): void {
    const { kernel, revive } = this.#targets;
    for (const node of nodes) kernel.schedule(afterMs, () => revive(node));
  }

  /** Runs the task after this share of the fault's duration, unless the fault has ended by then. */
  #after(active: Active, share: number, task: () => void): void {
    active.watches.push(this.#targets.kernel.schedule(share * active.fault.forMs, task));
  }
}
