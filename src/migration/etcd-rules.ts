/** Turns etcd's users and roles into changes of a cluster's access rules. */
import { toKeyGrant } from '../etcd/calls/auth.ts';
import type { Permission } from '../etcd/schema/auth.ts';
import type { AccessState } from '../kv/access/access-state.ts';
import { MAX_ACCESS_BYTES } from '../kv/access/access-table.ts';
import { isAccessName, isPasswordHash } from '../kv/access/change-codec.ts';
import type { AccessChange } from '../kv/access/changes.ts';
import { paginateRules } from '../kv/access/difference.ts';
import { type AccessRules, grantTargetOf, type KeyGrant, ROOT } from '../kv/access/rules.ts';
import { applyChanges } from '../kv/access/rules-draft.ts';
import { errorWithHint, type QuorateError } from '../wire/errors.ts';
import { percentEncode } from '../wire/names/principals.ts';
import type { AccessUpdate } from './import-writer.ts';

export interface EtcdRules {
  readonly isEnabled: boolean;
  /** `passwordHash` is one of bcrypt, or empty. */
  readonly users: readonly {
    readonly name: string;
    readonly passwordHash: string;
    readonly roles: readonly string[];
  }[];
  readonly roles: readonly { readonly name: string; readonly permissions: readonly Permission[] }[];
}

export const NO_ETCD_RULES: EtcdRules = { isEnabled: false, users: [], roles: [] };
export const SKIP_USERS_HINT = 'use --skip-users to import only keys and leases';

export interface MergedRules extends AccessUpdate {
  /** What was imported, and what was not. */
  readonly notices: readonly string[];
}

/**
 * Returns the changes that add etcd's users and roles to the rules. A user or role that the cluster has stays
 * as it is. Throws if the cluster would not accept the result, as when it would lock out its administrator.
 */
export function mergeRules({ rules, revision }: AccessState, etcd: EtcdRules): MergedRules {
  const notices: string[] = [];
  const changes = [...roleChanges(rules, etcd, notices), ...userChanges(rules, etcd, notices)];
  if (etcd.isEnabled) changes.push({ type: 'setEnabled', isOn: true });
  const result = applyChanges(rules, changes);
  if ('reason' in result) throw rulesError(`${result.reason} ${result.subject}`.trim());
  if (changes.length > 0 && JSON.stringify([...paginateRules(result)].flat()).length > MAX_ACCESS_BYTES) {
    throw rulesError(`the access rules would exceed ${MAX_ACCESS_BYTES} bytes`);
  }
  if (changes.length > 0) {
    const count = (type: AccessChange['type']): number => changes.filter((each) => each.type === type).length;
    const login = etcd.isEnabled ? '; clients must authenticate, as in etcd' : '';
    notices.push(`imported users: ${count('addUser')}, roles: ${count('addRole')}${login}`);
  }
  return { ifRevision: revision, changes, notices };
}

export function rulesError(why: string): QuorateError {
  const hint = `fix this in etcd or in this cluster; ${SKIP_USERS_HINT}`;
  return errorWithHint('IMPORT_REJECTED', `failed to import etcd users: ${why}`, hint);
}

function* roleChanges(rules: AccessRules, etcd: EtcdRules, notices: string[]): Generator<AccessChange> {
  for (const { name, permissions } of etcd.roles) {
    const role = encodeName(name);
    if (rules.roles.has(role)) {
      if (role !== ROOT) notices.push(`role ${role} already exists; skipped`);
      continue;
    }
    yield { type: 'addRole', role };
    const grants = new Map<string, KeyGrant>();
    for (const permission of permissions) {
      // etcd 3.4 accepts a range from the empty key, and ranges that hold no key.
      const isFromStart = permission.key.length === 0 && permission.range_end.length > 0;
      const grant = toKeyGrant(isFromStart ? { ...permission, key: Uint8Array.of(0) } : permission);
      if (grant === null) notices.push(`role ${role} has a permission with an empty key range; skipped`);
      else grants.set(grantTargetOf(grant), combine(grant, grants.get(grantTargetOf(grant))));
    }
    for (const grant of grants.values()) yield { type: 'grant', role, grant };
  }
}

/**
 * A role of etcd can have several permissions for the same keys, and all count. Here a grant replaces the
 * earlier one.
 */
function combine(grant: KeyGrant, earlier: KeyGrant | undefined): KeyGrant {
  return earlier === undefined || earlier.permission === grant.permission
    ? grant
    : { ...grant, permission: 'readwrite' };
}

function* userChanges(rules: AccessRules, etcd: EtcdRules, notices: string[]): Generator<AccessChange> {
  const known = new Set([ROOT, ...etcd.roles.map(({ name }) => name)]);
  for (const { name, passwordHash, roles } of etcd.users) {
    const user = encodeName(name);
    if (rules.users.has(user)) {
      notices.push(`user ${user} already exists; skipped`);
      continue;
    }
    const isUsable = isPasswordHash(passwordHash);
    if (!isUsable && passwordHash !== '') {
      notices.push(
        `the password of ${user} is not a bcrypt hash with a cost of at most 14; set it with quorate access password`,
      );
    }
    yield { type: 'addUser', user, passwordHash: isUsable ? passwordHash : null };
    for (const role of roles) if (known.has(role)) yield { type: 'grantRole', user, role: encodeName(role) };
  }
}

function encodeName(name: string): string {
  const encoded = percentEncode(name);
  if (percentEncode(`${name}.`) !== encoded && isAccessName(encoded)) return encoded;
  const message = `etcd user or role name "${encoded.slice(0, 40)}" is empty or too long`;
  throw errorWithHint('IMPORT_REJECTED', message, SKIP_USERS_HINT);
}
