/**
 * Records every history that any node has applied, as a tree of entries. Within what Raft tolerates, the tree
 * of a cluster is one line. Older copies of directories can add a branch, and both branches can then use the
 * same index and term for different entries:
 *
 *   1@1 ── 2@1 ── 3@1 ── 4@2 "x"        n1
 *            └─── 3@2 ── 4@2 "y"        n2 and n3, from copies that ended at 2@1
 */
import type { Entry, LogIndex, LogPosition, Term } from '../../../../src/raft/index.ts';
import { PayloadHashes } from '../model/payload-hash.ts';

/** An entry together with all entries before it. */
export interface HistoryPoint {
  readonly cluster: string;
  readonly index: LogIndex;
  readonly term: Term;
  /**
   * The revision and cluster time after the entry. They tell two snapshots of the same index and term apart.
   */
  readonly mark: string;
  readonly hash: number;
  readonly parent: HistoryPoint | null;
  readonly children: HistoryPoint[];
  /** A branch is a line of points. `from` is the last point that it shares with an older branch. */
  readonly branch: { readonly from: HistoryPoint | null };
}

export class HistoryTree {
  readonly #hashes = new PayloadHashes();
  readonly #points = new Map<string, Map<LogIndex, HistoryPoint[]>>();
  #forks = 0;

  /** How often a history has branched off another. */
  get forkCount(): number {
    return this.#forks;
  }

  /** Returns the point that `entry` leads to from `parent`. */
  findOrAddChild(parent: HistoryPoint, entry: Entry, mark: string): HistoryPoint {
    const { index, term } = entry;
    const hash = this.#hashes.of(entry);
    const known = parent.children.find((child) => child.term === term && child.hash === hash);
    if (known !== undefined) return known;
    const isFork = parent.children.length > 0;
    if (isFork) this.#forks += 1;
    const branch = isFork ? { from: parent } : parent.branch;
    const point = { cluster: parent.cluster, index, term, mark, hash, parent, children: [], branch };
    parent.children.push(point);
    return this.#add(point);
  }

  /**
   * Returns the point of a snapshot that ends at `last`, or null if it cannot be determined. The first
   * snapshot that is reported for a cluster is the beginning of its history.
   */
  findSnapshotPoint(cluster: string, { index, term }: LogPosition, mark: string): HistoryPoint | null {
    const points = this.#points.get(cluster);
    if (points === undefined) {
      return this.#add({
        cluster,
        index,
        term,
        mark,
        hash: 0,
        parent: null,
        children: [],
        branch: { from: null },
      });
    }
    const all = (points.get(index) ?? []).filter((point) => point.term === term);
    const [only, other] = all.length > 1 ? all.filter((point) => point.mark === mark) : all;
    return other === undefined ? (only ?? null) : null;
  }

  #add(point: HistoryPoint): HistoryPoint {
    const points = this.#points.get(point.cluster) ?? new Map<LogIndex, HistoryPoint[]>();
    this.#points.set(point.cluster, points);
    points.set(point.index, [...(points.get(point.index) ?? []), point]);
    return point;
  }
}

/** Whether the history up to `later` includes `earlier`. */
function descendsFrom(later: HistoryPoint, earlier: HistoryPoint): boolean {
  for (let point: HistoryPoint | null = later; point !== null; point = point.branch.from) {
    if (point.branch === earlier.branch) return earlier.index <= point.index;
  }
  return false;
}

/** Whether the points belong to two different histories of one cluster. */
export function haveDiverged(one: HistoryPoint | null, other: HistoryPoint | null): boolean {
  if (one === null || other?.cluster !== one.cluster) return false;
  return !descendsFrom(one, other) && !descendsFrom(other, one);
}

/** Returns the history of `point` up to `index`. */
export function ancestorAt(point: HistoryPoint, index: LogIndex): HistoryPoint {
  let earlier = point;
  while (earlier.index > index && earlier.parent !== null) earlier = earlier.parent;
  return earlier;
}
