import { EventEmitter, once } from 'node:events';
import type { IncomingHttpHeaders } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';

import { CLIENT_SUBPROTOCOL, TLS_PROBE_TARGET } from '../../../src/wire/http/handshake.ts';
import { decodeClientFrame, encodeServerMessages } from '../../../src/wire/messages/client-codec.ts';
import type {
  ClientLimits,
  ClientMessage,
  KvRecord,
  ServerMessage,
  Topology,
} from '../../../src/wire/messages/client-protocol.ts';
import { readLevelName } from '../../../src/wire/messages/read-level.ts';
import { peekOperationType } from '../../../src/wire/operations/header.ts';

export type Hello = Extract<ClientMessage, { type: 'hello' }>;
export type WriteMessage = Extract<ClientMessage, { type: 'write' }>;
export type ReadMessage = Extract<ClientMessage, { type: 'read' }>;
/** All messages about watches; `cancel` is also used for requests. */
export type WatchMessage = Extract<
  ClientMessage,
  { type: 'watch' | 'credit' | 'requestProgress' | 'cancel' }
>;

export const LIMITS: ClientLimits = {
  maxKeyBytes: 4_096,
  maxValueBytes: 1_048_576,
  maxRequestBytes: 1_572_864,
  maxInFlight: 256,
};

/** The node's message handlers. A write, read or watch without a handler gets no response. */
export interface Script {
  readonly nodeId?: string;
  readonly clusterId?: string;
  readonly limits?: Partial<ClientLimits>;
  /** With null, the node never answers a hello. */
  readonly topology?: (() => Topology) | null;
  readonly hello?: (message: Hello, to: ScriptedConnection) => void;
  readonly write?: (message: WriteMessage, to: ScriptedConnection) => void;
  readonly read?: (message: ReadMessage, to: ScriptedConnection) => void;
  readonly watch?: (message: WatchMessage, to: ScriptedConnection) => void;
  /** With false, the script also has to handle sessions. */
  readonly sessions?: boolean;
  /** With false, pings are not answered either. */
  readonly pongs?: boolean;
}

/** The connection of a client, as seen by the node. */
export class ScriptedConnection {
  readonly received: ClientMessage[] = [];
  /** The messages of each frame, in order. */
  readonly frames: (readonly ClientMessage[])[] = [];
  readonly #socket: WebSocket;
  readonly #tcp: Socket;

  constructor(socket: WebSocket, tcp: Socket) {
    this.#socket = socket;
    this.#tcp = tcp;
  }

  send(...messages: readonly ServerMessage[]): void {
    this.#socket.send(encodeServerMessages(messages));
  }

  sendRaw(data: Uint8Array | string): void {
    this.#socket.send(data);
  }

  /** Closes the connection without a close frame, as if the process had been killed. */
  destroy(): void {
    this.#tcp.destroy();
  }

  /** Keeps the socket open without reading from it, like a paused process. */
  freeze(): void {
    this.#tcp.pause();
    this.#tcp.removeAllListeners('data');
  }
}

/** A real WebSocket server with the client protocol. The test determines its messages. */
export class ScriptedNode implements AsyncDisposable {
  readonly connections: ScriptedConnection[] = [];
  script: Script;
  readonly #server: WebSocketServer;
  readonly #events = new EventEmitter();

  private constructor(server: WebSocketServer, script: Script) {
    this.#server = server;
    this.script = script;
    server.on('connection', (socket, request) => this.#accept(socket, request.socket));
  }

  static async start(script: Script = {}, port = 0): Promise<ScriptedNode> {
    const server = new WebSocketServer({
      host: '127.0.0.1',
      port,
      handleProtocols: (offered) => (offered.has(CLIENT_SUBPROTOCOL) ? CLIENT_SUBPROTOCOL : false),
      verifyClient: ({ req }, decide) => decide(req.url !== TLS_PROBE_TARGET, 401),
    });
    await once(server, 'listening');
    return new ScriptedNode(server, script);
  }

  get port(): number {
    return addressInfo(this.#server.address()).port;
  }

  /** `host:port`, as in the topology. */
  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  get url(): string {
    return `quorate://${this.address}`;
  }

  get nodeId(): string {
    return this.script.nodeId ?? 'n1';
  }

  get writes(): readonly WriteMessage[] {
    return this.#received().filter((message) => message.type === 'write');
  }

  get reads(): readonly ReadMessage[] {
    return this.#received().filter((message) => message.type === 'read');
  }

  get hellos(): readonly Hello[] {
    return this.#received().filter((message) => message.type === 'hello');
  }

  /** Called for each connection before its first frame. */
  onRequest(listener: (headers: IncomingHttpHeaders, tcp: Socket) => void): void {
    this.#server.prependListener('connection', (_, request) => listener(request.headers, request.socket));
  }

  /** Waits until a message of that type has arrived. */
  async waitForMessage(type: ClientMessage['type']): Promise<void> {
    if (this.#received().some((message) => message.type === type)) return;
    await once(this.#events, type);
  }

  /** Waits until no client is connected. */
  async waitForDisconnects(): Promise<void> {
    await Promise.all([...this.#server.clients].map((socket) => once(socket, 'close')));
  }

  freeze(): void {
    for (const connection of this.connections) connection.freeze();
  }

  #received(): readonly ClientMessage[] {
    return this.connections.flatMap(({ received }) => received);
  }

  #accept(socket: WebSocket, tcp: Socket): void {
    const connection = new ScriptedConnection(socket, tcp);
    this.connections.push(connection);
    socket.on('error', () => {});
    socket.on('message', (data) => {
      if (!(data instanceof Uint8Array)) throw new Error('not one buffer');
      const decoded = decodeClientFrame(data, { maxFrameBytes: 2_097_152 });
      if (!decoded.ok) throw new Error(`the SDK sent an invalid frame: ${decoded.reason}`);
      const forScript = decoded.value.filter((message) => !this.#handleSessionWrite(message, connection));
      if (forScript.length > 0) connection.frames.push(forScript);
      for (const message of forScript) {
        connection.received.push(message);
        this.#react(message, connection);
        this.#events.emit(message.type);
      }
    });
  }

  /**
   * Handles a write that opens, renews or closes a session, unless the script does. Returns true if it has
   * handled the message.
   */
  #handleSessionWrite(message: ClientMessage, to: ScriptedConnection): boolean {
    if (message.type !== 'write' || this.script.sessions === false) return false;
    const kind = peekOperationType(message.operation);
    const facts = { type: 'writeResponse' as const, id: message.id, term: 1 };
    if (kind === 'sessionOpen') {
      to.send({ ...facts, response: { type: 'sessionOpen', revision: 1, session: 77n } });
    } else if (kind === 'sessionRenew') {
      to.send({ ...facts, response: { type: 'sessionRenew', revision: 1, ttlsMs: [60_000] } });
    }
    return kind === 'sessionOpen' || kind === 'sessionRenew' || kind === 'sessionClose';
  }

  #react(message: ClientMessage, to: ScriptedConnection): void {
    switch (message.type) {
      case 'hello':
        if (this.script.hello !== undefined) this.script.hello(message, to);
        else if (this.script.topology !== null) to.send(this.welcome());
        return;
      case 'write':
        return this.script.write?.(message, to);
      case 'read':
        return this.script.read?.(message, to);
      case 'ping':
        if (this.script.pongs !== false) to.send({ type: 'pong', nonce: message.nonce, revision: 0 });
        return;
      case 'watch':
      case 'credit':
      case 'requestProgress':
      case 'cancel':
        return this.script.watch?.(message, to);
    }
  }

  welcome(): ServerMessage {
    const topology = this.script.topology?.() ?? {
      term: 1,
      leader: this.nodeId,
      membersIndex: 0,
      isDiskDegraded: false,
      members: [{ id: this.nodeId, client: this.address }],
    };
    const clusterId = this.script.clusterId ?? 'cluster-1';
    const limits = { ...LIMITS, ...this.script.limits };
    return {
      type: 'welcome',
      protocol: 1,
      clusterId,
      nodeId: this.nodeId,
      topology,
      limits,
      originalClusters: [],
      revision: 0,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#server.clients) socket.terminate();
    await new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
  }
}

function addressInfo(address: AddressInfo | string | null): AddressInfo {
  if (address === null || typeof address === 'string') throw new Error('the server does not listen');
  return address;
}

export function putResponse(id: number, revision = 2): ServerMessage {
  return { type: 'writeResponse', id, term: 1, response: { type: 'put', revision, previous: null } };
}

export function getResponse(message: ReadMessage, records: readonly (KvRecord | null)[]): ServerMessage {
  return {
    type: 'readResponse',
    id: message.id,
    term: 1,
    revision: 7,
    level: readLevelName(message.level),
    ageMs: message.level === 'local' ? -1 : 0,
    result: { type: 'get', records },
  };
}

export function failedResponse(
  id: number,
  code: Extract<ServerMessage, { type: 'failed' }>['code'],
  outcome: 'not-applied' | 'unknown' = 'not-applied',
): ServerMessage {
  return { type: 'failed', id, code, message: `the node says ${code}`, outcome, details: {} };
}

export function record(key: string, value: string, modRevision = 2): KvRecord {
  const encoder = new TextEncoder();
  return {
    key: encoder.encode(key),
    value: encoder.encode(value),
    createRevision: modRevision,
    modRevision,
    version: 1,
    lease: 0n,
  };
}
