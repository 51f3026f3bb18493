/**
 * The needed part of ZooKeeper's protocol (jute: big-endian, with length prefixes): one session with pipelined requests
 * and answers in order. A linearizable get is `sync` and `getData`, as ZooKeeper's documentation requires.
 */
import { PipelinedSocket } from './pipelined-socket.mjs';
import { reopening } from './reopening.mjs';

const OP = /** @type {const} */ ({ create: 1, getData: 4, setData: 5, sync: 9 });
const NO_NODE = -101;
const NODE_EXISTS = -110;
const SESSION_MS = 30_000;
const PASSWORD_BYTES = 16;
const ANY_VERSION = -1;
const ALL_PERMISSIONS = 31;
/** A response begins with its length, xid, zxid and error. */
const LENGTH_BYTES = 4;
const ERROR_AT = 16;
const BODY_AT = 20;

/** The znode allows every operation to every client, and outlives its session. */
const OPEN_AND_LASTING = Buffer.concat([int(1), int(ALL_PERMISSIONS), text('world'), text('anyone'), int(0)]);

/** @type {import('../load.mjs').OpenDriver} */
export async function openOne([address = '']) {
  /** @type {PipelinedSocket<{ error: number, body: Buffer }>} */
  const socket = await PipelinedSocket.open(address, parse);
  const hello = [
    int(0),
    long(0),
    int(SESSION_MS),
    long(0),
    sized(Buffer.alloc(PASSWORD_BYTES)),
    Buffer.of(0),
  ];
  await socket.request([sized(Buffer.concat(hello))]);
  let xid = 0;
  const ask = (/** @type {number} */ op, /** @type {readonly Buffer[]} */ parts) => {
    xid += 1;
    return socket.request([sized(Buffer.concat([int(xid), int(op), ...parts]))]);
  };
  const create = (/** @type {string} */ key, /** @type {Buffer} */ value) =>
    ask(OP.create, [text(`/${key}`), value, OPEN_AND_LASTING]);
  const replace = (/** @type {string} */ key, /** @type {Buffer} */ value) =>
    ask(OP.setData, [text(`/${key}`), value, int(ANY_VERSION)]);
  // ZooKeeper has no put, only create and set. The one that succeeded for the last key is tried first, because new and
  // existing keys come in long runs.
  let areNew = false;
  const get = async (/** @type {string} */ key) =>
    succeeded(await ask(OP.getData, [text(`/${key}`), Buffer.of(0)]));
  return {
    async put(key, value) {
      const data = sized(value);
      const [first, second] = areNew ? [create, replace] : [replace, create];
      const { error } = await first(key, data);
      if (error === 0) return;
      if (error !== (first === create ? NODE_EXISTS : NO_NODE)) throw new Error(`ZooKeeper answers ${error}`);
      areNew = second === create;
      succeeded(await second(key, data));
    },
    async get(key) {
      const synced = ask(OP.sync, [text(`/${key}`)]);
      const value = await get(key);
      succeeded(await synced);
      return value;
    },
    localGet: get,
    close: () => socket.close(),
  };
}

export const open = reopening(openOne);

/** @param {{ error: number, body: Buffer }} response */
function succeeded({ error, body }) {
  if (error !== 0) throw new Error(`ZooKeeper answers ${error}`);
  return body;
}

/** The response to the handshake has no header, and is ignored. @param {Buffer} received @param {number} at */
function parse(received, at) {
  if (received.length < at + LENGTH_BYTES) return null;
  const end = at + LENGTH_BYTES + received.readInt32BE(at);
  if (received.length < end) return null;
  return {
    value: { error: received.readInt32BE(at + ERROR_AT), body: received.subarray(at + BODY_AT, end) },
    end,
  };
}

/** @param {number} value */
function int(value) {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

/** @param {number} value */
function long(value) {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt(value));
  return bytes;
}

/** @param {Uint8Array} value */
function sized(value) {
  return Buffer.concat([int(value.length), value]);
}

/** @param {string} value */
function text(value) {
  return sized(Buffer.from(value));
}
