/**
 * Equal logs produce equal states: after a given index the digest is the same on every node and after every restart
 * (Raft §2). This detects everything in the state machine that is not deterministic.
 *
 *   n1 applies 7@2, digest 51ab…
 *   n2 applies 7@2, digest 90c1…      <- broken: a clock, an iteration order or a local limit has changed the result
 *   n3 restores 7@2, digest 90c1…     <- broken: its snapshot is incomplete
 */
import type { MemberId } from '../../../raft/index.ts';
import { type Law, LawBroken, type Observation } from '../model/law.ts';

interface Taken {
  readonly digest: string;
  readonly by: MemberId;
}

export class EqualDigests implements Law {
  readonly name = 'equal digests';
  readonly hears = ['applied', 'restored'] as const;
  /** The first digest that was reported for each log index, and the node that reported it. */
  readonly #taken = new Map<number, Taken>();

  observe(observation: Observation, nowMs: number): void {
    if (observation.type === 'applied')
      this.#takes(observation.node, observation.entry.index, observation.digest, nowMs);
    if (observation.type === 'restored')
      this.#takes(observation.node, observation.last.index, observation.digest, nowMs);
  }

  #takes(node: MemberId, index: number, digest: string | null, nowMs: number): void {
    if (digest === null) return;
    const known = this.#taken.get(index);
    if (known === undefined) {
      this.#taken.set(index, { digest, by: node });
    } else if (known.digest !== digest) {
      const whose = known.by === node ? 'it had' : `${known.by} has`;
      throw new LawBroken(
        this.name,
        node,
        nowMs,
        `after index ${index} its state has the digest ${digest}, where ${whose} ${known.digest}`,
      );
    }
  }
}
