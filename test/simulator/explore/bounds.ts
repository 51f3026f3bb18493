import type { MemberId } from '../../../src/raft/index.ts';
import { asMemberId } from '../../../src/wire/names/member-id.ts';

/** A set of nodes, written as their letters in alphabetical order, such as `ABD`. */
export type NodeLetters = string;

export function memberIdsOf(letters: NodeLetters): readonly MemberId[] {
  return letters.split('').map((letter) => asMemberId(`node${letter}`));
}

/**
 * One step toward a prepared state. Steps run on the real Raft core, so a prepared state is always reachable.
 */
export type SetupStep =
  | readonly [action: 'campaign' | 'heartbeat' | 'propose' | 'persist', node: NodeLetters]
  | readonly [action: 'reconfigure', node: NodeLetters, voters: NodeLetters]
  | readonly [action: 'transfer', node: NodeLetters, to: NodeLetters]
  /** Delivers the messages that are in flight from one node to another. */
  | readonly [action: 'deliver', from: NodeLetters, to: NodeLetters]
  /** Completes the writes of these nodes and delivers the messages between them, until none is left. */
  | readonly [action: 'settle', nodes: NodeLetters]
  | readonly [action: 'dropMessages'];

/**
 * The limits of an exhaustive state-space exploration of the Raft core. Each count limits how often one kind
 * of event may occur in a single sequence of events.
 */
export interface ExplorationBounds {
  readonly nodes: 2 | 3 | 4;
  /** The initial voters; all nodes by default. The other nodes start as learners. */
  readonly voters?: NodeLetters;
  /** The steps that lead to the first explored state. They count toward no limit. */
  readonly setup?: readonly SetupStep[];
  /**
   * After the setup, two nodes are connected only if one of these groups has both. By default all are
   * connected.
   */
  readonly partition?: readonly NodeLetters[];
  /** The nodes whose election timers may fire after the setup; all nodes by default. */
  readonly candidates?: NodeLetters;
  /** The sets of voters that a membership change may request. It removes all other nodes. */
  readonly targets?: readonly NodeLetters[];
  /** The maximum number of membership changes that leaders start. */
  readonly reconfigurations: number;
  /** The maximum number of linearizable reads (ReadIndex). */
  readonly reads: number;
  /**
   * The maximum number of requested leadership transfers. One times out at the third heartbeat after its
   * start.
   */
  readonly transfers: number;
  /** The highest Raft term to explore. States with a higher term are skipped. */
  readonly maxTerm: number;
  /** The maximum number of entries that clients propose. The no-op entry of a new leader does not count. */
  readonly proposals: number;
  /** The maximum number of election timeouts, summed over all nodes. */
  readonly campaigns: number;
  /** The maximum number of times that a leader's heartbeat timer fires. */
  readonly heartbeats: number;
  /**
   * The maximum number of crashes, each followed by a restart. For each crash, the exploration tries every
   * number of unsynced writes that could have reached the disk.
   */
  readonly crashes: number;
  /**
   * The maximum number of duplicate message deliveries. Message loss has no limit: any message may be lost.
   */
  readonly repeats: number;
  /**
   * The maximum number of catch-ups. In a catch-up, a node whose pre-vote was rejected because its log is
   * behind fetches the missing entries from a peer (raft/elections/catch-up.ts).
   */
  readonly catchUps: number;
}

export type EventBudget = (typeof EVENT_BUDGETS)[number];

export const EVENT_BUDGETS = [
  'proposals',
  'campaigns',
  'heartbeats',
  'crashes',
  'repeats',
  'catchUps',
  'reconfigurations',
  'reads',
  'transfers',
] as const;
