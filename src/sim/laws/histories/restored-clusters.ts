/**
 * Invariants of a cluster that is restored from a backup. The old cluster, or an earlier restore of the same file, may
 * have given out revisions, leases and locks that the backup does not contain.
 *
 *   the old cluster                the restored cluster must
 *   issued revision 90             begin above 90
 *   granted lease 7                never grant lease 7
 *   gave the lock to token 57      refuse token 42, although its ticket is first in the backup
 *   renewed a lease of 3 s         keep that lease for 3 s, because its holder counts on it
 */
import type { Revision } from '../../../kv/contract/operation.ts';
import { LawBroken } from '../model/law.ts';

export const ABOVE = 'a restored cluster begins above all earlier revisions';
export const NEW_IDS = 'a restored cluster repeats no lease id';
export const OLD_TOKEN = 'a restored cluster accepts no earlier token';
export const INHERITED = 'a restored cluster ends no lease early';

export class RestoredClusters {
  readonly #now: () => number;
  readonly #leases = new Map<bigint, string>();
  #revision: Revision = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Records that some cluster has reached this revision. */
  issued(revision: Revision): void {
    this.#revision = Math.max(this.#revision, revision);
  }

  begins(firstRevision: Revision): void {
    if (firstRevision <= this.#revision)
      this.#broken(ABOVE, `it begins at ${firstRevision}, and ${this.#revision} was issued before`);
    this.issued(firstRevision);
  }

  granted(lease: bigint, cluster: string): void {
    const first = this.#leases.get(lease) ?? cluster;
    if (first !== cluster) this.#broken(NEW_IDS, `cluster ${cluster} grants lease ${lease}, as ${first} did`);
    this.#leases.set(lease, cluster);
  }

  acceptedOldToken(token: Revision, what: string): void {
    this.#broken(OLD_TOKEN, `${what} succeeds with token ${token} from the backup`);
  }

  /** Reports that a lease from the backup has ended. `dueMs` is the earliest time at which it may end. */
  ended(lease: bigint, dueMs: number): void {
    const earlyMs = dueMs - this.#now();
    if (earlyMs > 0) this.#broken(INHERITED, `lease ${lease} has ended ${earlyMs.toFixed(1)} ms early`);
  }

  #broken(law: string, sentence: string): never {
    throw new LawBroken(law, null, this.#now(), sentence);
  }
}
