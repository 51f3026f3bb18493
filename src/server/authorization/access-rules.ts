/**
 * The access rules: who may do what. A line names a principal and then what it may do. `#` begins a comment.
 *
 *   cert:app       read config/*  readwrite builds/*  lock nightly
 *   token:backup   snapshot
 *   token:grafana  observe
 *   cert:ops       all
 *   *              read public/*
 *
 *   principal      cert:NAME, token:NAME or address:ADDRESS, as `kv/contract/principal.ts` explains; a star at the end
 *                  matches any suffix
 *   read KEYS      get, scan, watch, and compare
 *   write KEYS     put and delete. Conditions, previous values and counters need `read`, too
 *   readwrite KEYS both
 *   lock NAME      take the lock; NAME* is a prefix. `election`, `semaphore`, `barrier` and `queue` work alike
 *   observe        status, events, metrics, and lists of sessions, leases and fences
 *   snapshot       save a backup of all data. Includes `observe`, which is needed to choose a node for the backup
 *   all            everything: also members, leadership, drills, compaction, fences, and leases of others
 *
 * If several lines match a principal, the principal has the rights of all those lines.
 */
import { createHash } from 'node:crypto';
import type { Principal } from '../../kv/contract/principal.ts';
import { toLatin1Range } from '../../kv/tables/key-text.ts';
import { QuorateError } from '../../wire/errors.ts';
import { NODE_RECORD_PREFIXES } from '../../wire/keys/system-key-prefixes.ts';
import { prefixRange } from '../../wire/keys/ranges.ts';
import { type WaitQueueKind, waitQueuePrefix } from '../../wire/keys/wait-queue-keys.ts';
import { parsePrincipal } from '../config/principal-weights.ts';
import { closestSpelling } from '../config/spelling.ts';
import { parseKeyRange, parsePattern } from '../config/key-patterns.ts';
import type { AccessRight } from './required-rights.ts';
import { Rights } from './rights.ts';

export interface AccessRule {
  /** The line number in the rules file, starting at 1. */
  readonly line: number;
  /** The principal that the rule applies to, or a prefix of principals if `isPrefix`. */
  readonly principal: string;
  readonly isPrefix: boolean;
  /** The text of the rights, as written in the rules file. */
  readonly rights: string;
  readonly grants: readonly AccessRight[];
}

/** The maximum number of principals whose rights are cached. Rights are cached because every request needs them. */
const MAX_CACHED_PRINCIPALS = 4_096;

export class AccessRules {
  readonly rules: readonly AccessRule[];
  /** A hash of the rules, for comparing them between nodes. Comments and whitespace do not affect it. */
  readonly digest: string;
  readonly #rights = new Map<Principal, Rights | null>();

  private constructor(rules: readonly AccessRule[], digest: string) {
    this.rules = rules;
    this.digest = digest;
  }

  /** Parses a rules file. Throws CONFIG_INVALID with the name `file`, the line and the column of the first error. */
  static parse(text: string, file: string): AccessRules {
    const lines = text.split('\n').map((line, at) => ({ number: at + 1, words: splitWords(line) }));
    const used = lines.filter(({ words }) => words.length > 0);
    const rules = used.map(({ number, words }) => parseRule(words, { file, line: number }));
    const plain = used.map(({ words }) => words.map((word) => word.text).join(' ')).join('\n');
    return new AccessRules(rules, createHash('sha256').update(plain).digest('hex').slice(0, 12));
  }

  /** Returns the rights of a principal, or null if the principal may do everything. */
  rightsOf(principal: Principal): Rights | null {
    if (principal === 'node') return null;
    const known = this.#rights.get(principal);
    if (known !== undefined) return known;
    if (this.#rights.size === MAX_CACHED_PRINCIPALS) this.#rights.clear();
    const rules = this.rulesFor(principal);
    const grants = rules.flatMap((rule) => rule.grants);
    const hasAll = grants.some(({ right }) => right === 'all');
    const rights = hasAll ? null : new Rights(principal, rules.length === 0 ? null : grants);
    this.#rights.set(principal, rights);
    return rights;
  }

  rulesFor(principal: Principal): readonly AccessRule[] {
    return this.rules.filter((rule) =>
      rule.isPrefix ? principal.startsWith(rule.principal) : principal === rule.principal,
    );
  }
}

interface RuleWord {
  readonly text: string;
  /** The column at which the word begins, starting at 1. */
  readonly column: number;
}

interface SourceLine {
  readonly file: string;
  readonly line: number;
}

/**
 * Matches one word of a line. Quoted text may contain spaces. `#` begins a comment only at the beginning of a word,
 * because keys may contain `#`.
 */
const WORD = /#[^]*|(?:"(?:[^"\\]|\\.)*"|[^\s"])+|"\S*/gu;

function splitWords(line: string): readonly RuleWord[] {
  return Array.from(line.matchAll(WORD), ({ 0: text, index }) => ({ text, column: index + 1 })).filter(
    ({ text }) => !text.startsWith('#'),
  );
}

const PRINCIPAL = /^(?:(?:cert|token|address):[!-~]*|\*)$/u;

function parseRule(words: readonly RuleWord[], source: SourceLine): AccessRule {
  const [principal, ...rest] = words;
  if (principal === undefined) throw new Error('an access rule must begin with a principal');
  const isPrefix = principal.text.endsWith('*');
  const name = isPrefix ? principal.text.slice(0, -1) : parsePrincipal(principal.text);
  if (name === null || !PRINCIPAL.test(principal.text)) {
    const message = `"${principal.text}" is not a principal; use cert:NAME, token:NAME, address:ADDRESS or *`;
    throw syntaxError(source, principal, message);
  }
  if (rest.length === 0)
    throw syntaxError(source, principal, `${principal.text} has no rights; remove the line`);
  const rights = rest.map(({ text }) => text).join(' ');
  return { line: source.line, principal: name, isPrefix, rights, grants: parseGrants(rest, source) };
}

function parseGrants(words: readonly RuleWord[], source: SourceLine): readonly AccessRight[] {
  const grants: AccessRight[] = [];
  const rest = words.values();
  for (const word of rest) {
    const right = RIGHTS.get(word.text);
    if (right === undefined) throw syntaxError(source, word, unknownRightMessage(word.text));
    if (right.argument === null) {
      grants.push(...right.grants);
      continue;
    }
    const next = rest.next().value;
    const found = next === undefined ? null : right.grants(next.text);
    if (found === null) {
      const what = next === undefined ? 'but the line ends' : `not ${next.text}`;
      throw syntaxError(source, next ?? word, `${word.text} needs ${right.argument}, ${what}`);
    }
    grants.push(...found);
  }
  return grants;
}

/** The syntax of a right. `argument` describes its argument for error messages, and is null if it takes no argument. */
type RightSyntax =
  | { readonly argument: null; readonly grants: readonly AccessRight[] }
  | { readonly argument: string; readonly grants: (text: string) => readonly AccessRight[] | null };

const WAIT_QUEUE_KINDS = [
  'lock',
  'election',
  'semaphore',
  'barrier',
  'queue',
] as const satisfies WaitQueueKind[];

/**
 * The permissions that the right `observe` grants. They include reading the stored records of drills, failovers and
 * backups, which `quorate report` needs.
 */
const OBSERVE: readonly AccessRight[] = [
  { right: 'observe' },
  ...NODE_RECORD_PREFIXES.map(
    (prefix): AccessRight => ({ right: 'read', keys: toLatin1Range(prefixRange(Buffer.from(prefix))) }),
  ),
];

const RIGHTS: ReadonlyMap<string, RightSyntax> = new Map<string, RightSyntax>([
  ['read', keyRightSyntax('read')],
  ['write', keyRightSyntax('write')],
  ['readwrite', keyRightSyntax('read', 'write')],
  ...WAIT_QUEUE_KINDS.map((kind) => [kind, waitQueueRightSyntax(kind)] as const),
  ['observe', { argument: null, grants: OBSERVE }],
  ['snapshot', { argument: null, grants: [{ right: 'snapshot' }, ...OBSERVE] }],
  ['all', { argument: null, grants: [{ right: 'all' }] }],
]);

function keyRightSyntax(...rights: readonly ('read' | 'write')[]): RightSyntax {
  const grants = (text: string): readonly AccessRight[] | null => {
    const keys = parseKeyRange(text);
    return keys === null ? null : rights.map((right) => ({ right, keys }));
  };
  return { argument: 'a key such as config/db, or a prefix such as config/*', grants };
}

/**
 * Returns the definition of an access right such as `lock NAME` or `election NAME`. The right grants read and write
 * access to the keys that store the named lock or election (wire/keys/wait-queue-keys.ts).
 */
function waitQueueRightSyntax(kind: WaitQueueKind): RightSyntax {
  const grants = (text: string): readonly AccessRight[] | null => {
    const pattern = parsePattern(text);
    if (pattern === null) return null;
    const name = Buffer.from(pattern.key).toString('utf8');
    // Compute the range of keys that store the named lock (or election, and so on). `lineOf` returns their key prefix,
    // which ends with `name#`. For a pattern such as `jobs/*` or `*`, the `#` must be removed. The name may then also
    // be empty, and `lineOf` refuses an empty name. So pass the name with a placeholder `.` appended, and remove the
    // last two bytes (`.#`) from the result.
    const keys = toLatin1Range(
      prefixRange(
        pattern.isPrefix ? waitQueuePrefix(kind, `${name}.`).subarray(0, -2) : waitQueuePrefix(kind, name),
      ),
    );
    return [
      { right: 'read', keys },
      { right: 'write', keys },
    ];
  };
  return { argument: `the name of a ${kind}, or the beginning of names such as jobs/*`, grants };
}

function unknownRightMessage(text: string): string {
  const names = [...RIGHTS.keys()];
  const near = closestSpelling(text, names);
  const rest = near === null ? `the rights are ${names.join(', ')}` : `did you mean ${near}?`;
  return `"${text}" is not a right; ${rest}`;
}

function syntaxError({ file, line }: SourceLine, { column }: RuleWord, what: string): QuorateError {
  return new QuorateError('CONFIG_INVALID', `${file}:${line}:${column}: ${what}`);
}
