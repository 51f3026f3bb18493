/** Describes changes of the access rules in the words of the rules file. */
import type { AccessChange } from '../../../kv/access/changes.ts';
import { tokenIdOf } from '../../../kv/access/credentials.ts';
import type { Grant } from '../../../kv/access/rules.ts';
import { formatGrants } from './grant-syntax.ts';

/** Returns lines such as `+ role app  use app/*`, for people and the audit log. They contain no hash. */
export function describeChanges(changes: readonly AccessChange[]): readonly string[] {
  const lines: string[] = [];
  let grants: Grant[] = [];
  for (const [at, change] of changes.entries()) {
    if (!('grant' in change)) {
      lines.push(describeChange(change));
      continue;
    }
    grants.push(change.grant);
    const next = changes[at + 1];
    if (next?.type === change.type && next.role === change.role) continue;
    lines.push(
      `${change.type === 'grant' ? '+' : '-'} ${[`role ${change.role}`, ...formatGrants(grants)].join('  ')}`,
    );
    grants = [];
  }
  return lines;
}

function describeChange(change: Exclude<AccessChange, { readonly grant: Grant }>): string {
  switch (change.type) {
    case 'addUser':
      return `+ user ${change.user}${change.passwordHash === null ? '' : '  password'}`;
    case 'setPassword':
      return `${change.passwordHash === null ? '-' : '~'} user ${change.user}  password`;
    case 'deleteUser':
      return `- user ${change.user}`;
    case 'grantRole':
    case 'revokeRole':
      return `${change.type === 'grantRole' ? '+' : '-'} user ${change.user}  role ${change.role}`;
    case 'addRole':
    case 'deleteRole':
      return `${change.type === 'addRole' ? '+' : '-'} role ${change.role}`;
    case 'addToken':
      return `+ token ${change.user}  ${tokenIdOf(change.hash)}${change.expiresAtMs === null ? '' : `  expiresAtMs ${change.expiresAtMs}`}`;
    case 'revokeToken':
      return `- token ${change.id}`;
    case 'revokeCertificate':
      return `+ revoked ${change.serial}`;
    case 'setEnabled':
    case 'setAnonymous':
      return `~ ${change.type === 'setEnabled' ? 'auth' : 'anonymous'} ${change.isOn ? 'on' : 'off'}`;
    case 'requireTls':
      return '~ the cluster uses TLS';
  }
}
