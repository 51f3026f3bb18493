/**
 * Runs one drill:
 *
 *   check the cluster ─► start clients, wait 1 s ─► fail the leader ─► wait for recovery ─► compare ─► store the result
 *
 * It is safe to kill this process at any time: the node clears the fault itself, and the test keys expire
 * with a lease.
 */

import type { DrillMeasurements, DrillRecord } from '../../../admin/event-log.ts';
import { isNotApplied, withOutcome } from '../../../admin/failures.ts';
import type { DrillRequest } from '../../../admin/faults.ts';
import { systemClock } from '../../../base/system-clock.ts';
import { sleep } from '../../../base/wait.ts';
import { diagnose, joinFindings, unhealthyReason } from '../../../health/diagnose.ts';
import { type ClusterReport, currentVoters, type NodeReport } from '../../../health/report.ts';
import { STATUS_TIMEOUT_MS } from '../../../wire/defaults.ts';
import { errorWithHint, QuorateError } from '../../../wire/errors.ts';
import type { CommandContext } from '../../arguments/context.ts';
import type { ConnectionSettings } from '../../cluster/connection.ts';
import { fetchClusterReport, fetchNodeStatus } from '../../cluster/fetch-status.ts';
import { nodeClient } from '../../cluster/node-client.ts';
import { EXIT } from '../../terminal/exit-codes.ts';
import { longestGapBefore, measureClientImpact } from './client-impact.ts';
import { storeMeasurements } from './event-log.ts';
import { describeFault, printDrill } from './print-results.ts';
import { ProbeClient } from './probe-client.ts';

const STORE_TIMEOUT_MS = 5_000;
/** How long the test client runs before the fault, to measure normal response times for comparison. */
const BASELINE_MS = 1_000;
const AFTER_FAULT_MS = 500;
/**
 * How long the drill waits after the fault for the cluster to become healthy, before it reports a failed
 * recovery.
 */
const RECOVERY_TIMEOUT_MS = 15_000;
const RECOVERY_POLL_MS = 100;

interface DrillTarget {
  /** The status before the fault. */
  readonly report: ClusterReport;
  readonly leader: NodeReport;
}

const PROGRESS_INTERVAL_MS = 100;

export async function runDrill(
  session: CommandContext,
  faultRequest: DrillRequest,
  dryRun: boolean,
): Promise<void> {
  const { connection, out, printNotice, setExitCode } = session;
  const report = await fetchClusterReport(connection, STATUS_TIMEOUT_MS);
  const leader = requireLeaderForDrill(report);
  await nodeClient(connection).call('drill', { ...faultRequest, dryRun: true }, { node: leader.client });
  const description = `the leader ${leader.id} ${describeFault(faultRequest)}`;
  if (dryRun) return printNotice(`ready for a drill: ${description}, and the other nodes elect a new leader`);
  printNotice(`starting in 1 s: ${description}`);
  const { record, problem } = await injectAndMeasure(session, faultRequest, { report, leader });
  await printDrill(out, record);
  if (problem !== null) printNotice(`the cluster has not recovered: ${problem}`);
  if (problem !== null || hasConsistencyViolation(record.measured)) setExitCode(EXIT.unhealthy);
}

/**
 * Whether the drill saw lost writes, duplicated writes or stale reads. A correct cluster never shows any of
 * them.
 */
function hasConsistencyViolation({ lostWrites, doubleWrites, staleReads }: DrillMeasurements): boolean {
  return lostWrites + doubleWrites + staleReads > 0;
}

interface DrillResult {
  readonly record: DrillRecord & { readonly measured: DrillMeasurements };
  /** Why the cluster was still unhealthy after `RECOVERY_TIMEOUT_MS`; null if it recovered. */
  readonly problem: string | null;
}

async function injectAndMeasure(
  { db, connection, progress, printNotice, interrupt }: CommandContext,
  faultRequest: DrillRequest,
  { report, leader }: DrillTarget,
): Promise<DrillResult> {
  const probe = await ProbeClient.start(db);
  let hasInjected = false;
  try {
    await sleepUnlessInterrupted(BASELINE_MS, interrupt, 'not-applied');
    const { atMs, ...facts } = await nodeClient(connection).call('drill', faultRequest, {
      node: leader.client,
    });
    if (atMs === null) throw new Error('drill record is missing');
    hasInjected = true;
    const faultAt = performance.now();
    const end = new AbortController();
    const watching = measureElection(connection, report, faultAt, end.signal);
    let problem: string | null = null;
    try {
      const total = faultRequest.forMs + AFTER_FAULT_MS;
      using task = progress.start({ label: 'running the drill', unit: 'ms', total });
      using _ = setInterval(() => task.update(Math.min(task.elapsedMs, total)), PROGRESS_INTERVAL_MS);
      await sleepUnlessInterrupted(total, interrupt, 'applied');
      task.finish();
      problem = await waitForRecovery(connection, interrupt);
    } catch (error) {
      if (interrupt?.aborted === true) {
        printNotice(`${leader.id} will recover automatically when the drill ends`);
      }
      throw error;
    } finally {
      end.abort();
      await watching;
    }
    const measured = await collectMeasurements(probe, faultAt, await watching);
    await storeMeasurements({ connection, timeoutMs: STORE_TIMEOUT_MS }, atMs, measured);
    return { record: { at: new Date(atMs).toISOString(), ...facts, measured }, problem };
  } catch (error) {
    throw hasInjected && isNotApplied(error) ? withOutcome(error, 'applied') : error;
  } finally {
    await probe.stopAndDeleteKeys();
  }
}

/**
 * Waits until the cluster is healthy again, and returns null. If it is still unhealthy after
 * `RECOVERY_TIMEOUT_MS`, returns the reason.
 */
async function waitForRecovery(
  connection: ConnectionSettings,
  interrupt: AbortSignal | null,
): Promise<string | null> {
  const until = performance.now() + RECOVERY_TIMEOUT_MS;
  for (;;) {
    const problem = unhealthyReason(await fetchClusterReport(connection, STATUS_TIMEOUT_MS));
    if (problem === null || performance.now() > until) return problem;
    await sleepUnlessInterrupted(RECOVERY_POLL_MS, interrupt, 'applied');
  }
}

/**
 * Sleeps for `ms`. If the user interrupts, rejects with an ABORTED error that carries `outcome`, which tells
 * the user whether the drill's fault was already injected.
 */
async function sleepUnlessInterrupted(
  ms: number,
  interrupt: AbortSignal | null,
  outcome: QuorateError['outcome'],
): Promise<void> {
  await sleep(systemClock, ms, interrupt ?? undefined).catch((cause: unknown) => {
    throw new QuorateError('ABORTED', 'interrupted', { outcome, cause });
  });
}

async function collectMeasurements(
  probe: ProbeClient,
  faultAt: number,
  election: ElectionTiming,
): Promise<DrillMeasurements> {
  await probe.stop();
  const { lost, twice } = await probe.verifyWrites();
  const writes = measureClientImpact(probe.writes, faultAt);
  const reads = measureClientImpact(probe.reads, faultAt);
  return {
    ...election,
    rtoMs: Math.max(writes.gapMs, reads.gapMs, writes.slowestMs, reads.slowestMs),
    usualGapMs: Math.max(longestGapBefore(probe.writes, faultAt), longestGapBefore(probe.reads, faultAt)),
    acknowledgedWrites: probe.acknowledged,
    lostWrites: lost.length,
    doubleWrites: twice.length,
    staleReads: probe.stale,
    writes,
    reads,
    pausedMs: probe.pausedMs,
  };
}

// Checks whether the cluster can survive a drill, as far as its status shows. The leader makes its own check
// too.

/** A node that lags by more entries than this prevents a drill. Normal replication lag is far smaller. */
const MAX_LAG_ENTRIES = 1_000;
const MIN_VOTERS = 3;

/** Returns why no drill may begin now, or null if it may. */
export function drillRejectionReason(report: ClusterReport): string | null {
  const { leader } = report;
  const nodes = currentVoters(report);
  const { findings, failedChecks } = diagnose(report);
  // Memory pressure permits the restart that relieves it, but a drill's writes could be rejected.
  const lowMemory = findings.filter(({ cause }) => cause === 'memory-full' || cause === 'memory-pressure');
  const problem = joinFindings([...failedChecks, ...lowMemory]);
  if (problem !== null) return problem;
  if (nodes.length < MIN_VOTERS) return `a ${nodes.length}-node cluster cannot tolerate a node failure`;
  const committed = nodes.find(({ id }) => id === leader)?.status?.commitIndex ?? 0;
  const lagging = nodes.filter(({ status }) => committed - (status?.appliedIndex ?? 0) > MAX_LAG_ENTRIES);
  return lagging.length === 0 ? null : `not caught up: ${lagging.map(({ id }) => id).join(', ')}`;
}

/**
 * Returns the leader, on which the drill will cause the fault. Throws DRILL_REJECTED if the cluster is not
 * fit.
 */
export function requireLeaderForDrill(report: ClusterReport): NodeReport {
  const why = drillRejectionReason(report);
  const leader = report.nodes.find(({ id }) => id === report.leader);
  if (why === null && leader !== undefined) return leader;
  const hint = 'check the nodes with quorate status';
  throw errorWithHint('DRILL_REJECTED', `cannot start a drill: ${why ?? 'there is no leader'}`, hint);
}

// Watches how the other nodes replace the failed leader.

const ELECTION_POLL_MS = 10;
const NODE_TIMEOUT_MS = 1_000;

/**
 * How the leader was replaced. Times are milliseconds since the fault; null for an event that was not
 * observed.
 */
type ElectionTiming = Readonly<Pick<DrillMeasurements, 'noticedMs' | 'electedMs' | 'leader'>>;

/** Polls the status of the other nodes until one of them reports a new leader, or `end` aborts. */
async function measureElection(
  connection: ConnectionSettings,
  { nodes, leader, term }: ClusterReport,
  faultAt: number,
  end: AbortSignal,
): Promise<ElectionTiming> {
  let seen: ElectionTiming = { noticedMs: null, electedMs: null, leader: null };
  const watch = async (client: string): Promise<void> => {
    while (seen.leader === null && !end.aborted) {
      const { status } = await fetchNodeStatus(connection, client, NODE_TIMEOUT_MS);
      const ms = Math.round(performance.now() - faultAt);
      const isNew = status !== null && (status.term > term || status.leader !== leader);
      if (isNew && seen.noticedMs === null) seen = { ...seen, noticedMs: ms };
      if (isNew && status.leader !== null && seen.leader === null) {
        seen = { ...seen, electedMs: ms, leader: status.leader };
      }
      await sleep(systemClock, ELECTION_POLL_MS);
    }
  };
  await Promise.all(nodes.filter(({ id }) => id !== leader).map(({ client }) => watch(client)));
  return seen;
}
