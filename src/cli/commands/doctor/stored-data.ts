/**
 * Finds paused queues, and the stored schedules and access rules that would be rejected as new input. No status
 * contains them, so `doctor` reads them as a client, and skips what its user may not read.
 */
import { shellQuote } from '../../../base/printable.ts';
import { whyScheduleMisleads } from '../../../client/arguments/misleading-cron.ts';
import type { Db, QueueSummary } from '../../../client/index.ts';
import type { Finding, FindingCause } from '../../../health/finding-causes.ts';
import { findMisleadingGrants } from '../../../server/access/authorization/grant-syntax.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { connectWithDeadlines } from '../../arguments/client-flags.ts';
import type { RequestContext } from '../../cluster/connection.ts';
import { fetchAccess } from '../access/access-client.ts';

type Problem = Pick<Finding, 'what' | 'command'>;

/** The number of findings per cause that are listed one by one. */
const MAX_LISTED = 100;
/** The number of queues whose schedules are read concurrently. */
const PAGE_QUEUES = 32;

/** Takes at most about `timeoutMs`, however many schedules there are. */
export async function checkStoredData(context: RequestContext): Promise<readonly Finding[]> {
  const findings = await Promise.all([checkQueues(context), checkRules(context)]);
  return findings.flat();
}

async function checkQueues({ connection, timeoutMs }: RequestContext): Promise<readonly Finding[]> {
  await using db = await connectWithDeadlines(connection, timeoutMs);
  // A listener turns off the SDK's outage warning.
  db.onServiceChange(() => {});
  const signal = AbortSignal.timeout(timeoutMs);
  const paused: QueueSummary[] = [];
  const problems: string[] = [];
  const unchecked: string[] = [];
  let queue: string | undefined;
  try {
    let after: string | undefined;
    do {
      const { items, next } = await db.listQueues({ after, limit: PAGE_QUEUES, signal });
      queue = items[0]?.name ?? queue;
      paused.push(...items.filter(({ isPaused }) => isPaused));
      await Promise.all(items.map(({ name }) => checkSchedules(db, name, signal, problems)));
      after = next;
    } while (after !== undefined);
  } catch (error) {
    if (!QuorateError.is(error)) throw error;
    // If not even the first page was readable, the permission is missing, or other findings name the cause.
    const reason = signal.aborted ? 'the time ran out; raise --timeout to check them all' : error.message;
    if (queue !== undefined) {
      unchecked.push(`not all schedules and pauses from queue "${queue}" on were checked: ${reason}`);
    }
  }
  const pauses = paused.map(({ name, waiting }) => ({
    what: `queue "${name}" is paused; waiting jobs: ${waiting}`,
    command: `quorate queue resume ${shellQuote(name)}`,
  }));
  return [
    ...toFindings('queue-paused', pauses),
    ...toFindings('schedule-misleading', problems.map(withoutCommand)),
    ...toFindings('schedules-unchecked', unchecked.map(withoutCommand)),
  ];
}

async function checkSchedules(db: Db, queue: string, signal: AbortSignal, problems: string[]): Promise<void> {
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
    return toFindings('rule-misleading', problems.map(withoutCommand));
  } catch (error) {
    if (QuorateError.is(error)) return [];
    throw error;
  }
}

function withoutCommand(what: string): Problem {
  return { what, command: null };
}

function toFindings(cause: FindingCause, problems: readonly Problem[]): readonly Finding[] {
  const listed = problems.toSorted((a, b) => (a.what < b.what ? -1 : 1)).slice(0, MAX_LISTED);
  if (problems.length > MAX_LISTED) {
    listed.push(withoutCommand(`${problems.length - MAX_LISTED} more like these are not listed`));
  }
  return listed.map((problem) => ({ cause, nodes: [], ...problem }));
}
