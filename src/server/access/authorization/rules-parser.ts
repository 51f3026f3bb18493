/**
 * Reads a file of access rules, for `quorate access apply`. `#` begins a comment, and lines about one name
 * add up.
 *
 *   user app     use app/*  read config/*      these permissions form a role that is named after the user
 *   role reader  read *
 *   user bob     role reader  observe
 *   user carol   password HASH                 or `password none`. Without the word, the user's password stays
 *   token carol  HASH  expires 2027-06-01T00:00:00Z
 *   revoked 1F3A
 *   auth off                                   the default is on
 *   anonymous on                               the default is off
 *
 * The user `root` always exists, and has the role `root`.
 */

import { findInvisibleText, findMisleadingText } from '../../../base/misleading-text.ts';
import { isAccessName, isPasswordHash } from '../../../kv/access/change-codec.ts';
import { normalizeSerial, tokenIdOf } from '../../../kv/access/credentials.ts';
import {
  type AccessRules,
  type AccessToken,
  type Grant,
  grantTargetOf,
  ROOT,
  type Role,
} from '../../../kv/access/rules.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { percentEncode } from '../../../wire/names/principals.ts';
import { closestSpelling } from '../../config/spelling.ts';
import { checkPermissionArgument, PERMISSIONS } from './grant-syntax.ts';

interface FileUser {
  /** undefined keeps the user's present password. */
  passwordHash?: string | null;
  readonly roles: Set<string>;
}

/** What a file says. `rulesFromFile` combines it with the credentials that the cluster has. */
export interface RulesFile extends Omit<AccessRules, 'users' | 'usesTls'> {
  readonly users: ReadonlyMap<string, Readonly<FileUser>>;
}

/** Throws CONFIG_INVALID with the name `file`, the line and the column of the first error. */
export function parseRulesFile(text: string, file: string): RulesFile {
  const parser = new Parser();
  for (const [at, line] of text.split('\n').entries()) parser.parseLine(new Words(line, `${file}:${at + 1}`));
  parser.checkReferences();
  return parser;
}

/**
 * Parses permissions such as `read config/* observe`. Throws CONFIG_INVALID, with `source` before the column.
 */
export function parseGrants(text: string, source: string): readonly Grant[] {
  const words = new Words(text, source);
  const grants: Grant[] = [];
  while (!words.isAtEnd) grants.push(...takeGrants(words, []));
  return grants;
}

/**
 * Returns the rules that a cluster has after `apply`. Passwords, tokens and revocations that the file does
 * not mention stay, so that it needs no secrets, and an old file cannot undo a revocation by leaving it out.
 */
export function rulesFromFile(file: RulesFile, present: AccessRules): AccessRules {
  const users = [...file.users].map(
    ([name, { roles, passwordHash = present.users.get(name)?.passwordHash ?? null }]) => {
      return [name, { roles: [...roles], passwordHash }] as const;
    },
  );
  return {
    isEnabled: file.isEnabled,
    allowsAnonymous: file.allowsAnonymous,
    usesTls: present.usesTls,
    users: new Map(users),
    roles: file.roles,
    tokens: new Map([...file.tokens, ...present.tokens].filter(([, { user }]) => file.users.has(user))),
    revokedSerials: new Set([...present.revokedSerials, ...file.revokedSerials]),
  };
}

/**
 * Returns a serial number as the rules hold it, or null if the text is none. Takes what
 * `openssl x509 -serial` prints.
 */
export function parseSerial(text: string): string | null {
  const [, digits] = /^(?:serial=)?([0-9a-f][0-9a-f:]{0,95})$/iu.exec(text) ?? [];
  return digits === undefined ? null : normalizeSerial(digits);
}

/**
 * Returns a name as the rules hold it, or null if it is empty or too long. Escapes such as `%20` stay as they
 * are.
 */
export function parseAccessName(text: string): string | null {
  const name = percentEncode(text).replaceAll(/%25(?=[0-9A-F]{2})/gu, '%');
  return isAccessName(name) ? name : null;
}

const LINE_KINDS = ['user', 'role', 'token', 'revoked', 'auth', 'anonymous'];

class Parser implements RulesFile {
  isEnabled = true;
  allowsAnonymous = false;
  readonly users = new Map<string, FileUser>([[ROOT, { roles: new Set([ROOT]) }]]);
  readonly roles = new Map<string, Map<string, Grant>>();
  readonly tokens = new Map<string, AccessToken>();
  readonly revokedSerials = new Set<string>();
  /** The roles that `role` lines define. The others hold the permissions on `user` lines. */
  readonly #sharedRoles = new Set<string>([ROOT]);
  /** Each returns the error in a line, if the whole file shows that there is one. */
  readonly #checks: (() => QuorateError | null)[] = [];

  parseLine(words: Words): void {
    if (words.isAtEnd) return;
    const kind = words.take('a line', (text) => text);
    if (kind === 'user') {
      this.#parseUser(words);
    } else if (kind === 'role') {
      this.#parseRole(words);
    } else if (kind === 'token') {
      this.#parseToken(words);
    } else if (kind === 'revoked') {
      this.revokedSerials.add(words.take('a serial number in hexadecimal', parseSerial, 'secret'));
    } else if (kind === 'auth') {
      this.isEnabled = takeSwitch(words);
    } else if (kind === 'anonymous') {
      this.allowsAnonymous = takeSwitch(words);
    } else {
      throw unknownWordError(words, 'directive', LINE_KINDS);
    }
    if (!words.isAtEnd) words.take('the end of the line', () => null, 'secret');
  }

  checkReferences(): void {
    for (const check of this.#checks) {
      const error = check();
      if (error !== null) throw error;
    }
  }

  #parseUser(words: Words): void {
    const name = takeName(words);
    const user = this.users.getOrInsertComputed(name, () => ({ roles: new Set() }));
    while (!words.isAtEnd) {
      if (words.skip('password')) {
        user.passwordHash = takePasswordHash(words);
      } else if (words.skip('role')) {
        const role = takeName(words);
        user.roles.add(role);
        this.#require(words, () => this.#sharedRoles.has(role), `role "${role}" is not defined`);
      } else {
        this.#grant(name, takeCheckedGrants(words, ['role', 'password']));
        user.roles.add(name);
        const clash =
          name === ROOT
            ? 'root already has all permissions'
            : `a role named ${name} also exists; grant the permissions to a role`;
        this.#require(words, () => !this.#sharedRoles.has(name), clash);
      }
    }
  }

  #parseRole(words: Words): void {
    const role = takeName(words);
    this.#sharedRoles.add(role);
    this.#grant(role, []);
    while (!words.isAtEnd) this.#grant(role, takeCheckedGrants(words, []));
  }

  #parseToken(words: Words): void {
    const user = takeName(words);
    this.#require(words, () => this.users.has(user), `user "${user}" is not defined`);
    const hash = words.take(
      'the SHA-256 of a token',
      (text) => (/^[0-9a-f]{64}$/u.test(text) ? text : null),
      'secret',
    );
    const expiresAtMs = words.skip('expires')
      ? words.take('a time such as 2027-06-01T00:00:00Z', parseTime)
      : null;
    this.tokens.set(tokenIdOf(hash), { hash, user, expiresAtMs });
  }

  #grant(name: string, grants: readonly Grant[]): void {
    const role = this.roles.getOrInsertComputed(name, () => new Map<string, Grant>());
    for (const grant of grants) role.set(grantTargetOf(grant), combine(role, grant));
  }

  #require(words: Words, holds: () => boolean, problem: string): void {
    const place = words.place;
    this.#checks.push(() => (holds() ? null : syntaxError(place, problem)));
  }
}

/** `read` and `write` for the same keys are one grant. */
function combine(role: Role, grant: Grant): Grant {
  const { permission } = role.get(grantTargetOf(grant)) ?? grant;
  return 'keys' in grant && permission !== grant.permission ? { ...grant, permission: 'readwrite' } : grant;
}

function takeGrants(words: Words, otherWords: readonly string[]): readonly Grant[] {
  const word = words.take('a permission', (text) => text);
  const syntax = PERMISSIONS.get(word);
  if (syntax === undefined) {
    throw unknownWordError(words, 'permission', [...PERMISSIONS.keys(), ...otherWords]);
  }
  return syntax.argument === null ? syntax.grants : words.take(syntax.argument, syntax.grants);
}

/** Only files are checked. On a command line, the shell has removed the quotes that make a key literal. */
function takeCheckedGrants(words: Words, otherWords: readonly string[]): readonly Grant[] {
  const grants = takeGrants(words, otherWords);
  const problem = checkPermissionArgument(words.last);
  if (problem !== null) throw words.error(problem);
  return grants;
}

function takeName(words: Words): string {
  const name = words.take('a name', (text) => (/["*]/u.test(text) ? null : parseAccessName(text)));
  // An export has every name in its stored form, which is always accepted.
  const problem = name === words.last ? null : findMisleadingText(words.last);
  if (problem !== null) throw words.error(`the name ${problem}. If you mean it literally, write ${name}`);
  return name;
}

function takePasswordHash(words: Words): string | null {
  if (words.skip('none')) return null;
  const expected =
    'none, or a hash from quorate access password --print or from bcrypt with a cost of at most 14';
  return words.take(expected, (text) => (isPasswordHash(text) ? text : null), 'secret');
}

function takeSwitch(words: Words): boolean {
  return words.take('on or off', (text) => (text === 'on' || text === 'off' ? text : null)) === 'on';
}

function parseTime(text: string): number | null {
  const timeMs = /^\d{4}-\d\d-\d\d(?:T[\d:.]+Z)?$/u.test(text) ? Date.parse(text) : Number.NaN;
  return Number.isNaN(timeMs) ? null : timeMs;
}

function unknownWordError(words: Words, kind: string, known: readonly string[]): QuorateError {
  const word = words.last;
  const invisible = findInvisibleText(word);
  if (invisible !== null) return words.error(`the ${kind} ${invisible}`);
  const near = closestSpelling(word, known);
  if (near !== null) return words.error(`"${word}" is not a ${kind}; did you mean ${near}?`);
  // The last word of a line may be a password or a token, in the wrong place or in the wrong file.
  return words.error(`unknown ${kind}${words.isAtEnd ? '' : ` "${word}"`}; use ${known.join(', ')}`);
}

function syntaxError(place: string, problem: string): QuorateError {
  return new QuorateError('CONFIG_INVALID', `${place}: ${problem}`);
}

/**
 * Matches one word of a line. Quoted text may contain spaces. `#` begins a comment only at the beginning of a
 * word, because keys may contain `#`.
 */
const WORD = /#[^]*|(?:"(?:[^"\\]|\\.)*"|[^\s"])+|"\S*/gu;

/** The words of one line, which are taken from the front. */
class Words {
  readonly #words: readonly RegExpExecArray[];
  readonly #source: string;
  #taken = 0;

  constructor(line: string, source: string) {
    this.#words = [...line.matchAll(WORD)].filter(([text]) => !text.startsWith('#'));
    this.#source = source;
  }

  get isAtEnd(): boolean {
    return this.#taken === this.#words.length;
  }

  /** The last word that was taken. */
  get last(): string {
    return this.#words[this.#taken - 1]?.[0] ?? '';
  }

  /** The file, line and column of the last word that was taken. */
  get place(): string {
    return `${this.#source}:${(this.#words[this.#taken - 1]?.index ?? 0) + 1}`;
  }

  error(problem: string): QuorateError {
    return syntaxError(this.place, problem);
  }

  /** Takes the next word if it is this one. */
  skip(word: string): boolean {
    const isNext = this.#words[this.#taken]?.[0] === word;
    if (isNext) this.#taken += 1;
    return isNext;
  }

  /**
   * Takes the next word. Throws if there is none or `parse` returns null. The error does not show a `secret`
   * word.
   */
  take<T>(expected: string, parse: (text: string) => T | null, secrecy?: 'secret'): T {
    const text = this.#words[this.#taken]?.[0];
    if (text === undefined) throw this.error(`unexpected end of line, expected ${expected}`);
    this.#taken += 1;
    const value = parse(text);
    if (value === null) {
      throw this.error(`expected ${expected}${secrecy === undefined ? `, not ${text}` : ''}`);
    }
    return value;
  }
}
