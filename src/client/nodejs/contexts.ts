/** Finds the named contexts of the command line. The SDK uses none, but must not contradict QUORATE_CONTEXT. */
import { readFileSync } from 'node:fs';
import path from 'node:path';

import { decodeTextFile } from '../../input/text-file.ts';
import { formatEndpoint, parseEndpoints, stripUrlCredentials } from '../../wire/names/endpoints.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Returns null if the environment names no directory for a user's settings, as in many services. */
export function contextsPath(env: Environment): string | null {
  const home = env['HOME'] ?? '';
  const dirs = [env['XDG_CONFIG_HOME'], env['APPDATA'], path.join(home, '.config')];
  const dir = dirs.find((each) => each !== undefined && path.isAbsolute(each));
  return dir === undefined ? null : path.join(dir, 'quorate', 'contexts.json');
}

/** Returns the addresses of a URL in a form that can be compared. */
export function addressesOf(url: string): ReadonlySet<string> {
  const endpoints = parseEndpoints(stripUrlCredentials(url));
  return new Set(endpoints.map((each) => formatEndpoint({ ...each, host: each.host.toLowerCase() })));
}

export function haveSameAddresses(url: string, other: string): boolean {
  return addressesOf(url).symmetricDifference(addressesOf(other)).size === 0;
}

/** Whether the context exists and has the addresses of `url`. The command line explains an invalid file. */
export function contextHasAddresses(env: Environment, name: string, url: string): boolean {
  try {
    const { contexts } = JSON.parse(decodeTextFile(readFileSync(contextsPath(env) ?? '')) ?? '');
    return haveSameAddresses(contexts[name].endpoints, url);
  } catch {
    return false;
  }
}
