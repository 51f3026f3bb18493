/**
 * Watches that run during the faults. Each must receive every change once, in order and grouped by revision,
 * whichever node serves it.
 */

import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import { replayRevisions } from '../../simulator/invariants/service/watches.ts';
import type { CommittedLog } from '../../simulator/linearizability/index.ts';
import type { Database } from '../../support/cluster.ts';
import type { FaultableCluster, FaultNode } from '../../support/faults/faultable-cluster.ts';
import { watchMismatches } from '../audit/mismatches.ts';
import type { WatchTarget } from '../audit/recording-watcher.ts';
import { RecordingWatcher } from '../audit/recording-watcher.ts';
import { shortened } from '../audit/shortened.ts';

export class Watchers {
  readonly #cluster: FaultableCluster;
  readonly #all: RecordingWatcher[] = [];

  private constructor(cluster: FaultableCluster) {
    this.#cluster = cluster;
  }

  static async begin(cluster: FaultableCluster, watched: boolean): Promise<Watchers> {
    const watchers = new Watchers(cluster);
    if (!watched) return watchers;
    const db = await cluster.connect();
    watchers.#add(db, 'who watches everything', { prefix: '', from: 1, previous: true });
    watchers.#add(db, 'who watches the puts of a/', { prefix: 'a/', from: 1, filter: 'puts' });
    watchers.#add(db, 'who watches deletions', { prefix: '', from: 1, filter: 'deletes' });
    return watchers;
  }

  /** Adds a watch of all keys that uses only this node. */
  async at(node: FaultNode): Promise<RecordingWatcher> {
    const db = await this.#cluster.connect({ only: [node], discover: false });
    return this.#add(db, `who watches at ${node.id}`, { prefix: '', from: 1 });
  }

  #add(db: Database, name: string, interest: WatchTarget): RecordingWatcher {
    const follower = new RecordingWatcher(db, name, interest);
    this.#all.push(follower);
    return follower;
  }

  /** Waits until all watches have received everything, when all faults are repaired. */
  async end(revision: number): Promise<void> {
    await Promise.all(this.#all.map((each) => each.heard(revision)));
    await Promise.all(this.#all.map((each) => each.stop()));
  }

  violations(log: CommittedLog): readonly string[] {
    if (this.#all.length === 0) return [];
    const timed = log.map((entry) => ({ ...entry, atMs: 0 }));
    const made = replayRevisions(timed, STATE_LIMITS).map((each) => ({
      ...each,
      events: each.events.map(shortened),
    }));
    return watchMismatches(this.#all, made);
  }
}
