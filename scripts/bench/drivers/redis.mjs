/** The needed part of RESP: SET, GET and their responses. */
import { PipelinedSocket } from './pipelined-socket.mjs';

const [PLUS, MINUS, DOLLAR] = [...Buffer.from('+-$')];
const END_OF_LINE = Buffer.from('\r\n');

/** @type {import('../load.mjs').OpenDriver} */
export async function open([address = '']) {
  const socket = await PipelinedSocket.open(address, parse);
  return {
    put: (key, value) =>
      socket.request([
        Buffer.from(`*3\r\n$3\r\nSET\r\n${bulk(key)}$${value.length}\r\n`),
        bytes(value),
        END_OF_LINE,
      ]),
    get: (key) => socket.request([Buffer.from(`*2\r\n$3\r\nGET\r\n${bulk(key)}`)]),
    close: () => socket.close(),
  };
}

/** @param {string} text ASCII */
function bulk(text) {
  return `$${text.length}\r\n${text}\r\n`;
}

/** @param {Uint8Array} value */
function bytes(value) {
  return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}

/** @param {Buffer} received @param {number} at @returns {{ value: Buffer | string | null | Error, end: number } | null} */
function parse(received, at) {
  const lineEnd = received.indexOf(END_OF_LINE, at);
  if (lineEnd === -1) return null;
  const line = received.toString('latin1', at + 1, lineEnd);
  const next = lineEnd + END_OF_LINE.length;
  switch (received.readUInt8(at)) {
    case PLUS:
      return { value: line, end: next };
    case MINUS:
      return { value: new Error(line), end: next };
    case DOLLAR: {
      const length = Number(line);
      if (length === -1) return { value: null, end: next };
      const end = next + length + END_OF_LINE.length;
      return received.length < end ? null : { value: received.subarray(next, next + length), end };
    }
    default:
      throw new Error(`not RESP: ${line}`);
  }
}
