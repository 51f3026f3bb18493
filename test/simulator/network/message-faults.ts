/**
 * Drops, duplicates, reorders and delays Raft messages, like an unreliable network. TCP hides such faults,
 * but the Raft core must not depend on TCP. Peer messages that are not Raft messages rely on ordered delivery
 * and are left unchanged.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import { decodePeerFrame, encodePeerMessages } from '../../../src/wire/messages/peer-codec.ts';
import type { PeerMessage } from '../../../src/wire/messages/peer-protocol.ts';
import type { MessageFaults } from './network-conditions.ts';

/** A generous size limit for decoding: the frames come from Quorate's own encoder and can be trusted. */
const FRAME_LIMITS = { maxFrameBytes: 64 * 1024 * 1024 };

export interface FrameDeliveries {
  /** The part of the frame that is delivered normally, in order; null if nothing is left of the frame. */
  readonly inOrder: Uint8Array | null;
  /** Raft messages that are delivered out of order on the same connection, each after its own delay. */
  readonly later: readonly { readonly delayMs: number; readonly bytes: Uint8Array }[];
  readonly replays: readonly { readonly delayMs: number; readonly bytes: Uint8Array }[];
}

const UNTOUCHED = (bytes: Uint8Array): FrameDeliveries => ({ inOrder: bytes, later: [], replays: [] });

export class MessageFaultInjector {
  readonly counts = { dropped: 0, doubled: 0, delayed: 0, replayed: 0 };

  inject(frame: Uint8Array, faults: MessageFaults, draws: RandomStream): FrameDeliveries {
    const total = faults.dropped + faults.doubled + faults.delayed + faults.replayed;
    if (total === 0 || !draws.chance(Math.min(100, total))) return UNTOUCHED(frame);
    const decoded = decodePeerFrame(frame, FRAME_LIMITS);
    if (!decoded.ok || decoded.value.some(({ type }) => type === 'hello' || type === 'reject')) {
      return UNTOUCHED(frame);
    }
    const raft = decoded.value.filter(({ type }) => type === 'raft');
    if (raft.length === 0) return UNTOUCHED(frame);
    const others = decoded.value.filter(({ type }) => type !== 'raft');
    return this.#apply(randomKind(faults, total, draws), frame, raft, others, draws);
  }

  #apply(
    kind: keyof MessageFaults,
    frame: Uint8Array,
    raft: readonly PeerMessage[],
    others: readonly PeerMessage[],
    draws: RandomStream,
  ): FrameDeliveries {
    this.counts[kind] += raft.length;
    const alone = others.length === 0 ? null : encodePeerMessages(others);
    const again = { delayMs: draws.between(1, 100), bytes: encodePeerMessages(raft) };
    switch (kind) {
      case 'dropped':
        return { inOrder: alone, later: [], replays: [] };
      case 'doubled':
        return { inOrder: frame, later: [again], replays: [] };
      case 'delayed':
        return { inOrder: alone, later: [again], replays: [] };
      case 'replayed':
        return { inOrder: frame, later: [], replays: [{ ...again, delayMs: draws.between(200, 10_000) }] };
    }
  }
}

/** Returns the frame without the messages that `isLost` selects; null if none is left. */
export function dropMessages(
  frame: Uint8Array,
  isLost: (message: PeerMessage) => boolean,
): Uint8Array | null {
  const decoded = decodePeerFrame(frame, FRAME_LIMITS);
  if (!decoded.ok) return frame;
  const left = decoded.value.filter((message) => !isLost(message));
  return left.length === 0 ? null : encodePeerMessages(left);
}

function randomKind(faults: MessageFaults, total: number, draws: RandomStream): keyof MessageFaults {
  let drawn = (draws.below(10_000) / 10_000) * total;
  for (const kind of ['dropped', 'doubled', 'delayed', 'replayed'] as const) {
    drawn -= faults[kind];
    if (drawn < 0) return kind;
  }
  return 'dropped';
}
