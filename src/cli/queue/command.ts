/** Defines `queue …`. */
import { Argument, type Command } from 'commander';

import type { PurgeOptions } from '../../client/coordination/queue.ts';
import type { RunWithClient } from '../command/context.ts';
import { utf8Parser } from '../command/flags.ts';
import { allowEmpty } from '../command/omitted-values.ts';

export function addQueueCommands(parent: Command, run: RunWithClient): readonly Command[] {
  const queue = parent
    .command('queue')
    .summary('Manage work queues, schedules and dead-letter jobs')
    .addHelpText('after', QUEUE_EXAMPLES);
  const list = queue
    .command('list')
    .alias('ls')
    .summary('List queues and their job counts')
    .description(
      'List the queues that have jobs, schedules or workers and whose names begin with PREFIX, with the number of jobs in each state.',
    )
    .addArgument(allowEmpty(new Argument('[PREFIX]')).argParser(utf8Parser('name')).default(''))
    .action(async (prefix: string) => {
      const { printQueues } = await import('./actions.ts');
      await run(list, (session) => printQueues(session, prefix));
    });
  const dead = queue
    .command('dead')
    .summary('List dead-letter jobs and their last errors')
    .description(
      'List jobs that exhausted their attempts, with the time, error and cause of their last failure. --output json includes the stack trace.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .action(async (name: string) => {
      const { printDeadLetterJobs } = await import('./actions.ts');
      await run(dead, (session) => printDeadLetterJobs(session, name));
    });
  const defineChange = (verb: 'retry' | 'remove', summary: string): Command =>
    queue
      .command(verb)
      .summary(summary)
      .description(`${summary}. Exit code 3 if there is no such job.`)
      .argument('<NAME>', '', utf8Parser('name'))
      .argument('[ID]', 'job ID, for example from quorate queue dead')
      .option('--all', 'all dead-letter jobs in the queue')
      .action(
        async (
          name: string,
          id: string | undefined,
          { all = false }: { all?: boolean },
          command: Command,
        ) => {
          if (all !== (id === undefined)) command.error('error: specify either ID or --all');
          const { updateJobs } = await import('./actions.ts');
          await run(command, (session) => updateJobs(session, verb, name, id === undefined ? 'all' : { id }));
        },
      );
  const purge = queue
    .command('purge')
    .summary('Delete all jobs that are not running')
    .description(
      'Delete the waiting, delayed and dead-letter jobs in batches. Running jobs and schedules are not affected.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .option('--status <STATUS>', 'only jobs with this status: waiting, delayed or dead')
    .action(async (name: string, options: PurgeOptions) => {
      const { purgeQueue } = await import('./actions.ts');
      await run(purge, (session) => purgeQueue(session, name, options));
    });
  const schedules = queue
    .command('schedules')
    .summary('List schedules and their next runs')
    .description(
      'List the schedules of a queue. NEXT RUN is in UTC. STATUS describes the next job: delayed (not due yet), waiting (due, but no worker has claimed it) or missing (a running worker will add it).',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .action(async (name: string) => {
      const { printSchedules } = await import('./actions.ts');
      await run(schedules, (session) => printSchedules(session, name));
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
    dead,
    defineChange('retry', 'Retry a dead-letter job and reset its attempts'),
    defineChange('remove', 'Delete a waiting, delayed or dead-letter job'),
    purge,
    schedules,
    unschedule,
  ];
}

const QUEUE_EXAMPLES = `
Examples:
  quorate queue list
  quorate queue dead mails
  quorate queue retry mails 42
  quorate queue remove mails --all
  quorate queue purge mails
  quorate queue schedules reports
  quorate queue unschedule reports nightly`;
