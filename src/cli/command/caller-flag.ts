/** The flag `--caller NAME`, for commands about the sessions, leases and fences of a caller. */
import type { Command, Option } from 'commander';
import { callFlag } from './flags.ts';

export interface CallerFlag {
  readonly caller?: string;
}

export function callerFlag(what: string): Option {
  return callFlag('--caller <NAME>', `${what}: cert:NAME, token:NAME or address:IP`);
}

/** Returns either the single item `one` or the `--caller` name. Reports a usage error unless exactly one is given. */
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
