/** Chooses the ports of a demo's nodes, and checks that they are free. */
import { createServer } from 'node:net';

import { errorWithHint, invalidArgumentError, type QuorateError } from '../../wire/errors.ts';

export interface NodePorts {
  readonly id: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

export type IsPortFree = (port: number) => Promise<boolean>;

const HOST = '127.0.0.1';
const PORT_STRIDE = 10;
const MAX_PORT = 65_535;

/**
 * Assigns ids and ports. Node `i`, counted from 0, serves clients on `port + 10 * i` and peers on the next
 * port.
 */
export function assignPorts(count: number, port: number): readonly NodePorts[] {
  const highest = port + PORT_STRIDE * (count - 1) + 1;
  if (highest > MAX_PORT) {
    const hint = `--port must not exceed ${MAX_PORT - PORT_STRIDE * (count - 1) - 1}`;
    throw invalidArgumentError(`${count} nodes from port ${port} would need port ${highest}`, hint);
  }
  return Array.from({ length: count }, (_, index) => ({
    id: `n${index + 1}`,
    clientPort: port + PORT_STRIDE * index,
    peerPort: port + PORT_STRIDE * index + 1,
  }));
}

/**
 * Throws ADDRESS_IN_USE if a planned port is taken. It runs before any node starts, to avoid a partial
 * cluster.
 */
export async function assertPortsFree(
  plans: readonly NodePorts[],
  isFree: IsPortFree = isPortFree,
): Promise<void> {
  for (const { id, clientPort, peerPort } of plans) {
    for (const [port, purpose] of [
      [clientPort, 'client'],
      [peerPort, 'peer'],
    ] as const) {
      if (await isFree(port)) continue;
      throw await portInUseError(port, `${id} ${purpose} port`, plans, isFree);
    }
  }
}

async function portInUseError(
  port: number,
  purpose: string,
  plans: readonly NodePorts[],
  isFree: IsPortFree,
): Promise<QuorateError> {
  const other = await findFreeBasePort(plans, isFree);
  const hint =
    other === null
      ? 'stop the other process, or choose a different --port'
      : `try quorate demo --port ${other}`;
  return errorWithHint('ADDRESS_IN_USE', `port ${port} is already in use (${purpose})`, hint);
}

/**
 * Returns another base port at which all of the demo's ports are free. Tries the planned base port plus 100,
 * plus 200, and so on. Returns null if none of 100 candidates works.
 */
async function findFreeBasePort(plans: readonly NodePorts[], isFree: IsPortFree): Promise<number | null> {
  const base = plans[0]?.clientPort ?? 0;
  for (let candidate = base + 100; candidate <= base + 10_000; candidate += 100) {
    if (candidate + PORT_STRIDE * plans.length > MAX_PORT) return null;
    if (await areAllPortsFree(assignPorts(plans.length, candidate), isFree)) return candidate;
  }
  return null;
}

async function areAllPortsFree(plans: readonly NodePorts[], isFree: IsPortFree): Promise<boolean> {
  for (const { clientPort, peerPort } of plans) {
    if (!(await isFree(clientPort)) || !(await isFree(peerPort))) return false;
  }
  return true;
}

/**
 * Whether this process can listen on the port at 127.0.0.1. A process that listens on 0.0.0.0 also occupies
 * the port.
 */
export function isPortFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ port, host: HOST, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
