/**
 * Stands before the client port of a node. It lets the node carry out a change, and then closes instead of
 * answering.
 */
import { once } from 'node:events';
import {
  createServer as createHttpServer,
  type IncomingMessage,
  request,
  type ServerResponse,
} from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { WebSocket, WebSocketServer } from 'ws';

import { decodeClientFrame, decodeServerFrame } from '../../../src/wire/messages/client-codec.ts';
import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { decodeOperation } from '../../../src/wire/operations/operation-codec.ts';

/** Decides whether the response to a change is lost. `kind` is its path or its operation. */
export type Loses = (kind: string) => boolean;

/** A gRPC request counts as a change if it contains this text, because its method is compressed. */
export const GRPC_MARK = 'a value that travels over gRPC';

const LIMITS = { ...DEFAULT_LIMITS, maxFrameBytes: 1 << 24 };

/** Resolves with a function that stops the proxy. */
export async function startLossyProxy(address: string, node: string, loses: Loses): Promise<() => void> {
  const http = createHttpServer((asked, response) => passHttp(asked, response, node, loses));
  new WebSocketServer({ server: http }).on('connection', (client) => passWebSocket(client, node, loses));
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', (first: Buffer) => {
      socket.pause().unshift(first);
      if (first.toString().startsWith('PRI * ')) passGrpc(socket, node, loses);
      else http.emit('connection', socket);
      socket.resume();
    });
  });
  await once(server.listen(parseEndpoint(address)), 'listening');
  return () => void server.close();
}

function passHttp(asked: IncomingMessage, response: ServerResponse, node: string, loses: Loses): void {
  const { method, headers, url = '' } = asked;
  const isMutation = method !== 'GET' && !/dryRun|step=survey/u.test(url);
  const kind = url.replace(/(?:timeoutMs|request)=[^&]*/u, '');
  const passed = request(`http://${node}${url}`, { method, headers, agent: false }, (answer) => {
    if (isMutation && answer.statusCode === 200 && loses(kind)) {
      answer.resume().on('end', () => response.destroy());
    } else {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    }
  });
  asked.pipe(passed).on('error', () => response.destroy());
}

function passWebSocket(client: WebSocket, node: string, loses: Loses): void {
  const server = new WebSocket(`ws://${node}`, client.protocol);
  const writes = new Map<number, string>();
  const close = (): void => [client, server].forEach((socket) => socket.terminate());
  for (const socket of [client, server]) socket.on('close', close).on('error', close);
  client.pause();
  server.on('open', () => client.resume());
  client.on('message', (frame: Buffer) => {
    const decoded = decodeClientFrame(frame, LIMITS);
    // Without its session, a client would never send the change itself.
    for (const message of decoded.ok ? decoded.value : []) {
      if (message.type !== 'write') continue;
      const operation = decodeOperation(message.operation, LIMITS);
      // Without its session, a client would never send the change itself.
      if (operation.ok && operation.value.type !== 'sessionOpen') {
        writes.set(message.id, operation.value.type);
      }
    }
    if (server.readyState === WebSocket.OPEN) server.send(frame);
  });
  server.on('message', (frame: Buffer) => {
    const decoded = decodeServerFrame(frame, LIMITS);
    const kinds = (decoded.ok ? decoded.value : []).flatMap((message) =>
      message.type === 'writeResponse' ? (writes.get(message.id) ?? []) : [],
    );
    if (kinds.some(loses)) close();
    else client.send(frame);
  });
}

function passGrpc(client: Socket, node: string, loses: Loses): void {
  const server = connect(parseEndpoint(node));
  const close = (): void => [client, server].forEach((socket) => socket.destroy());
  for (const socket of [client, server]) socket.on('close', close).on('error', close);
  let isLost = false;
  client.on('data', (bytes: Buffer) => (isLost ||= bytes.includes(GRPC_MARK) && loses('grpc'))).pipe(server);
  server.on('data', (bytes: Buffer) => (isLost ? close() : client.write(bytes)));
}
