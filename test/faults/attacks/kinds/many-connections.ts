import type { Attack } from '../attack.ts';
import { frameOf } from '../many-writes.ts';
import { connectRaw, pingRoundTrip } from '../raw-client.ts';

interface Size {
  readonly connections: number;
  readonly inFlight: number;
  readonly forMs: number;
}

const VALUE = new Uint8Array(100);

export const attack: Attack<Size> = {
  title: 'one principal that writes over a hundred connections',
  full: { connections: 100, inFlight: 100, forMs: 20_000 },
  small: { connections: 100, inFlight: 30, forMs: 3_000 },
  async run({ leader, size, localAddress, signal }) {
    const until = performance.now() + size.forMs;
    const write = async (place: number) => {
      // On a busy machine this process is too slow for some of the handshakes.
      const socket = await connectRaw(leader.client, localAddress).catch(() => null);
      if (socket === null) return;
      const key = Buffer.from(`greedy/${place}`);
      const put = {
        type: 'put',
        key,
        value: VALUE,
        conditions: [],
        returnPrevious: false,
      } as const;
      for (let id = 1; performance.now() < until && !signal.aborted; id += size.inFlight) {
        socket.send(
          frameOf(
            Array.from({ length: size.inFlight }, () => put),
            id,
          ),
        );
        await pingRoundTrip(socket);
      }
      socket.terminate();
    };
    await Promise.all(Array.from({ length: size.connections }, (_, place) => write(place)));
  },
};
