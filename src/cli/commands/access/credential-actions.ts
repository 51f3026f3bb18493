/**
 * The commands of `quorate access` for passwords, tokens and certificates. Only hashes leave this process.
 */
import { X509Certificate } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';

import { decodeTextFile } from '../../../input/text-file.ts';
import type { AccessState } from '../../../kv/access/access-state.ts';
import type { AccessChange } from '../../../kv/access/changes.ts';
import { normalizeSerial, tokenIdOf } from '../../../kv/access/credentials.ts';
import { hashNewPassword } from '../../../server/access/authentication/passwords.ts';
import { hashToken, isTokenText, newToken } from '../../../server/access/authentication/tokens.ts';
import { parseSerial } from '../../../server/access/authorization/rules-parser.ts';
import { TLS_FILES } from '../../../wire/defaults.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../../wire/errors.ts';
import { withInputFile } from '../../terminal/files.ts';
import type { Io } from '../../terminal/io.ts';
import { confirm, promptForLine } from '../../terminal/prompt.ts';
import { readSecretLine } from '../../terminal/text-input.ts';
import { type AccessContext, fetchAccess, updateAccess } from './access-client.ts';
import { checkNewUserName, printChanges, requireName } from './rule-actions.ts';

export interface PasswordFlags {
  readonly remove?: boolean;
  readonly print?: boolean;
}

export async function setPassword(
  context: AccessContext,
  name: string,
  { remove = false, print = false }: PasswordFlags,
): Promise<void> {
  const user = requireName(name);
  const passwordHash = remove ? null : (await hashNewPassword(await readPassword(context.io))).hash;
  if (print) {
    const line = `user ${user}  password ${passwordHash}`;
    return await context.out.printOne({ json: { user, passwordHash }, raw: line, cells: [line] });
  }
  const changes = await updateAccess(context, (state) => [
    ...(remove ? [] : addUserIfMissing(state, name)),
    { type: 'setPassword', user, passwordHash },
  ]);
  await printChanges(context.out, changes);
}

async function readPassword(io: Io): Promise<string> {
  const isTyped = io.stdin.isTTY === true;
  const password = isTyped
    ? await promptForLine(io, 'new password: ', { isSecret: true })
    : await readSecretLine(io);
  if (password === '') throw invalidArgumentError('the password is empty; use --remove to remove a password');
  if (isTyped && password !== (await promptForLine(io, 'confirm password: ', { isSecret: true }))) {
    throw invalidArgumentError('passwords do not match');
  }
  return password;
}

function addUserIfMissing({ rules }: AccessState, name: string): readonly AccessChange[] {
  const user = requireName(name);
  if (rules.users.has(user)) return [];
  checkNewUserName(name);
  const added: AccessChange = { type: 'addUser', user, passwordHash: null };
  return user === 'root' ? [added, { type: 'grantRole', user, role: 'root' }] : [added];
}

export async function addToken(
  context: AccessContext,
  name: string,
  lifetimeMs: number | undefined,
): Promise<void> {
  const user = requireName(name);
  const token = newToken();
  const record = {
    hash: hashToken(token),
    user,
    expiresAtMs: lifetimeMs === undefined ? null : Date.now() + lifetimeMs,
  };
  const changes = await updateAccess(context, (state) => [
    ...addUserIfMissing(state, name),
    { type: 'addToken', ...record },
  ]);
  if (changes.length > 1) context.io.stderr.write(`created user ${user}\n`);
  const json = { id: tokenIdOf(record.hash), user, token, expires: formatExpiry(record.expiresAtMs) };
  await context.out.printOne({ json, raw: token, cells: [token] });
}

export async function listTokens(context: AccessContext): Promise<void> {
  const { tokens } = (await fetchAccess(context)).state.rules;
  const rows = [...tokens].map(([id, { user, expiresAtMs }]) => {
    const expires = formatExpiry(expiresAtMs);
    const cells = [
      id,
      user,
      `${expires ?? 'never'}${(expiresAtMs ?? Infinity) <= Date.now() ? ' (expired)' : ''}`,
    ];
    return { json: { id, user, expires }, raw: cells.join(' '), cells };
  });
  await context.out.printMany(['ID', 'USER', 'EXPIRES'], rows);
}

function formatExpiry(expiresAtMs: number | null): string | null {
  return expiresAtMs === null ? null : new Date(expiresAtMs).toISOString();
}

/** Each of `names` is a token, its id, or a user whose tokens are all meant. */
export async function revokeTokens(context: AccessContext, names: readonly string[]): Promise<void> {
  const changes = await updateAccess(context, ({ rules }) => {
    const ids = names.flatMap((name, at) => {
      const found = [...rules.tokens].flatMap(([id, { user }]) =>
        id === name || id === tokenIdOf(hashToken(name)) || user === requireName(name) ? id : [],
      );
      if (found.length > 0) return found;
      const hint = 'run quorate access token list to find token IDs';
      throw errorWithHint('NOT_FOUND', `no token matches argument ${at + 1}`, hint);
    });
    return [...new Set(ids)].map((id) => ({ type: 'revokeToken', id }));
  });
  await printChanges(context.out, changes);
}

export async function revokeCertificates(
  context: AccessContext,
  certificates: readonly string[],
  { yes = false }: { readonly yes?: boolean },
): Promise<void> {
  const named = await Promise.all(
    certificates.map((each) => withInputFile(context.io, each, null, certificateOf)),
  );
  const list = named.map(({ serial, about }) => `${serial}${about}\n`).join('');
  if (!yes) await confirm(context.io, `${list}revocation cannot be undone. Revoke?`);
  const serials = new Set(named.map(({ serial }) => serial));
  const changes = await updateAccess(context, ({ rules }) =>
    [...serials].flatMap((serial) =>
      rules.revokedSerials.has(serial) ? [] : { type: 'revokeCertificate', serial },
    ),
  );
  if (changes.length === 0) context.io.stderr.write('already revoked\n');
  await printChanges(context.out, changes);
}

/** A shorter serial number needs `serial=` before it, because a name such as `db` is hexadecimal too. */
const MIN_BARE_SERIAL_LENGTH = 8;

interface NamedCertificate {
  readonly serial: string;
  /** The subject and the date of issue, if a file was given. */
  readonly about: string;
}

async function certificateOf(argument: string): Promise<NamedCertificate> {
  const found = await stat(argument).catch(() => null);
  if (found !== null) {
    return await readCertificate(found.isDirectory() ? path.join(argument, TLS_FILES.cert) : argument);
  }
  const serial = argument.length >= MIN_BARE_SERIAL_LENGTH ? parseSerial(argument) : null;
  if (serial !== null) return { serial, about: '' };
  if (isTokenText(argument)) {
    const hint = 'use quorate access token revoke';
    throw invalidArgumentError('the argument looks like an access token, not a certificate', hint);
  }
  const hint =
    'list serial numbers with quorate certs --dir DIR --serials NAME; prefix short serial numbers with serial=, as in serial=1F';
  throw invalidArgumentError(`${argument} is not a file, a directory or a serial number`, hint);
}

async function readCertificate(file: string): Promise<NamedCertificate> {
  const { serialNumber, subject, issuer, validFrom, ca } = await readFile(file)
    .then((bytes) => new X509Certificate(decodeTextFile(bytes) ?? bytes))
    .catch((cause: unknown) => {
      throw new QuorateError('INVALID_ARGUMENT', `failed to read certificate ${file}`, { cause });
    });
  if (ca && subject === issuer) {
    const hint = "to stop trusting it, remove it from each node's CA file";
    throw invalidArgumentError(`${file} is a root CA, which cannot be revoked`, hint);
  }
  return {
    serial: normalizeSerial(serialNumber),
    about: `  ${JSON.stringify(subject)}, valid from ${validFrom}`,
  };
}
