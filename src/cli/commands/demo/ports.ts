/** Chooses the ports of a demo's nodes, and checks that they are free. */
import { createServer } from 'node:net';

import { errorWithHint, invalidArgumentError } from '../../../wire/errors.ts';
import type { Endpoint } from '../../../wire/names/endpoints.ts';

export interface NodePorts {
  readonly id: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

export type IsPortFree = (port: number) => Promise<boolean>;

const HOST = '127.0.0.1';
const PORT_STRIDE = 10;
const CONSOLE_PORT_OFFSET = 2;
const MAX_PORT = 65_535;

/**
 * Assigns ids and ports. Node `i`, counted from 0, serves clients on `port + 10 * i` and peers on the next
 * port.
 */
export function assignPorts(count: number, port: number): readonly NodePorts[] {
  const highest = port + Math.max(PORT_STRIDE * (count - 1) + 1, CONSOLE_PORT_OFFSET);
  if (highest > MAX_PORT) {
    const hint = `--port must not exceed ${MAX_PORT - (highest - port)}`;
    throw invalidArgumentError(`${count} nodes from port ${port} would need port ${highest}`, hint);
  }
  return Array.from({ length: count }, (_, index) => ({
    id: `n${index + 1}`,
    clientPort: port + PORT_STRIDE * index,
    peerPort: port + PORT_STRIDE * index + 1,
  }));
}

/** Returns the address of the web console, whose port follows the two ports of the first node. */
export function consoleAddressOf(plans: readonly NodePorts[]): Endpoint {
  return { host: HOST, port: (plans[0]?.clientPort ?? 0) + CONSOLE_PORT_OFFSET };
}

/**
 * Throws ADDRESS_IN_USE if a planned port is taken. It runs before any node starts, to avoid a partial
 * cluster.
 */
export async function assertPortsFree(
  plans: readonly NodePorts[],
  isFree: IsPortFree = isPortFree,
): Promise<void> {
  const used = await findUsedPort(plans, isFree);
  if (used === null) return;
  const other = (await findFreeBasePort(plans, isFree)) ?? 'PORT';
  const hint = `stop the other process, or try quorate demo --port ${other} (in a clone: npm start -- --port ${other})`;
  throw errorWithHint('ADDRESS_IN_USE', `port ${used.port} is already in use (${used.purpose} port)`, hint);
}

/**
 * Returns another base port at which all of the demo's ports are free. Tries the planned base port plus 100,
 * plus 200, and so on. Returns null if none of 100 candidates works.
 */
async function findFreeBasePort(plans: readonly NodePorts[], isFree: IsPortFree): Promise<number | null> {
  const base = plans[0]?.clientPort ?? 0;
  for (let candidate = base + 100; candidate <= base + 10_000; candidate += 100) {
    if (candidate + PORT_STRIDE * plans.length > MAX_PORT) return null;
    if ((await findUsedPort(assignPorts(plans.length, candidate), isFree)) === null) return candidate;
  }
  return null;
}

async function findUsedPort(plans: readonly NodePorts[], isFree: IsPortFree) {
  const nodePorts = plans.flatMap(({ id, clientPort, peerPort }) => [
    { port: clientPort, purpose: `${id} client` },
    { port: peerPort, purpose: `${id} peer` },
  ]);
  for (const each of [...nodePorts, { port: consoleAddressOf(plans).port, purpose: 'console' }]) {
    if (!(await isFree(each.port))) return each;
  }
  return null;
}

/**
 * Whether this process can listen on the port at 127.0.0.1. On Linux, a process that listens on 0.0.0.0 also
 * occupies the port.
 */
export function isPortFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ port, host: HOST, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
