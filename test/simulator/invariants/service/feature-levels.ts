/**
 * Invariants that let a cluster run two versions. A simulated node of version 0.3 is today's code with a lower
 * highest level, so it would understand what the real version crashes on. These checks take the place of that
 * crash.
 */
import type { Entry, LogIndex } from '../../../../src/raft/index.ts';
import { isBytes } from '../../../../src/wire/bytes/is-bytes.ts';
import { batchOf } from '../../../../src/wire/log/envelope.ts';
import { decodePeerFrame } from '../../../../src/wire/messages/peer-codec.ts';
import type { PeerMessage } from '../../../../src/wire/messages/peer-protocol.ts';
import { INITIAL_FEATURE_LEVEL, LEVEL_0_4 } from '../../../../src/wire/versions.ts';
import type { SimulatedSocket } from '../../network/simulated-socket.ts';
import { InvariantViolation, type Observation } from '../model/invariant.ts';

export const OLD_NODE_UNDERSTANDS = 'a node gets nothing above its feature level';
export const RULES_FOLLOW_LEVEL = 'no entry has the rules of a level that is not committed';

/** Checks each frame that a node with the highest level `maxLevel` receives from a peer. */
export function checkPeerFrames(
  socket: SimulatedSocket,
  maxLevel: number,
  violated: (invariant: string, detail: string) => void,
): void {
  if (maxLevel >= LEVEL_0_4) return;
  socket.on('message', (frame) => {
    const decoded = isBytes(frame) ? decodePeerFrame(frame, { maxFrameBytes: frame.length }) : null;
    const newer = decoded?.ok === true ? decoded.value.find(needsLevel04) : undefined;
    if (newer === undefined) return;
    violated(
      OLD_NODE_UNDERSTANDS,
      `it got ${newer.type === 'raft' ? 'an entry with the rules of 0.4' : newer.type}`,
    );
  });
}

function needsLevel04(message: PeerMessage): boolean {
  if (message.type !== 'raft') return message.type === 'clockRequest' || message.type === 'clockResponse';
  return 'entries' in message.message && message.message.entries.some(hasRules04);
}

/** Checks the log of one cluster that has begun at level 0.3. */
export class RulesFollowLevel {
  /** The lowest index at which any node has written the raise to level 0.4. */
  #raiseIndex: LogIndex = Infinity;
  #commitIndex: LogIndex = 0;
  #isRaiseApplied = false;

  /** @throws InvariantViolation */
  observe(seen: Observation, nowMs: number): void {
    if (this.#isRaiseApplied) return;
    const fail = ({ index, term }: Entry, verb: string): never => {
      const detail = `it ${verb} entry ${index}@${term} with the rules of 0.4`;
      throw new InvariantViolation(RULES_FOLLOW_LEVEL, seen.node, nowMs, detail);
    };
    if (seen.type === 'turned') this.#commitIndex = Math.max(this.#commitIndex, seen.status.commitIndex);
    if (seen.type === 'applied') {
      if (hasRules04(seen.entry)) fail(seen.entry, 'applies');
      this.#isRaiseApplied = featureLevelOf(seen.entry) >= LEVEL_0_4;
    }
    if (seen.type !== 'persist') return;
    this.#commitIndex = Math.max(this.#commitIndex, seen.write.commitHint);
    for (const entry of seen.write.append) {
      if (featureLevelOf(entry) >= LEVEL_0_4) this.#raiseIndex = Math.min(this.#raiseIndex, entry.index);
      if (this.#commitIndex < this.#raiseIndex && hasRules04(entry)) fail(entry, 'writes');
    }
  }
}

/** Returns the level that an entry sets, or the initial level if it sets none. */
export function featureLevelOf(entry: Entry): number {
  return (entry.kind === 'membership' ? entry.membership.level : undefined) ?? INITIAL_FEATURE_LEVEL;
}

function hasRules04(entry: Entry): boolean {
  return batchOf(entry).rules === '0.4';
}
