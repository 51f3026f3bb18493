import { once } from 'node:events';
import { get } from 'node:http';
import { connect } from 'node:net';

import type { Attack } from '../attack.ts';

interface Size {
  readonly clients: number;
  readonly peers: number;
  readonly checks: number;
}

export const attack: Attack<Size> = {
  title: 'idle connections that fill both ports during health checks',
  full: { clients: 3_000, peers: 3_000, checks: 55 },
  small: { clients: 1_100, peers: 100, checks: 20 },
  async run({ leader, size, localAddress, signal }) {
    await occupy(leader.client, size.clients, localAddress);
    await occupy(leader.peer, size.peers, localAddress);
    for (let check = 0; check < size.checks && !signal.aborted; check += 1) {
      const [response] = await once(get(`http://${leader.client}/livez`, { agent: false }), 'response');
      if (response.statusCode !== 200) throw new Error(`/livez returned ${response.statusCode}`);
      response.resume();
    }
  },
};

async function occupy(at: string, count: number, localAddress: string) {
  const [host = '', port] = at.split(':');
  for (let opened = 1; opened <= count; opened += 1) {
    const socket = connect({ host, port: Number(port), localAddress });
    socket.on('error', () => {});
    if (opened % 100 === 0) await once(socket, 'connect');
  }
}
