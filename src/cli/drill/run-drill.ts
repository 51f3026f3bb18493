/**
 * Runs one drill:
 *
 *   check the cluster ─► start clients, wait 1 s ─► fail the leader ─► wait for recovery ─► compare ─► store the result
 *
 * It is safe to kill this process at any time: the node ends the fault itself, and the test keys expire with a lease.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { QuorateError } from '../../server/cli-exports.ts';
import { unhealthy } from '../../health/diagnose.ts';
import { askCluster } from '../cluster/status.ts';
import type { ClusterReport, NodeReport } from '../../health/report.ts';
import { EXIT } from '../terminal/exit-codes.ts';
import type { Reach } from '../cluster/http-request.ts';
import { felt, gapBefore } from './client-impact.ts';
import { leaderToStrike } from './preconditions.ts';
import { begin, mayBegin } from './fault-request.ts';
import type { Order } from './fault-request.ts';
import { Probe } from './probe.ts';
import { dateIn } from './records.ts';
import type { DrillRecord, Measured } from './records.ts';
import { deedOf, showDrill } from './show.ts';
import { watchSuccession } from './election-watch.ts';
import type { ElectionWatch } from './election-watch.ts';
import type { KeySession } from '../command/session.ts';

const STATUS_TIMEOUT_MS = 2_000;
/** How long the test client runs before the fault, to measure normal response times for comparison. */
const BEFORE_MS = 1_000;
const AFTER_MS = 500;
/** How long the drill waits after the fault for the cluster to become healthy, before it reports a failed recovery. */
const WHOLE_AGAIN_MS = 15_000;
const LOOK_AGAIN_MS = 100;

type Session = Pick<KeySession, 'db' | 'out' | 'say' | 'interrupt' | 'ends'>;

interface Scene {
  readonly reach: Reach;
  /** The status before the fault. */
  readonly report: ClusterReport;
  readonly leader: NodeReport;
}

export async function drill(session: Session, reach: Reach, order: Order, dryRun: boolean): Promise<void> {
  const { out, say, ends } = session;
  const report = await askCluster(reach, STATUS_TIMEOUT_MS);
  const leader = leaderToStrike(report);
  await mayBegin(reach, leader.client, order);
  const deed = `the leader ${leader.id} ${deedOf(order)}`;
  if (dryRun) return say(`a drill is possible now: ${deed}, and the other nodes elect a new leader`);
  say(`starting in 1 s: ${deed}`);
  const { record, complaint } = await conduct(session, order, { reach, report, leader });
  await showDrill(out, record);
  if (complaint !== null) say(`the cluster has not recovered: ${complaint}`);
  if (complaint !== null || isWrong(record.measured)) ends(EXIT.unhealthy);
}

/** Whether the drill saw lost writes, duplicated writes or stale reads. A correct cluster never shows any of them. */
function isWrong({ lostWrites, doubleWrites, staleReads }: Measured): boolean {
  return lostWrites + doubleWrites + staleReads > 0;
}

interface Conducted {
  readonly record: DrillRecord & { readonly measured: Measured };
  /** Why the cluster was still unhealthy after `WHOLE_AGAIN_MS`; null if it recovered. */
  readonly complaint: string | null;
}

async function conduct(
  { db, say, interrupt }: Session,
  order: Order,
  { reach, report, leader }: Scene,
): Promise<Conducted> {
  const probe = await Probe.begin(db);
  try {
    await passed(BEFORE_MS, interrupt, 'not-applied');
    const { key, ...facts } = await begin(reach, leader.client, order);
    const struckAt = performance.now();
    const end = new AbortController();
    const watching = watchSuccession(reach, report, struckAt, end.signal);
    let complaint: string | null = null;
    try {
      await passed(order.forMs + AFTER_MS, interrupt, 'applied');
      complaint = await wholeAgain(reach, interrupt);
    } catch (error) {
      if (interrupt?.aborted === true) say(`${leader.id} recovers by itself at the end of the drill`);
      throw error;
    } finally {
      end.abort();
      await watching;
    }
    const measured = await measuredBy(probe, struckAt, await watching);
    await db.put(key, JSON.stringify({ ...facts, measured }), { ifPresent: true });
    return { record: { at: dateIn(key), ...facts, measured }, complaint };
  } finally {
    await probe.remove();
  }
}

/**
 * Waits until the cluster is healthy again, and returns null. If it is still unhealthy after `WHOLE_AGAIN_MS`, returns
 * the reason.
 */
async function wholeAgain(reach: Reach, interrupt: AbortSignal | null): Promise<string | null> {
  const until = performance.now() + WHOLE_AGAIN_MS;
  for (;;) {
    const complaint = unhealthy(await askCluster(reach, STATUS_TIMEOUT_MS));
    if (complaint === null || performance.now() > until) return complaint;
    await passed(LOOK_AGAIN_MS, interrupt, 'applied');
  }
}

/**
 * Sleeps for `ms`. If the user interrupts, rejects with an ABORTED error that carries `outcome`, which tells the user
 * whether the drill's fault was already injected.
 */
async function passed(
  ms: number,
  interrupt: AbortSignal | null,
  outcome: QuorateError['outcome'],
): Promise<void> {
  await pause(ms, undefined, interrupt === null ? {} : { signal: interrupt }).catch((cause: unknown) => {
    throw new QuorateError('ABORTED', 'interrupted', { outcome, cause });
  });
}

async function measuredBy(probe: Probe, struckAt: number, succession: ElectionWatch): Promise<Measured> {
  await probe.stop();
  const { lost, twice } = await probe.kept();
  const writes = felt(probe.writes, struckAt);
  const reads = felt(probe.reads, struckAt);
  return {
    ...succession,
    rtoMs: Math.max(writes.gapMs, reads.gapMs, writes.slowestMs, reads.slowestMs),
    usualGapMs: Math.max(gapBefore(probe.writes, struckAt), gapBefore(probe.reads, struckAt)),
    acknowledgedWrites: probe.acknowledged,
    lostWrites: lost.length,
    doubleWrites: twice.length,
    staleReads: probe.stale,
    writes,
    reads,
    pausedMs: probe.pausedMs,
  };
}
