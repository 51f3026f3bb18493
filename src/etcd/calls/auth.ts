/**
 * Implements etcd's `Auth` service over the replicated access rules (kv/access). etcd's permissions are the
 * grants that have keys, so these methods neither show nor change the permissions `observe`, `snapshot` and
 * `all` of a role.
 */
import { unescape } from 'node:querystring';

import type { AccessChange, ChangeRejectionReason } from '../../kv/access/changes.ts';
import type { KeyGrant } from '../../kv/access/rules.ts';
import { QuorateError } from '../../wire/errors.ts';
import { percentEncode } from '../../wire/names/principals.ts';
import { type CallContext, responseHeader } from '../contract/call-context.ts';
import { type ETCD_ERRORS, EtcdError, etcdError, GRPC } from '../contract/etcd-errors.ts';
import type { ClusterActions } from '../contract/node.ts';
import type { MessageOf, PartialMessage } from '../protobuf/message.ts';
import { UNKNOWN_VALUE } from '../protobuf/types.ts';
import type * as schema from '../schema/auth.ts';
import type { HeaderResponse } from '../schema/cluster.ts';

type AsyncResponse<Type> = Promise<PartialMessage<MessageOf<Type>>>;
type Changed = AsyncResponse<typeof HeaderResponse>;
type ErrorName = keyof typeof ETCD_ERRORS;
type Header = ReturnType<typeof responseHeader>;

const PERMISSIONS = { READ: 'read', WRITE: 'write', READWRITE: 'readwrite' } as const;
const PERMISSION_TYPES = { read: 'READ', write: 'WRITE', readwrite: 'READWRITE' } as const;

/** Stands for the empty name, which a change may not contain. `percentEncode` never returns it. */
const UNUSED_NAME = '%41';

/** A reason without a row has no equivalent in etcd. */
const ERRORS_BY_REASON: ReadonlyMap<unknown, ErrorName> = new Map<ChangeRejectionReason, ErrorName>([
  ['user already exists', 'userExists'],
  ['no such user', 'userNotFound'],
  ['role already exists', 'roleExists'],
  ['no such role', 'roleNotFound'],
  ['role is not granted to the user', 'roleNotGranted'],
  ['permission is not granted to the role', 'permissionNotGranted'],
  ['root user does not exist', 'noRootUser'],
  ['root user does not have the root role', 'noRootRole'],
  ['root is required while authentication is enabled', 'invalidAuthManagement'],
]);

export async function authenticate(
  { name, password }: MessageOf<typeof schema.AuthenticateRequest>,
  call: CallContext,
): AsyncResponse<typeof schema.AuthenticateResponse> {
  if (!call.node.needsCredentials) throw etcdError('authNotEnabled');
  const token = await call.actions().logIn(name, password, call);
  if (token === null) throw etcdError('authFailed');
  return { header: headerOf(call), token };
}

/**
 * Needs no login, as in etcd 3.7. A client without one gets this node's own state, so that it cannot cause
 * work for the leader.
 */
export async function authStatus(
  _: unknown,
  call: CallContext,
): AsyncResponse<typeof schema.AuthStatusResponse> {
  const state = call.isAnonymous ? call.actions().localAccess() : (await readAccess(call)).state;
  if (state === null) throw etcdError('noLeader');
  return { header: headerOf(call), enabled: state.rules.isEnabled, authRevision: state.revision };
}

export async function enableAuth(_: unknown, call: CallContext): Changed {
  return await change(call, { type: 'setEnabled', isOn: true });
}

export async function disableAuth(_: unknown, call: CallContext): Changed {
  return await change(call, { type: 'setEnabled', isOn: false });
}

export async function addUser(request: MessageOf<typeof schema.UserAddRequest>, call: CallContext): Changed {
  requireAdmin(call);
  const user = newName(request.name, 'userEmpty');
  const passwordHash = request.options?.no_password === true ? null : await passwordHashOf(request, call);
  return await change(call, { type: 'addUser', user, passwordHash });
}

export async function changePassword(
  request: MessageOf<typeof schema.UserChangePasswordRequest>,
  call: CallContext,
): Changed {
  requireAdmin(call);
  const passwordHash = await passwordHashOf(request, call);
  return await change(call, { type: 'setPassword', user: oldName(request.name), passwordHash });
}

/** An empty password is no password. etcd would let every client log in as that user. */
async function passwordHashOf(
  { password, hashedPassword }: MessageOf<typeof schema.UserChangePasswordRequest>,
  call: CallContext,
): Promise<string | null> {
  if (password !== '') return await call.actions().hashPassword(password, call).catch(throwPasswordError);
  if (hashedPassword === '') return null;
  const hash = Buffer.from(hashedPassword, 'base64').toString('latin1');
  if (!call.actions().isBcryptHash(hash)) throw etcdError('noPasswordUser');
  return hash;
}

/** etcd accepts every password, so it has no error for a misleading one. */
function throwPasswordError(error: unknown): never {
  if (!QuorateError.is(error) || error.code !== 'INVALID_ARGUMENT') throw error;
  throw new EtcdError(GRPC.INVALID_ARGUMENT, `etcdserver: ${error.message}`);
}

export async function deleteUser({ name }: MessageOf<typeof schema.NameRequest>, call: CallContext): Changed {
  return await change(call, { type: 'deleteUser', user: oldName(name) });
}

export async function grantRole(
  { user, role }: MessageOf<typeof schema.UserGrantRoleRequest>,
  call: CallContext,
): Changed {
  return await change(call, { type: 'grantRole', user: oldName(user), role: oldName(role) });
}

export async function revokeRole(
  { name, role }: MessageOf<typeof schema.UserRevokeRoleRequest>,
  call: CallContext,
): Changed {
  return await change(call, { type: 'revokeRole', user: oldName(name), role: oldName(role) });
}

/** Every user may ask for its own roles. */
export async function getUser(
  { name }: MessageOf<typeof schema.NameRequest>,
  call: CallContext,
): AsyncResponse<typeof schema.RolesResponse> {
  const { header, state, user } = await readAccess(call);
  if (percentEncode(name) !== user) requireAdmin(call);
  const found = state.rules.users.get(percentEncode(name));
  if (found === undefined) throw etcdError('userNotFound');
  return { header, roles: sortedNames(found.roles) };
}

export async function listUsers(
  _: unknown,
  call: CallContext,
): AsyncResponse<typeof schema.UserListResponse> {
  const { header, state } = await readAccess(call);
  requireAdmin(call);
  return { header, users: sortedNames(state.rules.users.keys()) };
}

export async function addRole({ name }: MessageOf<typeof schema.NameRequest>, call: CallContext): Changed {
  requireAdmin(call);
  return await change(call, { type: 'addRole', role: newName(name, 'roleEmpty') });
}

export async function deleteRole({ role }: MessageOf<typeof schema.RoleRequest>, call: CallContext): Changed {
  return await change(call, { type: 'deleteRole', role: oldName(role) });
}

/** Every user may ask for the permissions of its own roles. */
export async function getRole(
  { role }: MessageOf<typeof schema.RoleRequest>,
  call: CallContext,
): AsyncResponse<typeof schema.RoleGetResponse> {
  const { header, state, user } = await readAccess(call);
  const ownRoles = user === null ? [] : (state.rules.users.get(user)?.roles ?? []);
  if (!ownRoles.includes(percentEncode(role))) requireAdmin(call);
  const grants = state.rules.roles.get(percentEncode(role));
  if (grants === undefined) throw etcdError('roleNotFound');
  const perm = [...grants.values()].filter((grant) => 'keys' in grant).map(toPermission);
  return { header, perm: perm.toSorted((one, other) => Buffer.compare(one.key, other.key)) };
}

export async function listRoles(_: unknown, call: CallContext): AsyncResponse<typeof schema.RolesResponse> {
  const { header, state } = await readAccess(call);
  requireAdmin(call);
  return { header, roles: sortedNames(state.rules.roles.keys()) };
}

export async function grantPermission(
  { name, perm }: MessageOf<typeof schema.RoleGrantPermissionRequest>,
  call: CallContext,
): Changed {
  requireAdmin(call);
  if (perm === undefined) throw etcdError('permissionNotGiven');
  const grant = toKeyGrant(perm);
  if (grant === null) throw etcdError('invalidAuthManagement');
  return await change(call, { type: 'grant', role: oldName(name), grant });
}

export async function revokePermission(
  request: MessageOf<typeof schema.RoleRevokePermissionRequest>,
  call: CallContext,
): Changed {
  const role = oldName(request.role);
  const keys = toKeys(request);
  if (keys !== null) return await change(call, { type: 'revoke', role, grant: { permission: 'read', keys } });
  const { state } = await readAccess(call);
  requireAdmin(call);
  throw etcdError(state.rules.roles.has(role) ? 'permissionNotGranted' : 'roleNotFound');
}

/** Returns null if etcd does not accept the permission. */
export function toKeyGrant(permission: schema.Permission): KeyGrant | null {
  const { permType } = permission;
  const keys = toKeys(permission);
  return keys === null || permType === UNKNOWN_VALUE ? null : { permission: PERMISSIONS[permType], keys };
}

/** Returns null if etcd does not accept the range. etcd writes all keys as those from the byte 0 on. */
function toKeys({ key, range_end }: Omit<schema.Permission, 'permType'>): KeyGrant['keys'] | null {
  const start = Buffer.from(key).toString('latin1');
  const end = Buffer.from(range_end).toString('latin1');
  if (start === '') return null;
  if (end === '') return { start, end: `${start}\0` };
  if (end === '\0') return { start: start === '\0' ? '' : start, end: null };
  return start < end ? { start, end } : null;
}

function toPermission({ permission, keys: { start, end } }: KeyGrant): schema.Permission {
  return {
    permType: PERMISSION_TYPES[permission],
    key: Buffer.from(start === '' ? '\0' : start, 'latin1'),
    range_end: Buffer.from(end === `${start}\0` ? '' : (end ?? '\0'), 'latin1'),
  };
}

/**
 * Returns the name as the rules hold it. Rejects one that would be truncated, and so be confused with
 * another.
 */
function newName(name: string, ifEmpty: 'userEmpty' | 'roleEmpty'): string {
  if (name === '') throw etcdError(ifEmpty);
  const encoded = percentEncode(name);
  if (percentEncode(`${name}.`) === encoded) throw etcdError('requestTooLarge');
  return encoded;
}

/** Returns the name of an existing user or role as the rules hold it. */
function oldName(name: string): string {
  return name === '' ? UNUSED_NAME : percentEncode(name);
}

function sortedNames(encoded: Iterable<string>): readonly string[] {
  // Latin-1 strings sort by their bytes, as etcd's names do. A name without an escape is ASCII, and needs no
  // conversion.
  const names = Array.from(encoded, (name) =>
    name.includes('%') ? Buffer.from(unescape(name)).toString('latin1') : name,
  );
  return names
    .toSorted()
    .map((name) => (/^[ -~]*$/u.test(name) ? name : Buffer.from(name, 'latin1').toString()));
}

function requireAdmin(call: CallContext): void {
  call.actions().requireAdminPermission('access');
}

/** Returns the rules with every change that was acknowledged before the call. */
async function readAccess(
  call: CallContext,
): Promise<Awaited<ReturnType<ClusterActions['readAccess']>> & { readonly header: Header }> {
  const access = await call.actions().readAccess(call.timeoutMs);
  return { ...access, header: headerOf(call) };
}

async function change(call: CallContext, wanted: AccessChange): Changed {
  try {
    await call.writes.track(call.actions().changeAccess(wanted, call.timeoutMs));
  } catch (error) {
    if (!QuorateError.is(error) || error.code !== 'ACCESS_CHANGE_REJECTED') throw error;
    const known = ERRORS_BY_REASON.get(error.details.reason);
    throw known === undefined
      ? new EtcdError(GRPC.FAILED_PRECONDITION, `etcdserver: ${error.message}`)
      : etcdError(known);
  }
  return { header: headerOf(call) };
}

function headerOf(call: CallContext): Header {
  return responseHeader(call, call.node.cluster());
}
