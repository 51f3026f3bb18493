/** Defines `queue …`. */
import type { Command } from 'commander';
import type { RunWithClient } from '../command/context.ts';
import { flagWithoutEnv, utf8Parser } from '../command/flags.ts';

export function addQueueCommands(parent: Command, run: RunWithClient): readonly Command[] {
  const queue = parent
    .command('queue')
    .summary('list work queues, and retry or remove their dead jobs')
    .addHelpText('after', QUEUE_EXAMPLES);
  const list = queue
    .command('list')
    .alias('ls')
    .summary('list the queues with their counts')
    .description(
      'List the queues that have jobs or workers and whose names begin with PREFIX, with the number of jobs in each state.',
    )
    .argument('[PREFIX]', '', utf8Parser('name'), '')
    .action(async (prefix: string) => {
      const { printQueues } = await import('./actions.ts');
      await run(list, (session) => printQueues(session, prefix));
    });
  const dead = queue
    .command('dead')
    .summary('list the jobs that have no attempts left, with their last errors')
    .description(
      'List the jobs that have no attempts left, with the time, error and cause of their last failure. --output json adds the stack.',
    )
    .argument('<NAME>', '', utf8Parser('name'))
    .action(async (name: string) => {
      const { printDeadJobs } = await import('./actions.ts');
      await run(dead, (session) => printDeadJobs(session, name));
    });
  const defineChange = (verb: 'retry' | 'remove', summary: string): Command =>
    queue
      .command(verb)
      .summary(summary)
      .description(
        `${summary.replace(/^./u, (first) => first.toUpperCase())}. Exit code 3 if no dead job has this id.`,
      )
      .argument('<NAME>', '', utf8Parser('name'))
      .argument('[ID]', 'as quorate queue dead shows it')
      .addOption(flagWithoutEnv('--all', 'all dead jobs of the queue'))
      .action(
        async (
          name: string,
          id: string | undefined,
          { all = false }: { all?: boolean },
          command: Command,
        ) => {
          if (all !== (id === undefined)) command.error('error: give either ID or --all');
          const { changeDeadJobs } = await import('./actions.ts');
          await run(command, (session) =>
            changeDeadJobs(session, verb, name, id === undefined ? 'all' : { id }),
          );
        },
      );
  return [
    list,
    dead,
    defineChange('retry', 'give a dead job all its attempts again'),
    defineChange('remove', 'delete a dead job'),
  ];
}

const QUEUE_EXAMPLES = `
Examples:
  quorate queue list
  quorate queue dead mails
  quorate queue retry mails 42
  quorate queue remove mails --all`;
