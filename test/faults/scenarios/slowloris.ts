/** Row 61: connections that send as slowly as the node allows, at each step of connecting. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect as connectPlainly } from 'node:net';
import { connect as connectSecurely } from 'node:tls';

import { readCertificates } from '../../../src/client/nodejs/tls-certificates.ts';
import { processesOf } from './operators.ts';
import type { Scenario } from './scenario.ts';
import { E_MS } from './scenario.ts';

/**
 * The number of each kind on each port. Together they are fewer than the peer port accepts
 * (transport/listener/listener-options.ts).
 */
const EACH = 15;
const BYTE_EVERY_MS = 500;
/** 5 s, plus the interval at which Node checks for late headers. */
const MAX_HEADER_MS = 6_000;
/** The 20 s of docs/internals/bounds.md, which Python's gRPC library needs, plus a margin. */
const MAX_HANDSHAKE_MS = 21_000;

interface Loris {
  readonly step: string;
  readonly isSecure: boolean;
  /** Sent byte by byte, and never completely. */
  readonly says: Uint8Array;
}

const KINDS: readonly Loris[] = [
  { step: 'TCP', isSecure: false, says: new Uint8Array(0) },
  // The beginning of a ClientHello of 512 bytes (RFC 8446, 5.1).
  { step: 'TLS', isSecure: false, says: Buffer.from('16030102000100', 'hex') },
  {
    step: 'the header of HTTP',
    isSecure: true,
    says: Buffer.from('GET / HTTP/1.1\r\nHost: 127.0.0.1\r\nX: slow'),
  },
];

export const lorises: Scenario = {
  row: 61,
  name: `Slowloris attack: ${2 * EACH * KINDS.length} connections to the leader's client and peer ports never finish their TLS handshake or their HTTP headers`,
  guarantee: `the leader closes each connection, within ${MAX_HANDSHAKE_MS} ms for an unfinished handshake and ${MAX_HEADER_MS} ms for unfinished headers; writes stall for at most 600 ms`,
  nodes: 3,
  needs: [],
  minOperations: 60,
  secured: true,
  async run(context) {
    const cluster = processesOf(context);
    const { leader } = await context.roles();
    const { addresses } = cluster.node(leader.id);
    const sinceMs = context.now;
    const attack = async (kind: Loris): Promise<void> => {
      const stays = [addresses.client, addresses.peer].flatMap((address) =>
        Array.from({ length: EACH }, async () => await stayOf(kind, address, leader.tls)),
      );
      const longestMs = Math.max(...(await Promise.all(stays)));
      context.prove(`slow connections were open in ${kind.step}`, () => longestMs > E_MS);
      context.measureMs(`longest life of a connection that is slow in ${kind.step}`, longestMs, {
        atMost: kind.isSecure ? MAX_HEADER_MS : MAX_HANDSHAKE_MS,
      });
    };
    await Promise.all(KINDS.map(attack));
    context.measureMs('longest time without a write', context.gapSince(sinceMs), { atMost: E_MS });
    context.measure('leader changes', context.trace.termsLedAfter(sinceMs), { atMost: 0 });
  },
};

/** Returns the milliseconds until the node closes the connection. */
async function stayOf({ isSecure, says }: Loris, address: string, tls: string | undefined): Promise<number> {
  const [host = '', port] = address.split(':');
  const at = { host, port: Number(port) };
  const { ca } = readCertificates(tls ?? '');
  const socket: Socket = isSecure ? connectSecurely({ ...at, ca }) : connectPlainly(at);
  socket.on('error', () => {});
  const closed = once(socket, 'close');
  await once(socket, isSecure ? 'secureConnect' : 'connect');
  const since = performance.now();
  socket.resume();
  let said = 0;
  const speak = (): void => {
    if (said < says.length) socket.write(says.subarray(said, (said += 1)));
  };
  speak();
  const speaking = setInterval(speak, BYTE_EVERY_MS);
  await closed;
  clearInterval(speaking);
  return performance.now() - since;
}
