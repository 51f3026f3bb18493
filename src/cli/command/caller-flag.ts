/** The flag `--caller NAME`, which selects all sessions, leases or fenced prefixes that one client identity owns. */
import type { Command, Option } from 'commander';
import { callFlag } from './flags.ts';

export interface CallerFlag {
  readonly caller?: string;
}

export function callerFlag(what: string): Option {
  return callFlag('--caller <NAME>', `${what}: cert:NAME, token:NAME or address:IP`);
}

/**
 * Returns what a command should act on: the single item `one`, or all items of the client `caller`. Reports a usage
 * error unless exactly one of the two is given.
 */
export function oneOrAll<T>(
  command: Command,
  one: T | undefined,
  caller: string | undefined,
  what: string,
): { readonly one: T } | { readonly caller: string } {
  if (one !== undefined && caller === undefined) return { one };
  if (one === undefined && caller !== undefined) return { caller };
  return command.error(`error: give either ${what} or --caller`);
}
