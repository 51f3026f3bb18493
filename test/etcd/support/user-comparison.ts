/**
 * Asks etcd and Quorate the same as one of their users, and collects the differences between their responses.
 */
import type { PartialMessage } from '../../../src/etcd/protobuf/message.ts';
import type { Json } from '../../../src/etcd/protobuf/types.ts';
import * as rpcs from '../../support/etcd/methods.ts';
import { exact } from '../fuzz/requests.ts';
import { responseOf } from '../fuzz/transports.ts';
import {
  comparable,
  type Difference,
  inGatewayForm,
  isRejection,
  readable,
  type Server,
} from './comparison.ts';

const STREAMS = new Set<unknown>([rpcs.WATCH, rpcs.KEEP_ALIVE, rpcs.OBSERVE, rpcs.SNAPSHOT]);
/** Successful responses to these methods describe the server, so only the success is compared. */
const ABOUT_THE_SERVER = new Set<unknown>([
  rpcs.AUTHENTICATE,
  rpcs.MEMBER_LIST,
  rpcs.STATUS,
  rpcs.HASH,
  rpcs.HASH_KV,
  rpcs.SNAPSHOT,
]);

const UNTRANSLATED_ERRORS = /^\/v3(?:lock|election)pb|Maintenance\/(?:Defragment|Hash|Snapshot)/u;
const LOGIN_ERROR = /(etcdserver: (?:user name is empty|invalid auth token))$/u;

/**
 * The name of a user who has logged in; null for a client without a token. Any other name is sent as the
 * token.
 */
export type Sender = string | null;

export class UserComparison {
  readonly differences: Difference[] = [];
  readonly #servers: readonly Server[];
  readonly #via: 'gRPC' | 'JSON';
  /** For each user, the token of each server. */
  readonly #tokens = new Map<string, readonly string[]>();

  /** `servers` are etcd and Quorate. */
  constructor(servers: readonly Server[], via: 'gRPC' | 'JSON') {
    this.#servers = servers;
    this.#via = via;
  }

  /** Tries to log in, and keeps the tokens for later questions of that user. */
  async logIn(name: string, password: string): Promise<void> {
    const responses = await this.ask(null, rpcs.AUTHENTICATE, { name, password });
    const tokens = responses.map((response): unknown => Object(response).token);
    if (tokens.every((token) => typeof token === 'string')) this.#tokens.set(name, tokens);
  }

  /** Compares the responses, or the first responses of a stream. Returns them, that of etcd first. */
  async ask<Request, Response>(
    sender: Sender,
    rpc: rpcs.Rpc<Request, Response>,
    request: PartialMessage<Request>,
  ): Promise<readonly Json[]> {
    const responses = await this.askWithoutComparing(sender, rpc, request);
    const [etcd = '', quorate = ''] = responses.map((response) =>
      essenceOf(rpc, withoutListed(rpc, response)),
    );
    const question = `${sender ?? 'nobody'}: ${rpc.path} ${readable(rpc.request.toJson(request))}`;
    if (etcd !== quorate) this.differences.push({ question, etcd, quorate });
    return responses;
  }

  async askWithoutComparing<Request, Response>(
    sender: Sender,
    rpc: rpcs.Rpc<Request, Response>,
    request: PartialMessage<Request>,
  ): Promise<readonly Json[]> {
    const via = rpc.gateway === '' ? 'gRPC' : this.#via;
    const question = {
      rpc,
      via,
      request: exact(rpc.request).decode(rpc.request.encode(request, new Uint8Array(0))),
      ...(STREAMS.has(rpc) ? { following: [] } : {}),
    };
    return await Promise.all(
      this.#servers.map(async (server, at) => {
        const token = sender === null ? null : (this.#tokens.get(sender)?.[at] ?? sender);
        const metadata = token === null ? {} : { [via === 'JSON' ? 'authorization' : 'token']: token };
        const response = await responseOf({ ...server, metadata }, question);
        return at === 0 ? inGatewayForm(response) : response;
      }),
    );
  }
}

/** Removes what docs/reference/etcd-compatibility.md lists as different in many responses. */
function withoutListed({ path }: { readonly path: string }, response: Json): Json {
  const { authRevision, message, result } = Object(response);
  // "`auth status`"
  if (authRevision !== undefined) return { ...Object(response), authRevision: 'own' };
  // "status code of lock and election errors"
  if (isRejection(response) && UNTRANSLATED_ERRORS.test(path)) {
    return { code: 'own', message: String(message).replace(/^auth: /u, 'etcdserver: ') };
  }
  // "a watch without a valid login"
  const [, rejection] = LOGIN_ERROR.exec(String(Object(result).cancel_reason ?? message)) ?? [];
  return path === rpcs.WATCH.path && rejection !== undefined ? rejection : response;
}

function essenceOf(rpc: unknown, response: Json): string {
  return ABOUT_THE_SERVER.has(rpc) && !isRejection(response) ? 'success' : readable(comparable(response));
}
