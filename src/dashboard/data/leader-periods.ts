/** Reconstructs from the nodes' events which node was the leader at which time. */
import { numberOf, textOf } from './json.ts';
import type { NodeEvent } from './past-report.ts';

export interface Reign {
  readonly leader: string;
  readonly term: number;
  readonly from: number;
  /** When this leadership ended; null if the node still leads. */
  readonly to: number | null;
}

/**
 * If nodes report the loss of their leader less than this far apart, the reports are attributed to the same failure.
 */
const SAME_CAUSE_MS = 2_000;

interface Begun {
  readonly leader: string;
  from: number;
  /** Maps each node to the time when it lost contact with this leader. The entry is deleted if the contact returns. */
  readonly lostAt: Map<string, number>;
  /** When the leader began to transfer its leadership; null if it did not. */
  handedOverAt: number | null;
}

/**
 * Returns the periods of leadership. Each node reports when it learns of a leader and when it loses contact with the
 * leader. A period begins with the first report of its leader. It ends when the leader starts a transfer, or when the
 * followers lose contact just before the next election.
 *
 * In this example, n3 was isolated long before the election, so its report does not end the period:
 *
 *   n2 reports   n1 leads ────────────────────── lost  n2 leads ──►
 *   n3 reports   n1 leads ── lost (isolated) ─────────────── n2 leads ──►
 *   periods      [ n1, term 1                   ]      [ n2, term 2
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

/** Returns when a period of leadership ended. `next` is when the next leader took over; null if there is none yet. */
function endOf({ lostAt, handedOverAt }: Begun, next: number | null): number | null {
  if (handedOverAt !== null) return Math.min(handedOverAt, next ?? handedOverAt);
  const losses = [...lostAt.values()].filter((at) => next === null || at <= next).toSorted((a, b) => b - a);
  let end = losses[0] ?? next;
  for (const at of losses) if (end !== null && end - at < SAME_CAUSE_MS) end = at;
  return end;
}
