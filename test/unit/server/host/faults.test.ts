import { expect, test } from 'vitest';

import { withFaults } from '../../../../src/server/admin/faults.ts';
import { resolveSettings } from '../../../../src/server/config/resolve.ts';
import type { ListenerHandlers } from '../../../../src/server/host/listening.ts';
import { systemHost } from '../../../../src/server/node/system-host.ts';
import type { FrameSocket } from '../../../../src/transport/index.ts';
import { authenticatorWith } from '../../../support/authenticator.ts';

const settings = resolveSettings({
  flags: { id: 'n1', data: '/data', cluster: 'test', peers: 'n1=127.0.0.1:7401' },
});
const SILENT = { error: () => {}, warn: () => {}, info: () => {}, debug: () => {} };
const SOCKET: FrameSocket = {
  bufferedAmount: 0,
  send: () => {},
  close: () => {},
  terminate: () => {},
  pause: () => {},
  resume: () => {},
  on: () => undefined,
};

test('a node with fault injection still knows the certificate of each peer', async () => {
  const bound: ListenerHandlers[] = [];
  const port = { address: { host: '127.0.0.1', port: 1 }, close: () => Promise.resolve() };
  const bind = (_settings: unknown, handlers: ListenerHandlers) => {
    bound.push(handlers);
    return Promise.resolve({ client: port, peer: port });
  };
  const shown: (string | undefined)[] = [];
  await withFaults({ ...systemHost, bind }, settings, SILENT).bind(
    settings,
    {
      onClient: () => {},
      onPeer: (_socket, certified) => void shown.push(certified?.name),
      onHttp: () => {},
      isOriginAllowed: () => false,
      connect: () => expect.unreachable(),
      httpClient: () => expect.unreachable(),
    },
    authenticatorWith(''),
  );
  bound[0]?.onPeer(SOCKET, { name: 'n2', isMarkedAsNode: true });
  expect(shown).toEqual(['n2']);
});
