/** Why a request is rejected, and the words for a rejection by the access rules. */

import { type AccessDenial, denialErrorCode } from '../../../kv/access/permissions.ts';
import type { AccessPermission } from '../../../kv/access/required-permissions.ts';
import { type SenderIdentity, userNameOf } from '../../../kv/contract/principal.ts';
import { keyAfter, prefixTextRange, type TextRange } from '../../../kv/tables/key-text.ts';
import type { ErrorCode, ErrorDetails } from '../../../wire/errors.ts';
import { parseWaitQueue } from '../../../wire/keys/wait-queue-keys.ts';
import { formatKeyRange } from '../../config/key-patterns.ts';

export interface RequestRejection {
  readonly code: ErrorCode;
  readonly message: string;
  readonly details?: ErrorDetails;
  /** With PERMISSION_DENIED, the permission that the user lacks. Absent if the rules have no such user. */
  readonly missing?: AccessPermission;
}

export const DENIAL_DETAILS: ErrorDetails = {
  hint: 'an administrator can change the rules with quorate access',
};

/** Returns null if `denial` is null. */
export function describeDenial(
  { principal }: SenderIdentity,
  denial: AccessDenial | null,
): RequestRejection | null {
  if (denial === null) return null;
  const code = denialErrorCode(denial);
  const user = userNameOf(principal);
  switch (denial.type) {
    case 'anonymous':
      return { code, message: 'authentication is required' };
    case 'revoked':
      return { code, message: `the credentials for ${user} are no longer valid` };
    case 'unknownUser':
      return { code, message: `user ${user} not found in the access rules`, details: DENIAL_DETAILS };
    case 'missing': {
      const { missing } = denial;
      const message = `the access rules do not allow ${user} to ${describePermission(missing)}`;
      return { code, message, details: DENIAL_DETAILS, missing };
    }
  }
}

/** Names the missing permission as it is written in the rules. */
function describePermission(needed: AccessPermission): string {
  if (!('keys' in needed)) return PERMISSION_DESCRIPTIONS[needed.permission];
  return (
    describeWaitQueuePermission(needed.keys) ??
    describeListPermission(needed) ??
    `${needed.permission} ${formatKeyRange(needed.keys)}`
  );
}

/**
 * Names the permission to a lock, election, semaphore or queue. Returns null unless all `keys` belong to one.
 */
function describeWaitQueuePermission({ start, end }: TextRange): string | null {
  const found = parseWaitQueue(start);
  if (found === null || end === null || !end.startsWith(start.slice(0, start.indexOf('#')))) return null;
  const name = formatKeyRange({ start: found.name, end: keyAfter(found.name) });
  return `use the ${found.kind} (permission: ${found.kind} ${name})`;
}

/**
 * Names the permission for `listLocks` or `listQueues`, which read up to a prefix of names that the byte FF
 * follows.
 */
function describeListPermission({
  permission,
  keys: { start, end },
}: Extract<AccessPermission, { keys: TextRange }>): string | null {
  if (permission !== 'read' || end === null || !start.startsWith(end.slice(0, -1))) return null;
  const found = parseWaitQueue(`${end}#`);
  if (found === null || !found.name.endsWith('\u00FF')) return null;
  const names = formatKeyRange(prefixTextRange(found.name.slice(0, -1)));
  return `list these ${found.kind}s (permission: ${found.kind} ${names})`;
}

const PERMISSION_DESCRIPTIONS = {
  someWrite: 'hold leases or sessions (permission: write, for any key)',
  observe: 'observe the cluster (permission: observe)',
  snapshot: 'save snapshots (permission: snapshot)',
  all: 'administer the cluster (permission: all)',
} as const satisfies Record<Exclude<AccessPermission['permission'], 'read' | 'write'>, string>;
