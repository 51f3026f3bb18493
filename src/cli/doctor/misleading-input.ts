/**
 * Finds the stored schedules and access rules that would be rejected as new input. No status contains them, so
 * `doctor` reads them as a client, and skips what its user may not read.
 */
import { whyScheduleMisleads } from '../../client/arguments/misleading-cron.ts';
import type { Db } from '../../client/index.ts';
import type { Finding, FindingCause } from '../../health/finding-causes.ts';
import { findMisleadingGrants } from '../../server/access/authorization/grant-syntax.ts';
import { QuorateError } from '../../wire/errors.ts';
import { fetchAccess } from '../access/access-client.ts';
import type { RequestContext } from '../cluster/connection.ts';
import { connectWithDeadlines } from '../command/client-flags.ts';

/** The number of findings per cause that are listed one by one. */
const MAX_LISTED = 100;
/** The number of queues whose schedules are read concurrently. */
const PAGE_QUEUES = 32;

/** Takes at most about `timeoutMs`, however many schedules there are. */
export async function findMisleadingInput(context: RequestContext): Promise<readonly Finding[]> {
  const findings = await Promise.all([checkSchedules(context), checkRules(context)]);
  return findings.flat();
}

async function checkSchedules({ connection, timeoutMs }: RequestContext): Promise<readonly Finding[]> {
  await using db = await connectWithDeadlines(connection, timeoutMs);
  // A listener turns off the SDK's outage warning.
  db.onServiceChange(() => {});
  const signal = AbortSignal.timeout(timeoutMs);
  const problems: string[] = [];
  const unchecked: string[] = [];
  let queue: string | undefined;
  try {
    let after: string | undefined;
    do {
      const { items, next } = await db.listQueues({ after, limit: PAGE_QUEUES, signal });
      queue = items[0]?.name ?? queue;
      await Promise.all(items.map(({ name }) => checkQueue(db, name, signal, problems)));
      after = next;
    } while (after !== undefined);
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    // If not even the first page was readable, the permission is missing, or other findings name the cause.
    const reason = signal.aborted ? 'the time ran out; raise --timeout to check them all' : error.message;
    if (queue !== undefined) {
      unchecked.push(`not all schedules from queue "${queue}" on were checked: ${reason}`);
    }
  }
  return [...toFindings('schedule-misleading', problems), ...toFindings('schedules-unchecked', unchecked)];
}

async function checkQueue(db: Db, queue: string, signal: AbortSignal, problems: string[]): Promise<void> {
  for await (const schedule of db.queue(queue).schedules({ signal })) {
    const reason = whyScheduleMisleads(schedule);
    if (reason === null) continue;
    problems.push(`schedule "${schedule.name}" of queue "${queue}": ${reason}`);
  }
}

async function checkRules(context: RequestContext): Promise<readonly Finding[]> {
  try {
    const { rules } = (await fetchAccess(context)).state;
    const problems = [...rules.roles].flatMap(([role, grants]) =>
      findMisleadingGrants([...grants.values()]).map(
        ({ permission, reason }) =>
          `the permission ${permission} of ${role} is misleading: ${reason}. Unless it is meant literally, correct it with quorate access apply`,
      ),
    );
    return toFindings('rule-misleading', problems);
  } catch (error) {
    if (QuorateError.is(error)) return [];
    throw error;
  }
}

function toFindings(cause: FindingCause, problems: readonly string[]): readonly Finding[] {
  const listed = problems.toSorted().slice(0, MAX_LISTED);
  if (problems.length > MAX_LISTED) {
    listed.push(`${problems.length - MAX_LISTED} more like these are not listed`);
  }
  return listed.map((what) => ({ cause, nodes: [], what, command: null }));
}
