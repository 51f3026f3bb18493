/** Reconstructs from the nodes' events which node was the leader at which time. */
import type { NodeEvent } from './events-report.ts';

export interface LeaderPeriod {
  readonly leader: string;
  readonly term: number;
  readonly from: number;
  /** When this leadership ended; null if the node still leads. */
  readonly to: number | null;
  /** Set if a transfer has ended it, and no node has missed a leader after that. */
  readonly wasTransferred?: true;
}

/**
 * If nodes report the loss of their leader less than this far apart, the reports are attributed to the same
 * failure.
 */
const SAME_CAUSE_MS = 2_000;

interface OpenLeaderPeriod {
  readonly leader: string;
  from: number;
  /**
   * Maps each node to the time when it lost contact with this leader. The entry is deleted if the contact
   * returns.
   */
  readonly lostAt: Map<string, number>;
  /** When the leader began to transfer its leadership; null if it did not. */
  transferredAt: number | null;
}

/**
 * Returns the periods of leadership. Each node reports when it learns of a leader and when it loses contact
 * with the leader. A period begins with the first report of its leader. It ends when the leader starts a
 * transfer, or when the followers lose contact just before the next election.
 *
 * In this example, n3 was isolated long before the election, so its report does not end the period:
 *
 *   n2 reports   n1 leads ────────────────────── lost  n2 leads ──►
 *   n3 reports   n1 leads ── lost (isolated) ─────────────── n2 leads ──►
 *   periods      [ n1, term 1                   ]      [ n2, term 2
 */
export function toLeaderPeriods(
  events: readonly NodeEvent[],
  present: Omit<LeaderPeriod, 'to'> | null,
): readonly LeaderPeriod[] {
  const byTerm = new Map<number, OpenLeaderPeriod>();
  for (const { node, at, about } of events) {
    const leader = String(about['leader'] ?? '');
    const term = typeof about['term'] === 'number' ? about['term'] : null;
    if (leader === '' || term === null) continue;
    const period = byTerm.getOrInsertComputed(term, () => ({
      leader,
      from: at,
      lostAt: new Map(),
      transferredAt: null,
    }));
    if (about['event'] === 'leader-lost') period.lostAt.set(node, at);
    else if (about['event'] === 'leader-transfer') period.transferredAt ??= at;
    else period.lostAt.delete(node);
  }
  if (present !== null) {
    const period = byTerm.get(present.term);
    if (period === undefined) {
      byTerm.set(present.term, { ...present, lostAt: new Map(), transferredAt: null });
    } else {
      period.from = Math.min(period.from, present.from);
    }
  }
  const inOrder = [...byTerm].toSorted(([a], [b]) => a - b);
  return inOrder.map(([term, reign], index) => {
    const { leader, from, lostAt, transferredAt } = reign;
    const next = inOrder[index + 1]?.[1].from ?? null;
    if (next === null && present?.term === term) return { leader, term, from, to: null };
    const wasTransferred = transferredAt !== null && [...lostAt.values()].every((at) => at < transferredAt);
    return { leader, term, from, to: periodEndOf(reign, next), ...(wasTransferred && { wasTransferred }) };
  });
}

/**
 * Returns when a period of leadership ended. `next` is when the next leader took over; null if there is none
 * yet.
 */
function periodEndOf({ lostAt, transferredAt }: OpenLeaderPeriod, next: number | null): number | null {
  if (transferredAt !== null) return Math.min(transferredAt, next ?? transferredAt);
  const losses = [...lostAt.values()].filter((at) => next === null || at <= next).toSorted((a, b) => b - a);
  let end = losses[0] ?? next;
  for (const at of losses) if (end !== null && end - at < SAME_CAUSE_MS) end = at;
  return end;
}
