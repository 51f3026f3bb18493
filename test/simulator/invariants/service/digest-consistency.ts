/**
 * Invariant: equal logs produce equal states (Raft §2). After a given log index, the digest (a hash of the
 * state machine) is the same on every node and after every restart. This detects non-determinism in the state
 * machine. In the example, an entry is shown as index@term.
 *
 *   n1 applies 7@2, digest 51ab…
 *   n2 applies 7@2, digest 90c1…      <- broken: a clock, an iteration order or a local limit has changed the result
 *   n3 restores 7@2, digest 90c1…     <- broken: its snapshot is incomplete
 */
import type { MemberId } from '../../../../src/raft/index.ts';
import { type Invariant, InvariantViolation, type Observation } from '../model/invariant.ts';

interface ReportedDigest {
  readonly digest: string;
  readonly by: MemberId;
}

export class DigestConsistency implements Invariant {
  readonly name = 'equal digests';
  readonly eventTypes = ['applied', 'restored'] as const;
  /** The first state digest (hash) that was reported for each log index, and the node that reported it. */
  readonly #digests = new Map<number, ReportedDigest>();

  observe(observation: Observation, nowMs: number): void {
    if (observation.type === 'applied') {
      this.#checkDigest(observation.node, observation.entry.index, observation.digest, nowMs);
    }
    if (observation.type === 'restored') {
      this.#checkDigest(observation.node, observation.last.index, observation.digest, nowMs);
    }
  }

  #checkDigest(node: MemberId, index: number, digest: string | null, nowMs: number): void {
    if (digest === null) return;
    const known = this.#digests.get(index);
    if (known === undefined) {
      this.#digests.set(index, { digest, by: node });
    } else if (known.digest !== digest) {
      const whose = known.by === node ? 'it had' : `${known.by} has`;
      throw new InvariantViolation(
        this.name,
        node,
        nowMs,
        `after index ${index} its state has the digest ${digest}, where ${whose} ${known.digest}`,
      );
    }
  }
}
