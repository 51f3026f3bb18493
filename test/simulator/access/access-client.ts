/**
 * A user with tokens. It visits random nodes over WebSocket, HTTP and etcd's API. A real node also closes the
 * connections of a revoked token. Here they stay open, so the event loop alone must reject their requests.
 */

import type { RandomStream } from '../../../src/base/seeded-random.ts';
import type { ResponseMessage } from '../../../src/client/engine/state/request.ts';
import { tokenIdOf } from '../../../src/kv/access/credentials.ts';
import type { LogIndex } from '../../../src/raft/index.ts';
import { hashToken } from '../../../src/server/access/authentication/tokens.ts';
import type { AuthenticationService, Caller } from '../../../src/server/host/listening.ts';
import { isBytes } from '../../../src/wire/bytes/is-bytes.ts';
import { MAX_SERVER_FRAME_BYTES } from '../../../src/wire/defaults.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { decodeServerFrame, encodeClientMessages } from '../../../src/wire/messages/client-codec.ts';
import type { ClientMessage, ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { CLIENT_PROTOCOL } from '../../../src/wire/versions.ts';
import type { SimulatedNode } from '../node/simulated-node.ts';
import { createEtcdTranslator } from '../workload/adapters/etcd.ts';
import { httpTranslator } from '../workload/adapters/http.ts';
import { NodeCaller } from '../workload/adapters/node-caller.ts';
import type { ProtocolTranslator } from '../workload/adapters/protocol.ts';
import { type ClientContext, ClientHost } from '../workload/recording/simulated-client.ts';
import { bytes, getQuery, singleKey } from '../workload/requests/keys.ts';
import type { WorkloadRequest } from '../workload/requests/operations.ts';
import { ACCESS_TEST_KEYS, type AccessInvariants, type ObservedLogin } from './access-invariants.ts';

export const PUT_DEFAULTS = { type: 'put', conditions: [], returnPrevious: false } as const;

const TIMEOUT_MS = 1_000;
const MAX_THINK_MS = 60;
const WATCH_ID = 1;
const TRANSLATORS = [httpTranslator, createEtcdTranslator('grpc'), createEtcdTranslator('json')];

export interface AccessClientDeps extends ClientContext {
  readonly nodes: readonly SimulatedNode[];
  readonly invariants: AccessInvariants;
  /**
   * False during a fault and shortly after it. Then a deposed leader may reject a write by outdated rules.
   */
  readonly isFaultFree: boolean;
  readonly isOver: boolean;
  tokenOf(user: string): string;
}

/** One connection or call. `login` is null until the node has let it in. */
interface Visit {
  readonly node: SimulatedNode;
  readonly token: string;
  login: ObservedLogin | null;
}

interface SentRequest {
  readonly request: WorkloadRequest;
  readonly key: string;
  readonly since: LogIndex;
}

export class AccessClient {
  sentCount = 0;
  readonly #user: string;
  readonly #world: AccessClientDeps;
  readonly #draws: RandomStream;
  readonly #caller: NodeCaller;
  #seenRevision = 1;

  constructor(user: string, world: AccessClientDeps, draws: RandomStream) {
    this.#user = user;
    this.#world = world;
    this.#draws = draws;
    this.#caller = new NodeCaller(user, world, draws);
  }

  async run(): Promise<void> {
    const world = this.#world;
    const draws = this.#draws;
    while (!world.isOver) {
      const visit = { node: draws.pick(world.nodes), token: world.tokenOf(this.#user), login: null };
      await (draws.chance(15) ? this.#useWebSocket(visit) : this.#call(visit, draws.pick(TRANSLATORS)));
      await this.#caller.sleep(1 + draws.below(MAX_THINK_MS));
    }
  }

  #admit(visit: Visit, authentication: AuthenticationService): Caller | null {
    const { node, token } = visit;
    const caller = authentication.identify({ certificate: { kind: 'none' }, token, address: this.#user });
    if (typeof caller === 'string') return null;
    const tokenId = caller.principal.startsWith('user:') ? tokenIdOf(hashToken(token)) : null;
    visit.login = { member: node.member, user: this.#user, tokenId };
    return caller;
  }

  /** Draws a request. The value of a put is its sender's name and a number. */
  #draw(): SentRequest & { readonly value: string } {
    this.sentCount += 1;
    const key = this.#draws.pick(ACCESS_TEST_KEYS);
    const value = `${this.#user}.${this.sentCount}`;
    const level = this.#draws.pick(['linearizable', 'local'] as const);
    const request: WorkloadRequest = this.#draws.chance(50)
      ? { type: 'write', operation: { ...PUT_DEFAULTS, key: bytes(key), value: bytes(value) } }
      : { type: 'read', query: getQuery(key), level, minRevision: 0 };
    return { request, key, value, since: this.#world.invariants.lastIndex };
  }

  async #call(visit: Visit, translate: ProtocolTranslator): Promise<void> {
    const sent = this.#draw();
    const translated = translate(sent.request);
    if (translated === null) throw new Error('every protocol has a put and a get');
    const reply = await this.#caller
      .call(visit.node, TIMEOUT_MS, async (arrival) => {
        const caller = this.#admit(visit, arrival.authentication);
        if (caller === null || visit.login === null) return null;
        this.#world.invariants.onSent(sent.value, visit.login);
        return await translated.serve({ ...arrival, ...caller });
      })
      .catch((error: unknown) => {
        if (QuorateError.is(error)) return error.code;
        throw error;
      });
    if (reply !== null && visit.login !== null) this.#check(visit.login, sent, reply);
  }

  /** Watches a key, and sends requests without waiting for their responses. */
  async #useWebSocket(visit: Visit): Promise<void> {
    const { kernel, network, invariants } = this.#world;
    const admit = (authentication: AuthenticationService): Caller | null =>
      this.#admit(visit, authentication);
    const socket = network.dial(
      new ClientHost(this.#user, kernel, { admit }),
      visit.node.settings.clientListen,
    );
    const send = (message: ClientMessage): void => socket.send(encodeClientMessages([message]));
    const watched = this.#draws.pick(ACCESS_TEST_KEYS);
    const open = new Map<number, SentRequest>();
    socket.on('error', () => {});
    socket.on('open', () => {
      const { min: minProtocol, max: maxProtocol } = CLIENT_PROTOCOL;
      send({ type: 'hello', minProtocol, maxProtocol, client: this.#user, clusterId: null });
      const how = { filter: 'all', previous: false, progressMs: 0, creditBytes: 1 << 20 } as const;
      send({ type: 'watch', id: WATCH_ID, range: singleKey(watched), from: this.#seenRevision, ...how });
    });
    socket.on('message', (data) => {
      const frame = isBytes(data) && decodeServerFrame(data, { maxFrameBytes: MAX_SERVER_FRAME_BYTES });
      if (frame === false || !frame.ok || visit.login === null) throw new Error('an unexpected frame');
      for (const message of frame.value) this.#onMessage(visit.login, message, watched, open);
    });
    for (let left = this.#draws.between(5, 40); left > 0 && !socket.isClosed; left -= 1) {
      await this.#caller.sleep(1 + this.#draws.below(MAX_THINK_MS));
      if (!socket.isOpen || visit.login === null) continue;
      const sent = this.#draw();
      const head = { id: WATCH_ID + this.sentCount, timeoutMs: TIMEOUT_MS };
      const { request } = sent;
      open.set(head.id, sent);
      invariants.onSent(sent.value, visit.login);
      if (request.type === 'read') {
        send({ ...head, ...request });
      } else {
        send({
          type: 'write',
          ...head,
          session: 0n,
          sequence: 0,
          operation: encodeOperation(request.operation),
        });
      }
    }
    socket.close();
  }

  #onMessage(
    login: ObservedLogin,
    message: ServerMessage,
    watched: string,
    open: ReadonlyMap<number, SentRequest>,
  ): void {
    if (message.type === 'events') return this.#world.invariants.checkEvent(login, watched, message.revision);
    if (message.type !== 'failed' && message.type !== 'readResponse' && message.type !== 'writeResponse') {
      return;
    }
    const sent = open.get(message.id);
    if (sent !== undefined) this.#check(login, sent, message.type === 'failed' ? message.code : message);
  }

  /** `reply` is the response, or the code of the error. */
  #check(login: ObservedLogin, { request, key, since }: SentRequest, reply: ResponseMessage | string): void {
    const { invariants, isFaultFree } = this.#world;
    const isLinearizable = request.type === 'read' ? request.level === 'linearizable' : isFaultFree;
    if (reply === 'PERMISSION_DENIED' || reply === 'UNAUTHENTICATED') {
      if (isLinearizable) invariants.checkRejection(login, request.type, key, since);
    } else if (typeof reply !== 'string' && reply.type === 'readResponse') {
      this.#seenRevision = reply.revision;
      invariants.checkRead(login, key, reply.revision, isLinearizable ? since : 0);
    }
  }
}
