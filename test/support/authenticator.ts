/** The real authenticator, without a node around it. The test sets the rules. */
import { AuthFailureLog } from '../../src/server/access/authentication/auth-failures.ts';
import { Authenticator } from '../../src/server/access/authentication/authenticator.ts';
import { NodeAccess } from '../../src/server/access/authentication/node-access.ts';
import { hashToken } from '../../src/server/access/authentication/tokens.ts';
import type { AuditSink } from '../../src/server/host/audit.ts';
import type { Logger } from '../../src/server/host/logger.ts';
import { systemHost } from '../../src/server/node/system-host.ts';
import { accessStateOf } from './access-rules.ts';

const SILENT: Logger = { error: () => {}, warn: () => {}, info: () => {}, debug: () => {} };

interface Options {
  readonly audit?: Pick<AuditSink, 'record'>;
  readonly hasTls?: boolean;
  readonly log?: Logger;
}

/** `rules` is the text of a rules file. */
export function authenticatorWith(
  rules: string,
  { hasTls = true, log = SILENT, audit }: Options = {},
): Authenticator {
  const access = new NodeAccess({ hasTls });
  access.update(accessStateOf(rules));
  return new Authenticator({
    access,
    clock: systemHost.clock,
    wallNow: () => Date.now(),
    failures: new AuthFailureLog(log, audit),
    logins: { ttlMs: 3_600_000, expiryOf: () => null, isReady: () => true, write: () => Promise.resolve() },
    catchUp: () => Promise.resolve(),
    change: () => Promise.reject(new Error('there is no cluster')),
  });
}

/** Returns the lines of a rules file that give a user a token. */
export function tokenLines(user: string, token: string): string {
  return `user ${user}\ntoken ${user} ${hashToken(token)}\n`;
}
