/** Chooses the ports of a demo's nodes, and checks that they are free. */
import { createServer } from 'node:net';
import { QuorateError } from '../../server/cli-exports.ts';

export interface NodePlan {
  readonly id: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

export type PortTest = (port: number) => Promise<boolean>;

const HOST = '127.0.0.1';
const STRIDE = 10;
const PORT_MAX = 65_535;

/** Assigns ids and ports. Node `i`, counted from 0, serves clients on `port + 10 * i` and peers on the next port. */
export function planNodes(count: number, port: number): readonly NodePlan[] {
  const highest = port + STRIDE * (count - 1) + 1;
  if (highest > PORT_MAX) {
    throw new QuorateError(
      'INVALID_ARGUMENT',
      `${count} nodes from port ${port} would need port ${highest}`,
      {
        details: { hint: `--port may be at most ${PORT_MAX - STRIDE * (count - 1) - 1}` },
      },
    );
  }
  return Array.from({ length: count }, (_, index) => ({
    id: `n${index + 1}`,
    clientPort: port + STRIDE * index,
    peerPort: port + STRIDE * index + 1,
  }));
}

/** Throws ADDRESS_IN_USE if a planned port is taken. It runs before any node starts, to avoid a partial cluster. */
export async function assertPortsFree(
  plans: readonly NodePlan[],
  isFree: PortTest = portIsFree,
): Promise<void> {
  for (const { id, clientPort, peerPort } of plans) {
    for (const [port, purpose] of [
      [clientPort, 'clients'],
      [peerPort, 'peers'],
    ] as const) {
      if (await isFree(port)) continue;
      throw await taken(port, `${purpose} of ${id}`, plans, isFree);
    }
  }
}

async function taken(
  port: number,
  purpose: string,
  plans: readonly NodePlan[],
  isFree: PortTest,
): Promise<QuorateError> {
  const other = await freeBase(plans, isFree);
  const hint =
    other === null
      ? 'stop the other process, or choose a --port'
      : `all ports for quorate demo --port ${other} are free`;
  return new QuorateError('ADDRESS_IN_USE', `another process uses port ${port} (for ${purpose})`, {
    details: { hint },
  });
}

/**
 * Returns another base port at which all of the demo's ports are free. Tries the planned base port plus 100, plus 200,
 * and so on. Returns null if none of 100 candidates works.
 */
async function freeBase(plans: readonly NodePlan[], isFree: PortTest): Promise<number | null> {
  const base = plans[0]?.clientPort ?? 0;
  for (let candidate = base + 100; candidate <= base + 10_000; candidate += 100) {
    if (candidate + STRIDE * plans.length > PORT_MAX) return null;
    if (await allFree(planNodes(plans.length, candidate), isFree)) return candidate;
  }
  return null;
}

async function allFree(plans: readonly NodePlan[], isFree: PortTest): Promise<boolean> {
  for (const { clientPort, peerPort } of plans) {
    if (!(await isFree(clientPort)) || !(await isFree(peerPort))) return false;
  }
  return true;
}

/**
 * Whether this process can listen on the port at 127.0.0.1. A program that listens on 0.0.0.0 also occupies the port.
 */
export function portIsFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ port, host: HOST, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
