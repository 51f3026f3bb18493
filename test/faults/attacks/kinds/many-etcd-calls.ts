import { repeatCalls } from '../../../support/etcd/grpc-frames.ts';
import type { Attack } from '../attack.ts';

interface Size {
  readonly connections: number;
  readonly inFlight: number;
  readonly forMs: number;
}

/** A `RangeRequest` for the key `a`. */
const GET = Buffer.of(0x0a, 1, 0x61);

export const attack: Attack<Size> = {
  title: 'thousands of calls that etcd clients send at the same moment',
  full: { connections: 30, inFlight: 1_000, forMs: 20_000 },
  small: { connections: 10, inFlight: 1_000, forMs: 3_000 },
  async run({ leader, size, localAddress, signal }) {
    const until = performance.now() + size.forMs;
    const calls = {
      address: leader.client,
      localAddress,
      path: '/etcdserverpb.KV/Range',
      message: GET,
      count: size.inFlight,
      isOver: () => performance.now() > until || signal.aborted,
    };
    await Promise.all(Array.from({ length: size.connections }, () => repeatCalls(calls)));
  },
};
