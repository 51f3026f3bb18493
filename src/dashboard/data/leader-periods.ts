/** Determines who was the leader at which time, as far as the nodes report it. */
import { numberOf, textOf } from './json.ts';
import type { NodeEvent } from './past-report.ts';

export interface Reign {
  readonly leader: string;
  readonly term: number;
  readonly from: number;
  /** When this leadership ended; null if the node still leads. */
  readonly to: number | null;
}

/** Reports of a lost leader that are less than this far apart are attributed to the same failure. */
const SAME_CAUSE_MS = 2_000;

interface Begun {
  readonly leader: string;
  from: number;
  /** When each node reported this leader as lost. A node that heard from the leader again is removed. */
  readonly lostAt: Map<string, number>;
  /** When the leader began to transfer its leadership; null if it did not. */
  handedOverAt: number | null;
}

/**
 * Returns the periods of leadership. Each node reports when it learns of a leader and when it loses it. A period begins
 * with the first report, and ends with a transfer or with the first loss that leads to the next election. A much
 * earlier loss by a single paused or isolated node (n3 below) does not end it:
 *
 *   n2   n1 leads ────────────────────── lost  n2 leads ──►
 *   n3   n1 leads ── lost (isolated) ─────────────── n2 leads ──►
 *        [ n1, term 1                   ]      [ n2, term 2
 */
export function reignsIn(events: readonly NodeEvent[], present: Omit<Reign, 'to'> | null): readonly Reign[] {
  const begun = new Map<number, Begun>();
  for (const { node, at, about } of events) {
    const leader = textOf(about['leader']);
    const term = numberOf(about['term']);
    if (leader === '' || term === null) continue;
    const reign = begun.get(term) ?? { leader, from: at, lostAt: new Map(), handedOverAt: null };
    begun.set(term, reign);
    if (about['event'] === 'leader-lost') reign.lostAt.set(node, at);
    else if (about['event'] === 'leader-handover') reign.handedOverAt ??= at;
    else reign.lostAt.delete(node);
  }
  if (present !== null) {
    const reign = begun.get(present.term);
    if (reign === undefined) begun.set(present.term, { ...present, lostAt: new Map(), handedOverAt: null });
    else reign.from = Math.min(reign.from, present.from);
  }
  const inOrder = [...begun].toSorted(([a], [b]) => a - b);
  return inOrder.map(([term, reign], place) => {
    const { leader, from } = reign;
    const next = inOrder[place + 1]?.[1].from ?? null;
    if (next === null && present?.term === term) return { leader, term, from, to: null };
    return { leader, term, from, to: endOf(reign, next) };
  });
}

/** Returns when a leadership ended. `next` is when the next leader took over; null if there is none. */
function endOf({ lostAt, handedOverAt }: Begun, next: number | null): number | null {
  if (handedOverAt !== null) return Math.min(handedOverAt, next ?? handedOverAt);
  const losses = [...lostAt.values()].filter((at) => next === null || at <= next).toSorted((a, b) => b - a);
  let end = losses[0] ?? next;
  for (const at of losses) if (end !== null && end - at < SAME_CAUSE_MS) end = at;
  return end;
}
