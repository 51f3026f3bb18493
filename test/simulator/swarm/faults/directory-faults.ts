/**
 * The faults that corruption or replace data directories. Each method returns false if its fault has no
 * effect.
 */
import { nodeNameOf } from '../../../../src/wire/names/member-id.ts';
import type { Corruption, DiskImage } from '../../disk/index.ts';
import type { CrashKind, SimulatedNode } from '../../node/simulated-node.ts';
import type { FaultSpec } from '../plan/faults.ts';
import type { ActiveFault } from './active-fault.ts';
import { copyDirectories, type DirectoryCopies, readMemberId, readWriteCount } from './directory-copies.ts';
import type { FaultTargets } from './fault-targets.ts';

type SpecOfKind<K extends FaultSpec['kind']> = Extract<FaultSpec, { kind: K }>;

/** How long an operator needs to replace the directory of a node and to start it again. */
const REPLACE_MS = 100;
/** The share of a fault's duration between saving a copy or a backup and using it. */
const AGE_SHARE = 1 / 3;

export class DirectoryFaults {
  readonly #targets: FaultTargets;
  /** The directories when the first node became ready, and at the end of the last fault phase. */
  #first: DirectoryCopies | null = null;
  #latest: DirectoryCopies | null = null;

  constructor(targets: FaultTargets) {
    this.#targets = targets;
    for (const node of targets.nodes) {
      node.onReady.add(() => void (this.#first ??= copyDirectories(targets.nodes)));
    }
  }

  saveDirectoryCopies(): void {
    this.#latest = copyDirectories(this.#targets.nodes);
  }

  /** Corrupts the node's data, unless the cluster would lose its majority. */
  corruption(node: SimulatedNode, corruption: Corruption, crashKind: CrashKind = 'kill'): boolean {
    const { corrupt, onDataLost } = this.#targets;
    if (!corrupt.keepsMajorityWithout(node)) return false;
    node.crash(crashKind);
    const isCorrupt = node.disk.corruption(corruption);
    if (isCorrupt) onDataLost(node);
    return isCorrupt;
  }

  /** Replaces the node's directory with a copy, unless the cluster would lose its majority. */
  replaceWithCopy(node: SimulatedNode, of: SpecOfKind<'copied directory'>['of']): boolean {
    const { nodes, corrupt } = this.#targets;
    const other = nodes.find((each) => each !== node && each.isRunning);
    const replaceWithCopy = of === 'itself' ? this.#latest?.get(node) : other?.disk.snapshot();
    return corrupt.keepsMajorityWithout(node) && this.#rollBack(node, replaceWithCopy);
  }

  wipeDirectories({ group }: SpecOfKind<'emptied directories'>, active: ActiveFault): boolean {
    const emptied = this.#nodesIn(group).filter((node) => this.#killAndWipe(node));
    active.cleanups.push(() => this.#startLater(emptied, 0));
    return emptied.length > 0;
  }

  /** Empties one voter after another, each at the moment when the one before reports that it is ready. */
  replaceOneByOne(first: SimulatedNode, active: ActiveFault): boolean {
    const { kernel, corrupt, members } = this.#targets;
    let isOver = false;
    active.cleanups.push(() => void (isOver = true));
    const replace = (node: SimulatedNode): void => {
      if (isOver) return;
      this.#killAndWipe(node);
      this.#startLater([node], REPLACE_MS);
      const next = (): void => {
        node.onReady.delete(next);
        const all = members();
        kernel.schedule(0, () => replace(all[(all.indexOf(node) + 1) % all.length] ?? node));
      };
      node.onReady.add(next);
    };
    if (!members().includes(first) || !corrupt.keepsMajorityWithout(first)) return false;
    replace(first);
    return true;
  }

  /** Calls `done` when the copies are in place. */
  scheduleRollback(
    { group, behind, of }: SpecOfKind<'older copies'>,
    active: ActiveFault,
    done: () => void,
  ): boolean {
    const copies = of === 'first' ? this.#first : copyDirectories(this.#nodesIn(group));
    if (copies === null) return false;
    const absent = this.#nodesIn(behind);
    for (const node of absent) node.crash('kill');
    active.cleanups.push(() => this.#startLater(absent, 0));
    this.#scheduleDuringFault(active, AGE_SHARE, () => {
      const older = this.#nodesIn(group).filter((node) => this.#rollBack(node, copies.get(node)));
      this.#startLater([...older, ...absent], REPLACE_MS);
      done();
    });
    return true;
  }

  backUpAndScheduleRestore(spec: SpecOfKind<'restored backup'>, active: ActiveFault): boolean {
    const { restores, members } = this.#targets;
    const backup = restores.save();
    if (backup === null) return false;
    const restore = (): void => {
      const hosts = this.#nodesIn(spec.group).filter((node) => members().includes(node));
      if (hosts.length > 0) restores.restore(backup, hosts, spec.members === 'all' ? members() : hosts);
    };
    for (let time = 1; time <= spec.times; time += 1) {
      this.#scheduleDuringFault(active, time * AGE_SHARE, restore);
    }
    return true;
  }

  #killAndWipe(node: SimulatedNode): boolean {
    node.crash('kill');
    this.#targets.onDataLost(node);
    node.emptyDirectory();
    return true;
  }

  #rollBack(node: SimulatedNode, replaceWithCopy: DiskImage | undefined): boolean {
    const member = replaceWithCopy === undefined ? null : readMemberId(replaceWithCopy);
    if (replaceWithCopy === undefined || member === null) return false;
    const present = node.disk.snapshot();
    if (member === readMemberId(present) && readWriteCount(replaceWithCopy) === readWriteCount(present)) {
      return false;
    }
    const { onDataLost, onRollback, note } = this.#targets;
    node.crash('kill');
    note(
      () =>
        `${node.id} gets a copy of the directory of ${member}, after ${readWriteCount(replaceWithCopy)} writes`,
    );
    onDataLost(node);
    node.disk.restore(replaceWithCopy);
    if (nodeNameOf(member) === node.id) onRollback(node, member, replaceWithCopy);
    return true;
  }

  #nodesIn(group: readonly number[]): readonly SimulatedNode[] {
    return this.#targets.nodes.filter((_, position) => group.includes(position));
  }

  #startLater(nodes: readonly SimulatedNode[], afterMs: number): void {
    const { kernel, restart } = this.#targets;
    for (const node of nodes) kernel.schedule(afterMs, () => restart(node));
  }

  /** Runs the task after this share of the fault's duration, unless the fault has ended by then. */
  #scheduleDuringFault(active: ActiveFault, share: number, task: () => void): void {
    active.cleanups.push(this.#targets.kernel.schedule(share * active.fault.forMs, task));
  }
}
