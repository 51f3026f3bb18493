/**
 * Invariants that let a cluster run two versions. A simulated node of an earlier version is today's code with a
 * lower highest level, so it would understand what the real version crashes on. These checks take the place of that
 * crash.
 */
import type { Entry, LogIndex } from '../../../../src/raft/index.ts';
import { isBytes } from '../../../../src/wire/bytes/is-bytes.ts';
import { batchOf } from '../../../../src/wire/log/envelope.ts';
import { decodePeerFrame } from '../../../../src/wire/messages/peer-codec.ts';
import type { PeerMessage } from '../../../../src/wire/messages/peer-protocol.ts';
import {
  FEATURE_LEVELS,
  INITIAL_FEATURE_LEVEL,
  LEVEL_0_4,
  LEVEL_0_5,
} from '../../../../src/wire/versions.ts';
import type { SimulatedSocket } from '../../network/simulated-socket.ts';
import { InvariantViolation, type Observation } from '../model/invariant.ts';

export const OLD_NODE_UNDERSTANDS = 'a node gets nothing above its feature level';
export const RULES_FOLLOW_LEVEL = 'no entry has the rules of a level that is not committed';

const LEVEL_OF_RULES = {
  'format 8': LEVEL_0_4,
  'format 9': LEVEL_0_4,
  '0.3': INITIAL_FEATURE_LEVEL,
  '0.4': LEVEL_0_4,
  '0.5': LEVEL_0_5,
};

/** Checks each frame that a node with the highest level `maxLevel` receives from a peer. */
export function checkPeerFrames(
  socket: SimulatedSocket,
  maxLevel: number,
  violated: (invariant: string, detail: string) => void,
): void {
  if (maxLevel >= FEATURE_LEVELS.max) return;
  socket.on('message', (frame) => {
    const decoded = isBytes(frame) ? decodePeerFrame(frame, { maxFrameBytes: frame.length }) : null;
    const newer =
      decoded?.ok === true ? decoded.value.find((each) => levelOfMessage(each) > maxLevel) : undefined;
    if (newer === undefined) return;
    violated(
      OLD_NODE_UNDERSTANDS,
      `it got ${newer.type === 'raft' ? 'an entry with newer rules' : newer.type}`,
    );
  });
}

function levelOfMessage(message: PeerMessage): number {
  if (message.type === 'clockRequest' || message.type === 'clockResponse') return LEVEL_0_4;
  if (message.type === 'readIndex' && message.term !== undefined) return LEVEL_0_5;
  const entries = message.type === 'raft' && 'entries' in message.message ? message.message.entries : [];
  return Math.max(INITIAL_FEATURE_LEVEL, ...entries.map(levelOfRules));
}

/** Checks the log of one cluster that has begun at level 0.3, for the raise to one later level. */
export class RulesFollowLevel {
  readonly #level: number;
  /** The lowest index at which any node has written the raise. */
  #raiseIndex: LogIndex = Infinity;
  #commitIndex: LogIndex = 0;
  #isRaiseApplied = false;

  constructor(level: number) {
    this.#level = level;
  }

  /** @throws InvariantViolation */
  observe(seen: Observation, nowMs: number): void {
    if (this.#isRaiseApplied) return;
    const rejectNewRules = (entry: Entry, verb: string): void => {
      if (levelOfRules(entry) < this.#level) return;
      const detail = `it ${verb} entry ${entry.index}@${entry.term} with the rules of ${batchOf(entry).rules}`;
      throw new InvariantViolation(RULES_FOLLOW_LEVEL, seen.node, nowMs, detail);
    };
    if (seen.type === 'turned') this.#commitIndex = Math.max(this.#commitIndex, seen.status.commitIndex);
    if (seen.type === 'applied') {
      rejectNewRules(seen.entry, 'applies');
      this.#isRaiseApplied = featureLevelOf(seen.entry) >= this.#level;
    }
    if (seen.type !== 'persist') return;
    this.#commitIndex = Math.max(this.#commitIndex, seen.write.commitHint);
    for (const entry of seen.write.append) {
      if (featureLevelOf(entry) >= this.#level) this.#raiseIndex = Math.min(this.#raiseIndex, entry.index);
      if (this.#commitIndex < this.#raiseIndex) rejectNewRules(entry, 'writes');
    }
  }
}

/** Returns the level that an entry sets, or the initial level if it sets none. */
export function featureLevelOf(entry: Entry): number {
  return (entry.kind === 'membership' ? entry.membership.level : undefined) ?? INITIAL_FEATURE_LEVEL;
}

function levelOfRules(entry: Entry): number {
  return LEVEL_OF_RULES[batchOf(entry).rules];
}
