/** The clients of one cluster, all connected to its leader. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { Agent, type IncomingMessage, request } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import type { Db } from 'quorate-kv';

import { EtcdConnection } from '../../../test/support/etcd/connection.ts';
import { buildGoProgram } from '../../../test/support/programs/go-programs.ts';
import { sdkOf } from '../checkout.ts';

export interface Clients {
  readonly address: string;
  readonly grpc: EtcdConnection;
  /** Sends an HTTP/1.1 request on a connection that stays open. Resolves when the headers have arrived. */
  readonly send: (method: string, route: string, body?: string) => Promise<IncomingMessage>;
  /** Like `send`, but returns the body, and rejects unless the status is 200. */
  readonly http: (method: string, route: string, body?: string) => Promise<string>;
}

export interface QuorateClients extends Clients {
  readonly checkout: string;
  readonly connect: () => Promise<Db>;
  readonly db: Db;
  /** A second client, for the calls that involve two. */
  readonly other: Db;
}

export interface EtcdClients extends Clients {
  /** Has drivers/etcd-calls.go make and check one call, and returns its latency in milliseconds. */
  readonly go: (order: object) => Promise<number>;
}

const GO_SOURCE = fileURLToPath(new URL('../drivers/etcd-calls.go', import.meta.url));

let goProgram: Promise<string> | undefined;

/** `stack` closes the clients. */
export async function openQuorate(
  address: string,
  checkout: string,
  stack: AsyncDisposableStack,
): Promise<QuorateClients> {
  const sdk = await sdkOf(checkout);
  const connect = () => sdk.connect(`quorate://${address}`);
  const db = stack.use(await connect());
  const other = stack.use(await connect());
  return { ...openShared(address, stack), checkout, connect, db, other };
}

/** `stack` closes the clients. */
export async function openEtcd(address: string, stack: AsyncDisposableStack): Promise<EtcdClients> {
  goProgram ??= buildGoProgram(GO_SOURCE);
  const child = spawn(await goProgram, [address], { stdio: ['pipe', 'pipe', 'inherit'] });
  stack.defer(() => void child.kill());
  // A write fails if the process has ended, which the missing response shows.
  child.stdin.on('error', () => {});
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const go = async (order: object) => {
    child.stdin.write(`${JSON.stringify(order)}\n`);
    const line = await lines.next();
    assert.ok(line.done !== true, 'the Go client has failed');
    return Number(line.value);
  };
  return { ...openShared(address, stack), go };
}

/** Uses `node:http`, because `fetch` adds more latency than a read takes. */
function openShared(address: string, stack: AsyncDisposableStack): Clients {
  const agent = stack.adopt(new Agent({ keepAlive: true }), (each) => each.destroy());
  const send: Clients['send'] = (method, route, body) =>
    new Promise((resolve, reject) => {
      request(`http://${address}${route}`, { method, agent }, resolve).on('error', reject).end(body);
    });
  const http: Clients['http'] = async (method, route, body) => {
    const response = await send(method, route, body);
    const answer = await text(response);
    if (response.statusCode !== 200) throw new Error(`${method} ${route}: ${response.statusCode} ${answer}`);
    return answer;
  };
  return { address, grpc: stack.use(new EtcdConnection(address)), send, http };
}
