/**
 * The types of settings. Each parses a value from a flag or variable (text) or from a configuration file
 * (JSON), and returns the value or the rule that it violates.
 */
import { isIP } from 'node:net';

import { findMisleadingPath } from '../../base/misleading-text.ts';
import { describeRange, parseQuantity } from '../../base/units.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

export interface PeerAddress {
  readonly id: string;
  readonly address: HostPort;
}

export type ParsedSetting<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly rule: string };

export interface SettingKind<T> {
  /** The placeholder in the help: `--data DIR`. */
  readonly metavar: string;
  parse(raw: unknown): ParsedSetting<T>;
  /** Formats the value as on a command line. */
  show(value: T): string;
  /**
   * Returns why a valid value is probably not what its author meant, such as `ends with whitespace`, or null.
   * Every type that accepts free text needs it.
   */
  whyMisleading?(value: T): string | null;
}

const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;
const NAME_RULE =
  'letters, digits, dots, dashes and underscores, up to 63 characters, starting with a letter or digit';
export const MAX_MEMBERS = 15;
const MEMBERS_RULE = 'every member as ID=HOST:PORT, separated by commas';

const QUANTITIES = { ms: 'duration', bytes: 'size', count: 'count' } as const;

export type SettingUnit = 'ms' | 'bytes' | 'count';

export function isName(raw: unknown): raw is string {
  return typeof raw === 'string' && NAME.test(raw);
}

export const name: SettingKind<string> = {
  metavar: 'NAME',
  parse: (raw) => (isName(raw) ? accept(raw) : reject(NAME_RULE)),
  show: (value) => value,
};

/**
 * The path of a directory. Trailing slashes are removed, so that a suffix such as `.lost` can be appended to
 * the path.
 */
export const dir: SettingKind<string> = {
  metavar: 'DIR',
  parse: (raw) =>
    typeof raw === 'string' && raw.length > 0 && !raw.includes('\0')
      ? accept(raw.replace(/(?<=.)\/+$/u, ''))
      : reject('a directory path'),
  show: (value) => value,
  whyMisleading: findMisleadingPath,
};

export const file: SettingKind<string> = {
  metavar: 'FILE',
  parse: (raw) =>
    typeof raw === 'string' && /^[^\0]*[^\0/]$/u.test(raw) ? accept(raw) : reject('a file path'),
  show: (value) => value,
  whyMisleading: findMisleadingPath,
};

/** Whole numbers. Text may have a unit: `300ms`, `2s`, `1h`, `64KiB`, `1MiB`, `2GiB`. */
export function integer(unit: SettingUnit, min: number, max: number): SettingKind<number> {
  const rule = describeRange(QUANTITIES[unit], min, max);
  return {
    metavar: unit === 'count' ? 'N' : unit.toUpperCase(),
    parse: (raw) => {
      const value = typeof raw === 'string' ? parseQuantity(QUANTITIES[unit], raw, 1) : raw;
      return typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max
        ? accept(value)
        : reject(rule);
    },
    show: (value) => String(value),
  };
}

const BOOLEAN_WORDS = new Map<unknown, boolean>([
  ...[true, 'true', '1', 'yes', 'on'].map((word) => [word, true] as const),
  ...[false, 'false', '0', 'no', 'off'].map((word) => [word, false] as const),
]);

export const toggle: SettingKind<boolean> = {
  metavar: '',
  parse: (raw) => {
    const value = BOOLEAN_WORDS.get(raw);
    return value === undefined ? reject('true or false') : accept(value);
  },
  show: (value) => String(value),
};

export function choice<T extends string>(metavar: string, ...words: readonly T[]): SettingKind<T> {
  return {
    metavar,
    parse: (raw) => {
      const found = words.find((word) => word === raw);
      return found === undefined ? reject(`one of ${words.join(', ')}`) : accept(found);
    },
    show: (value) => value,
  };
}

export const address = addressFromPort(1);
/** An address to listen on. With port 0, the system chooses a free port. */
export const listenAddress = addressFromPort(0);

function addressFromPort(minPort: number): SettingKind<HostPort> {
  const rule = `HOST:PORT with a port from ${minPort} to 65535 (IPv6 in brackets), such as 127.0.0.1:7400, [::1]:7400`;
  return {
    metavar: 'HOST:PORT',
    parse: (raw) => {
      const value = typeof raw === 'string' ? parseAddress(raw) : null;
      return value === null || value.port < minPort ? reject(rule) : accept(value);
    },
    show: formatEndpoint,
  };
}

function parseAddress(text: string): HostPort | null {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([A-Za-z0-9._-]+)):(\d{1,5})$/.exec(text);
  const [, bracketed, plain, digits = ''] = match ?? [];
  const host = bracketed ?? plain;
  const port = Number(digits);
  if (host === undefined || port > 65_535) return null;
  if (bracketed !== undefined && isIP(bracketed) !== 6) return null;
  // A host of only digits and dots must be a valid IPv4 address, so that 127.0.0.300 does not pass as a host
  // name.
  if (/^[\d.]+$/.test(host) && isIP(host) !== 4) return null;
  return { host, port };
}

/** `n1=HOST:7401,n2=HOST:7401` as text, or `{ "n1": "HOST:7401" }` in a file. Sorted by id. */
export const peers: SettingKind<readonly PeerAddress[]> = {
  metavar: 'ID=HOST:PORT,…',
  parse: (raw) => {
    const pairs = withoutDuplicates(splitPairs(raw) ?? []);
    if (pairs.length === 0) return reject(MEMBERS_RULE);
    if (pairs.length > MAX_MEMBERS) return reject(`at most ${MAX_MEMBERS} members`);
    const members: PeerAddress[] = [];
    for (const [id, where] of pairs) {
      const member = parseMember(id, where, members);
      if (typeof member === 'string') return reject(`${MEMBERS_RULE}; ${member}`);
      members.push(member);
    }
    return accept(members.toSorted((a, b) => (a.id < b.id ? -1 : 1)));
  },
  show: (value) => value.map(({ id, address: where }) => `${id}=${formatEndpoint(where)}`).join(','),
};

/**
 * Removes duplicate pairs of id and address. Duplicates occur in Kubernetes, where each node appends itself
 * to a shared list of peers that may already contain it.
 */
function withoutDuplicates<T>(pairs: readonly (readonly [string, T])[]): readonly (readonly [string, T])[] {
  return pairs.filter(
    ([id, where], at) => pairs.findIndex((pair) => pair[0] === id && pair[1] === where) === at,
  );
}

function splitPairs(raw: unknown): readonly (readonly [string, unknown])[] | null {
  if (typeof raw === 'object' && raw !== null && !Array.isArray(raw)) {
    const entries = Object.entries(raw);
    return entries.length === 0 ? null : entries;
  }
  if (typeof raw !== 'string' || raw.trim() === '') return null;
  return raw.split(',').map((part) => {
    const [id = '', ...rest] = part.trim().split('=');
    return [id, rest.join('=')] as const;
  });
}

/** Returns the member, or a sentence that says what is wrong with it. */
function parseMember(id: string, where: unknown, others: readonly PeerAddress[]): PeerAddress | string {
  if (where === '') return `"${id}" has no address`;
  if (!NAME.test(id)) return `"${id}" is not a valid node ID: ${NAME_RULE}`;
  const parsed = address.parse(where);
  if (!parsed.ok) return `the address of ${id} is ${JSON.stringify(where)}; expected ${parsed.rule}`;
  const same = others.find((other) => other.id === id);
  if (same !== undefined) return `${id} is listed twice`;
  const shown = formatEndpoint(parsed.value);
  const duplicate = others.find((other) => formatEndpoint(other.address) === shown);
  if (duplicate !== undefined) return `${duplicate.id} and ${id} have the same address ${shown}`;
  return { id, address: parsed.value };
}

/** Returns the type of a list setting: comma-separated text, or a JSON array in a configuration file. */
export function listOf(item: SettingKind<string>, metavar: string): SettingKind<readonly string[]> {
  return {
    metavar,
    parse: (raw) => {
      const parts = typeof raw === 'string' ? raw.split(',').map((part) => part.trim()) : raw;
      if (!Array.isArray(parts)) return reject('a list');
      const values: string[] = [];
      for (const part of parts.filter((each) => each !== '')) {
        const parsed = item.parse(part);
        if (!parsed.ok) return reject(`a list, each ${parsed.rule}`);
        values.push(parsed.value);
      }
      return accept(values);
    },
    show: (value) => value.join(','),
    whyMisleading: (values) => values.map((each) => item.whyMisleading?.(each)).find(Boolean) ?? null,
  };
}

export const origin: SettingKind<string> = {
  metavar: 'ORIGIN',
  parse: (raw) =>
    typeof raw === 'string' && URL.canParse(raw) && new URL(raw).origin === raw
      ? accept(raw)
      : reject('a browser origin, such as https://app.example.com'),
  show: (value) => value,
};

export const hostName: SettingKind<string> = {
  metavar: 'HOST',
  parse: (raw) =>
    typeof raw === 'string' && /^[A-Za-z0-9][\w.-]{0,253}$/.test(raw)
      ? accept(raw.toLowerCase())
      : reject('a host name without a port'),
  show: (value) => value,
};

/** An address, or a network in the form `10.0.0.0/8`. */
export const network: SettingKind<string> = {
  metavar: 'ADDRESS',
  parse: (raw) =>
    typeof raw === 'string' && isIpOrCidr(raw)
      ? accept(raw)
      : reject('an address, or a network like 10.0.0.0/8 or fd00::/8'),
  show: (value) => value,
};

function isIpOrCidr(text: string): boolean {
  const [start = '', bits, ...rest] = text.split('/');
  const maxBits = isIP(start) === 6 ? 128 : 32;
  const isRange = bits === undefined || (/^\d{1,3}$/u.test(bits) && Number(bits) <= maxBits);
  return isIP(start) !== 0 && isRange && rest.length === 0;
}

function accept<T>(value: T): ParsedSetting<T> {
  return { ok: true, value };
}

function reject(rule: string): { readonly ok: false; readonly rule: string } {
  return { ok: false, rule };
}
