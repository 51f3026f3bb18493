/** Shows that a slow command is alive, whenever it has no task of its own. */
import type { Command } from 'commander';

import { pathOf } from '../terminal/private-output.ts';
import type { Progress } from '../terminal/progress.ts';

const always = (): boolean => true;

/** The commands that can run until they are stopped, and whether a command line does. */
export const ENDLESS_COMMANDS: Readonly<Record<string, (command: Command) => boolean>> = {
  demo: always,
  start: always,
  watch: always,
  lock: always,
  elect: always,
  'lease keep-alive': (command) => command.getOptionValue('once') !== true,
  'snapshot save': (command) => command.getOptionValue('every') !== undefined,
};

/** The task lasts until `progress` is disposed of. */
export function showWaiting(command: Command, progress: Progress): void {
  if (ENDLESS_COMMANDS[pathOf(command).join(' ')]?.(command) === true) return;
  const usesCluster =
    command.options.some(({ long }) => long === '--endpoints') &&
    command.getOptionValue('data') === undefined;
  progress.start({ label: usesCluster ? 'waiting for the cluster' : 'working' });
}
