/**
 * Implements etcd's `Auth` service. Quorate has no users or roles; it reads access tokens and access rules from files.
 * A client therefore logs in with a token's name as the user and the token as the password. All methods that manage
 * users and roles are refused.
 */
import { type CallContext, responseHeader } from '../contract/call-context.ts';
import { etcdError } from '../contract/etcd-errors.ts';
import type { PartialMessage, MessageOf } from '../protobuf/message.ts';
import type * as schema from '../schema/auth.ts';

export async function authenticate(
  { name, password }: MessageOf<typeof schema.AuthenticateRequest>,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.AuthenticateResponse>>> {
  if (!call.node.needsCredentials) throw etcdError('authNotEnabled');
  const token = await call.actions().logIn(name, password);
  if (token === null) throw etcdError('authFailed');
  return { header: responseHeader(call, call.node.cluster()), token };
}

export async function authStatus(
  _: unknown,
  call: CallContext,
): Promise<PartialMessage<MessageOf<typeof schema.AuthStatusResponse>>> {
  const enabled = call.node.needsCredentials;
  return { header: responseHeader(call, call.node.cluster()), enabled, authRevision: 1 };
}

export async function rejectAuthManagement(): Promise<never> {
  throw etcdError('invalidAuthManagement');
}
