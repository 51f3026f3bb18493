/**
 * Calls of gRPC as the bytes of HTTP/2 (RFC 9113), which an attack sends much faster than a client library
 * could.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

const DATA = 0;
const HEADERS = 1;
const SETTINGS = 4;
const WINDOW_UPDATE = 8;
const END_STREAM = 1;
const ACK = 1;
const END_HEADERS = 4;
const FRAME_BYTES = 16 * 1024;
const FRAME_HEADER_BYTES = 9;
/** `:method: POST` and `:scheme: http` in the static table of HPACK (RFC 7541). */
const POST = Buffer.of(0x83, 0x86);

interface Calls {
  readonly address: string;
  readonly localAddress: string;
  readonly path: string;
  readonly count: number;
}

interface RepeatedCalls extends Calls {
  readonly message: Uint8Array;
  readonly isOver: () => boolean;
}

interface EndlessCalls extends Calls {
  readonly method: string;
  readonly body?: Buffer;
}

export function frame(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const header = Buffer.alloc(FRAME_HEADER_BYTES);
  header.writeUIntBE(payload.length, 0, 3);
  header.set([type, flags], 3);
  header.writeUInt32BE(stream, 5);
  return Buffer.concat([header, payload]);
}

/** A header whose name has this index in the static table. */
function literal(index: number, value: string): Buffer {
  return Buffer.concat([Buffer.of(index, value.length), Buffer.from(value)]);
}

/** Returns the message behind the prefix of gRPC. */
export function withPrefix(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

/**
 * Sends `count` equal calls in one piece, and again whenever all of them are answered, until `isOver` returns
 * true or the node closes the connection.
 */
export async function repeatCalls({
  address,
  localAddress,
  path,
  message,
  count,
  isOver,
}: RepeatedCalls): Promise<void> {
  const [host = '', port] = address.split(':');
  const socket = connect({ host, port: Number(port), localAddress });
  const headers = Buffer.concat([POST, literal(4, path), literal(1, address)]);
  const data = withPrefix(message);
  let stream = 1;
  let open = 0;
  const send = () => {
    if (isOver()) return void socket.destroy();
    const frames = [];
    for (open = 0; open < count; open += 1, stream += 2) {
      frames.push(frame(HEADERS, END_HEADERS, stream, headers), frame(DATA, END_STREAM, stream, data));
    }
    socket.write(Buffer.concat(frames));
  };
  let received = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
    while (received.length >= FRAME_HEADER_BYTES) {
      const bytes = FRAME_HEADER_BYTES + received.readUIntBE(0, 3);
      if (received.length < bytes) break;
      if (received[3] === HEADERS && (received.readUInt8(4) & END_STREAM) !== 0) open -= 1;
      received = received.subarray(bytes);
    }
    if (open === 0) send();
  });
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  socket.write(frame(SETTINGS, 0, 0, Buffer.alloc(0)));
  socket.write(frame(WINDOW_UPDATE, 0, 0, Buffer.of(0x7f, 0, 0, 0)));
  send();
  await once(socket, 'close').catch(() => {});
}

/**
 * Opens a connection with `count` calls that never end, and reads whatever the node sends. Each call sends
 * `body`, if given. Resolves when everything is sent or the node has closed the connection.
 */
export async function beginCalls({
  address,
  localAddress,
  method,
  path,
  count,
  body = Buffer.alloc(0),
}: EndlessCalls): Promise<Socket> {
  const [host = '', port] = address.split(':');
  const socket = connect({ host, port: Number(port), localAddress }).on('error', () => {});
  const headers = Buffer.concat([
    literal(2, method),
    POST.subarray(1),
    literal(4, path),
    literal(1, address),
  ]);
  const send = async (data: Uint8Array) => await new Promise((resolve) => void socket.write(data, resolve));
  socket.resume().write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  socket.write(frame(SETTINGS, 0, 0, Buffer.alloc(0)));
  // Accept the node's settings unseen, and with them its large flow-control window.
  socket.write(frame(SETTINGS, ACK, 0, Buffer.alloc(0)));
  for (let stream = 1; stream < 2 * count && !socket.destroyed; stream += 2) {
    const frames = [frame(HEADERS, END_HEADERS, stream, headers)];
    for (let at = 0; at < body.length; at += FRAME_BYTES) {
      frames.push(frame(DATA, 0, stream, body.subarray(at, at + FRAME_BYTES)));
    }
    await send(Buffer.concat(frames));
  }
  return socket;
}
