/**
 * The flag `--principal NAME`, which selects all sessions, leases or fenced prefixes that one principal owns.
 */
import { type Command, Option } from 'commander';

export interface PrincipalFlag {
  readonly principal?: string;
}

export function principalFlag(what: string): Option {
  return new Option('--principal <NAME>', `${what}: user:NAME or address:IP`);
}

/**
 * Returns what a command should act on: the single item `one`, or all items of `principal`. Reports a usage
 * error unless exactly one of the two is given.
 */
export function selectItemOrPrincipal<T>(
  command: Command,
  one: T | undefined,
  principal: string | undefined,
  what: string,
): { readonly one: T } | { readonly principal: string } {
  if (one !== undefined && principal === undefined) return { one };
  if (one === undefined && principal !== undefined) return { principal };
  return command.error(`error: specify either ${what} or --principal`);
}
