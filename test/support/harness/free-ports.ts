import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/**
 * Test ports are below the ephemeral port range (from 32768 on Linux, 49152 on macOS), so that no outgoing
 * connection takes the port of a killed node before it restarts.
 */
const MIN_PORT = 20_000;
const MAX_PORT = 31_999;
/** Parallel test workers use separate port ranges, so that they do not take each other's ports. */
const LANES = 8;
const LANE_PORTS = Math.floor((MAX_PORT - MIN_PORT + 1) / LANES);
const MIN_LANE = MIN_PORT + LANE_PORTS * (Number(process.env['VITEST_POOL_ID'] ?? 0) % LANES);
/** Headroom at the end of each range, because a demo also uses ports above its first one, in steps of ten. */
const ROW_PORTS = 100;

/** Returns `count` ports of 127.0.0.1 on which no process listens now. */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>();
  while (ports.size < count) {
    const port = MIN_LANE + Math.floor(Math.random() * (LANE_PORTS - ROW_PORTS));
    if (!ports.has(port) && (await isFree(port))) ports.add(port);
  }
  return [...ports];
}

/**
 * Returns `count` addresses (`host:port`) for nodes that restart. On Linux each call gets its own loopback
 * address, so that no other process takes a port before the node starts or while it is down.
 */
export async function freeAddresses(count: number): Promise<string[]> {
  const host = process.platform === 'linux' ? ownLoopback() : '127.0.0.1';
  return (await freePorts(count)).map((port) => `${host}:${port}`);
}

/**
 * All addresses in 127/8 belong to this machine (RFC 1122, section 3.2.1.3). Those in 127.0 are left to other
 * programs.
 */
function ownLoopback(): string {
  return `127.${randomInt(1, 255)}.${randomInt(0, 256)}.${randomInt(1, 255)}`;
}

/** Returns true if no process listens on the port now. */
export function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
