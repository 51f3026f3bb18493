/** Defines `queue …`. */
import { Argument, type Command } from 'commander';

import type { PurgeOptions } from '../../../client/queues/queue.ts';
import { JOB_STATUSES, type JobStatus, MAX_DELAY_MS } from '../../../wire/keys/queue-keys.ts';
import type { RunWithClient } from '../../arguments/context.ts';
import { choiceParser, integerParser, quantityParser, utf8Parser } from '../../arguments/flags.ts';
import { allowEmpty } from '../../arguments/omitted-values.ts';
import type { PushFlags } from './actions.ts';

export function addQueueCommands(parent: Command, run: RunWithClient): readonly Command[] {
  const queue = parent
    .command('queue')
    .summary('Manage work queues, their jobs and schedules')
    .addHelpText('after', QUEUE_EXAMPLES);
  const list = queue
    .command('list')
    .alias('ls')
    .summary('List queues and their job counts')
    .description(
      'List the queues whose names begin with PREFIX, with the number of jobs in each state. A queue exists while it has jobs, schedules or workers, or is paused.',
    )
    .addArgument(allowEmpty(new Argument('[PREFIX]')).argParser(utf8Parser('name')).default(''))
    .action(async (prefix: string) => {
      const { printQueues } = await import('./listings.ts');
      await run(list, (session) => printQueues(session, prefix));
    });
  const jobs = queue
    .command('jobs')
    .summary('List jobs, and the workers that run them')
    .description(
      'List the jobs of a queue, the running ones first. ATTEMPTS counts the failed attempts. HOLDER is the label of the worker, by default its host name and process ID. A job that changes its status during the listing can appear twice or not at all.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .option(
      '--status <STATUS>',
      'only jobs with this status: waiting, delayed, running or dead',
      choiceParser(...JOB_STATUSES),
    )
    .action(async (name: string, { status }: { status?: JobStatus }) => {
      const { printJobs } = await import('./listings.ts');
      await run(jobs, (session) => printJobs(session, name, status));
    });
  const push = queue
    .command('push')
    .summary('Add a job')
    .description(
      'Add a job, and print its ID. VALUE is stored as it is, so write JSON for workers that use the JSON codec.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .argument('<VALUE>', 'the payload, or - to read it from standard input', utf8Parser('value'))
    .option('--allow-empty', 'accept an empty VALUE, or standard input that is empty or only whitespace')
    .option('--type <TYPE>', 'the label that the worker reads as job.type', utf8Parser('name'))
    .option(
      '--delay <TIME>',
      'start the job after this time, such as 30s or 1h',
      quantityParser('duration', 0, MAX_DELAY_MS),
    )
    .option(
      '--dedup-id <ID>',
      'add no job if one with this ID exists, or was added within an hour',
      utf8Parser('name'),
    )
    .option('--max-attempts <N>', "the number of attempts; default: the worker's setting", integerParser(1))
    .action(async (name: string, value: string, flags: PushFlags) => {
      const { pushJob } = await import('./actions.ts');
      await run(push, async (session) => {
        await pushJob(session, name, value === '-' ? await session.stdin() : value, flags);
      });
    });
  const pause = queue
    .command('pause')
    .summary('Stop starting jobs')
    .description(
      'Pause a queue until quorate queue resume. No worker gets a job, running jobs finish, pushes succeed, and waiting jobs use up no attempts.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .action(async (name: string) => {
      const { pauseQueue } = await import('./actions.ts');
      await run(pause, (session) => pauseQueue(session, name));
    });
  const resume = queue
    .command('resume')
    .summary('Resume a paused queue')
    .description('Resume a paused queue. Its workers start the waiting jobs immediately.')
    .argument('<NAME>', '', utf8Parser('name'))
    .action(async (name: string) => {
      const { resumeQueue } = await import('./actions.ts');
      await run(resume, (session) => resumeQueue(session, name));
    });
  const dead = queue
    .command('dead')
    .summary('List dead-letter jobs and their last errors')
    .description(
      'List jobs that exhausted their attempts, with the time, error and cause of their last failure. --output json includes the stack trace.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .action(async (name: string) => {
      const { printDeadLetterJobs } = await import('./listings.ts');
      await run(dead, (session) => printDeadLetterJobs(session, name));
    });
  const defineChange = (verb: 'retry' | 'remove', summary: string, exitCodes: string): Command =>
    queue
      .command(verb)
      .summary(summary)
      .description(`${summary}. ${exitCodes}`)
      .argument('<NAME>', '', utf8Parser('name'))
      .argument('[ID]', 'job ID, from quorate queue jobs')
      .option('--all', 'all dead-letter jobs in the queue')
      .action(
        async (
          name: string,
          id: string | undefined,
          { all = false }: { all?: boolean },
          command: Command,
        ) => {
          if (all !== (id === undefined)) command.error('error: specify either ID or --all');
          const actions = await import('./actions.ts');
          await run(command, (session) =>
            id === undefined
              ? actions[`${verb}DeadLetters`](session, name)
              : actions[`${verb}Job`](session, name, id),
          );
        },
      );
  const purge = queue
    .command('purge')
    .summary('Delete all jobs that are not running')
    .description(
      'Delete the waiting, delayed and dead-letter jobs in batches. Running jobs and schedules are not affected.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .option(
      '--status <STATUS>',
      'only jobs with this status: waiting, delayed or dead',
      choiceParser('waiting', 'delayed', 'dead'),
    )
    .action(async (name: string, options: PurgeOptions) => {
      const { purgeQueue } = await import('./actions.ts');
      await run(purge, (session) => purgeQueue(session, name, options));
    });
  const schedules = queue
    .command('schedules')
    .summary('List schedules with their next and last runs')
    .description(
      'List the schedules of a queue. Times are in UTC. STATUS describes the next job: delayed (not due yet), waiting (due, but no worker has claimed it) or missing (a running worker will add it). RESULT describes the job of the last run: running, retrying, done, dead or removed.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .action(async (name: string) => {
      const { printSchedules } = await import('./listings.ts');
      await run(schedules, (session) => printSchedules(session, name));
    });
  const runNow = queue
    .command('run')
    .summary('Run a schedule now')
    .description(
      'Add a job of a schedule that is due immediately, and print its ID. The next run keeps its time. Exit code 3 if there is no such schedule.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .argument('<SCHEDULE>', 'schedule name, from quorate queue schedules', utf8Parser('name'))
    .action(async (name: string, schedule: string) => {
      const { runSchedule } = await import('./actions.ts');
      await run(runNow, (session) => runSchedule(session, name, schedule));
    });
  const unschedule = queue
    .command('unschedule')
    .summary('Delete a schedule and its next job')
    .description(
      'Delete a schedule and its next job. An application that calls queue.schedule at startup creates it again. Exit code 3 if there is no such schedule.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .argument('<SCHEDULE>', 'schedule name, from quorate queue schedules', utf8Parser('name'))
    .action(async (name: string, schedule: string) => {
      const { removeSchedule } = await import('./actions.ts');
      await run(unschedule, (session) => removeSchedule(session, name, schedule));
    });
  return [
    list,
    jobs,
    push,
    pause,
    resume,
    dead,
    defineChange(
      'retry',
      'Retry a dead-letter job and reset its attempts',
      'Exit code 3 if there is no such job.',
    ),
    defineChange(
      'remove',
      'Delete a waiting, delayed or dead-letter job',
      'Exit code 3 if there is no such job, and 4 if it is running.',
    ),
    purge,
    schedules,
    runNow,
    unschedule,
  ];
}

const QUEUE_EXAMPLES = `
Examples:
  quorate queue list
  quorate queue jobs mails --status running
  quorate queue push mails '{"to": "ada@example.org"}'
  quorate queue pause mails
  quorate queue dead mails
  quorate queue retry mails 42
  quorate queue remove mails --all
  quorate queue purge mails
  quorate queue schedules reports
  quorate queue run reports nightly
  quorate queue unschedule reports nightly`;
