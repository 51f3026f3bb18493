/**
 * The access rules: who may do what. A line names a caller and then what it may do. `#` begins a comment.
 *
 *   cert:app       read config/*  readwrite builds/*  lock nightly
 *   token:backup   snapshot
 *   token:grafana  observe
 *   cert:ops       all
 *   *              read public/*
 *
 *   caller         cert:NAME, token:NAME or address:ADDRESS, as `kv/contract/caller.ts` explains; a star at the end
 *                  matches any suffix
 *   read KEYS      get, scan, watch, and compare
 *   write KEYS     put and delete. Conditions, previous values and counters need `read`, too
 *   readwrite KEYS both
 *   lock NAME      take the lock; NAME* is a prefix. `election`, `semaphore`, `barrier` and `queue` work alike
 *   observe        status, events, metrics, and lists of sessions, leases and fences
 *   snapshot       save a backup of all data. Includes `observe`, which is needed to choose a node for the backup
 *   all            everything: also members, leadership, drills, compaction, fences, and leases of others
 *
 * If several lines match a caller, the caller has the rights of all those lines.
 */
import { createHash } from 'node:crypto';
import type { Caller } from '../../kv/contract/caller.ts';
import { textRange } from '../../kv/tables/key-text.ts';
import { QuorateError } from '../../wire/errors.ts';
import { NODE_RECORDS } from '../../wire/keys/node-records.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';
import { type LineKind, lineOf } from '../../wire/keys/ticket-prefixes.ts';
import { callerOf } from '../config/caller-weights.ts';
import { nearest } from '../config/spelling.ts';
import { parseKeys, parsePattern } from '../config/keys-text.ts';
import type { Need } from './needs.ts';
import { Rights } from './rights.ts';

export interface Rule {
  /** The line number in the rules file, starting at 1. */
  readonly line: number;
  /** The caller that the rule applies to, or a prefix of callers if `isPrefix`. */
  readonly caller: string;
  readonly isPrefix: boolean;
  /** The text of the rights, as written in the rules file. */
  readonly rights: string;
  readonly grants: readonly Need[];
}

/** The maximum number of callers whose rights are cached. Rights are cached because every request needs them. */
const KEPT_MAX = 4_096;

export class AccessRules {
  readonly rules: readonly Rule[];
  /** A hash of the rules, for comparing them between nodes. Comments and whitespace do not affect it. */
  readonly digest: string;
  readonly #rights = new Map<Caller, Rights | null>();

  private constructor(rules: readonly Rule[], digest: string) {
    this.rules = rules;
    this.digest = digest;
  }

  /** Parses a rules file. Throws CONFIG_INVALID with the name `file`, the line and the column of the first error. */
  static parse(text: string, file: string): AccessRules {
    const lines = text.split('\n').map((line, at) => ({ number: at + 1, words: wordsIn(line) }));
    const used = lines.filter(({ words }) => words.length > 0);
    const rules = used.map(({ number, words }) => ruleOf(words, { file, line: number }));
    const plain = used.map(({ words }) => words.map((word) => word.text).join(' ')).join('\n');
    return new AccessRules(rules, createHash('sha256').update(plain).digest('hex').slice(0, 12));
  }

  /** Returns the rights of a caller, or null if the caller may do everything. */
  rightsOf(caller: Caller): Rights | null {
    if (caller === 'node') return null;
    const known = this.#rights.get(caller);
    if (known !== undefined) return known;
    if (this.#rights.size === KEPT_MAX) this.#rights.clear();
    const rules = this.rulesFor(caller);
    const grants = rules.flatMap((rule) => rule.grants);
    const hasAll = grants.some(({ right }) => right === 'all');
    const rights = hasAll ? null : new Rights(caller, rules.length === 0 ? null : grants);
    this.#rights.set(caller, rights);
    return rights;
  }

  rulesFor(caller: Caller): readonly Rule[] {
    return this.rules.filter((rule) =>
      rule.isPrefix ? caller.startsWith(rule.caller) : caller === rule.caller,
    );
  }
}

interface Word {
  readonly text: string;
  /** The column at which the word begins, starting at 1. */
  readonly column: number;
}

interface Place {
  readonly file: string;
  readonly line: number;
}

/**
 * Matches one word of a line. Quoted text may contain spaces. `#` begins a comment only at the beginning of a word,
 * because keys may contain `#`.
 */
const WORD = /#[^]*|(?:"(?:[^"\\]|\\.)*"|[^\s"])+|"\S*/gu;

function wordsIn(line: string): readonly Word[] {
  return Array.from(line.matchAll(WORD), ({ 0: text, index }) => ({ text, column: index + 1 })).filter(
    ({ text }) => !text.startsWith('#'),
  );
}

const CALLER = /^(?:(?:cert|token|address):[!-~]*|\*)$/u;

function ruleOf(words: readonly Word[], place: Place): Rule {
  const [caller, ...rest] = words;
  if (caller === undefined) throw new Error('a rule has a caller');
  const isPrefix = caller.text.endsWith('*');
  const name = isPrefix ? caller.text.slice(0, -1) : callerOf(caller.text);
  if (name === null || !CALLER.test(caller.text)) {
    const message = `"${caller.text}" is not a caller; use cert:NAME, token:NAME, address:ADDRESS or *`;
    throw invalid(place, caller, message);
  }
  if (rest.length === 0) throw invalid(place, caller, `${caller.text} has no rights; remove the line`);
  const rights = rest.map(({ text }) => text).join(' ');
  return { line: place.line, caller: name, isPrefix, rights, grants: grantsIn(rest, place) };
}

function grantsIn(words: readonly Word[], place: Place): readonly Need[] {
  const grants: Need[] = [];
  const rest = words.values();
  for (const word of rest) {
    const right = RIGHTS.get(word.text);
    if (right === undefined) throw invalid(place, word, unknownRight(word.text));
    if (right.of === null) {
      grants.push(...right.grants);
      continue;
    }
    const next = rest.next().value;
    const found = next === undefined ? null : right.grants(next.text);
    if (found === null) {
      const what = next === undefined ? 'but the line ends' : `not ${next.text}`;
      throw invalid(place, next ?? word, `${word.text} needs ${right.of}, ${what}`);
    }
    grants.push(...found);
  }
  return grants;
}

/** The syntax of a right. `of` describes its argument for error messages, and is null if it takes no argument. */
type RightForm =
  | { readonly of: null; readonly grants: readonly Need[] }
  | { readonly of: string; readonly grants: (text: string) => readonly Need[] | null };

const LINE_KINDS = ['lock', 'election', 'semaphore', 'barrier', 'queue'] as const satisfies LineKind[];

/**
 * The permissions that the right `observe` grants. They include reading the stored records of drills, failovers and
 * backups, which `quorate report` needs.
 */
const OBSERVE: readonly Need[] = [
  { right: 'observe' },
  ...NODE_RECORDS.map(
    (prefix): Need => ({ right: 'read', keys: textRange(prefixRange(Buffer.from(prefix))) }),
  ),
];

const RIGHTS: ReadonlyMap<string, RightForm> = new Map<string, RightForm>([
  ['read', onKeys('read')],
  ['write', onKeys('write')],
  ['readwrite', onKeys('read', 'write')],
  ...LINE_KINDS.map((kind) => [kind, onLine(kind)] as const),
  ['observe', { of: null, grants: OBSERVE }],
  ['snapshot', { of: null, grants: [{ right: 'snapshot' }, ...OBSERVE] }],
  ['all', { of: null, grants: [{ right: 'all' }] }],
]);

function onKeys(...rights: readonly ('read' | 'write')[]): RightForm {
  const grants = (text: string): readonly Need[] | null => {
    const keys = parseKeys(text);
    return keys === null ? null : rights.map((right) => ({ right, keys }));
  };
  return { of: 'a key such as config/db, or a prefix such as config/*', grants };
}

/**
 * Returns the definition of an access right such as `lock NAME` or `election NAME`. The right grants read and write
 * access to the keys that store the named lock or election (wire/keys/ticket-prefixes.ts).
 */
function onLine(kind: LineKind): RightForm {
  const grants = (text: string): readonly Need[] | null => {
    const pattern = parsePattern(text);
    if (pattern === null) return null;
    const name = Buffer.from(pattern.key).toString('utf8');
    // Compute the range of keys that store the named lock (or election, and so on). `lineOf` returns their key prefix,
    // which ends with `name#`. For a pattern such as `jobs/*` or `*`, the `#` must be removed. The name may then also
    // be empty, and `lineOf` refuses an empty name. So pass the name with a placeholder `.` appended, and remove the
    // last two bytes (`.#`) from the result.
    const keys = textRange(
      prefixRange(pattern.isPrefix ? lineOf(kind, `${name}.`).subarray(0, -2) : lineOf(kind, name)),
    );
    return [
      { right: 'read', keys },
      { right: 'write', keys },
    ];
  };
  return { of: `the name of a ${kind}, or the beginning of names such as jobs/*`, grants };
}

function unknownRight(text: string): string {
  const names = [...RIGHTS.keys()];
  const near = nearest(text, names);
  const rest = near === null ? `the rights are ${names.join(', ')}` : `did you mean ${near}?`;
  return `"${text}" is not a right; ${rest}`;
}

function invalid({ file, line }: Place, { column }: Word, what: string): QuorateError {
  return new QuorateError('CONFIG_INVALID', `${file}:${line}:${column}: ${what}`);
}
