import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';

import { callRoute, createInternalRequest, reportToPeer } from '../../../../src/server/admin/call-route.ts';
import type { HandledRouteName } from '../../../../src/server/admin/handler.ts';
import { Relay } from '../../../../src/server/cluster/relay.ts';
import { MAX_RELAYED_BYTES, type PeerMessage } from '../../../../src/wire/messages/peer-protocol.ts';
import { memberId } from '../../../../src/wire/names/member-id.ts';
import { knownStatus } from '../../../support/known-status.ts';
import { nodeAdmin } from '../../../support/node-admin.ts';
import { ManualClock } from '../../transport/manual-clock.ts';

const n1 = memberId('n1', '0'.repeat(32));
const n2 = memberId('n2', '0'.repeat(32));
const RULES = 'user ada observe\nuser bob observe';

/** Returns two nodes. The client asks n1, whose messages reach n2 at `deliver`. */
function twoNodes({ nearRules = RULES, farRules = RULES, status = knownStatus('n2') } = {}) {
  const clock = new ManualClock();
  const sent: PeerMessage[] = [];
  const farAdmin = nodeAdmin({ status: () => status }, farRules);
  const common = {
    clock,
    newRequestId: () => crypto.randomUUID(),
    report: reportToPeer.bind(null, farAdmin),
  };
  const near = new Relay({
    ...common,
    linked: new Map([[n2, '']]),
    send: (_, message) => void sent.push(message),
  });
  const far = new Relay({
    ...common,
    linked: new Map([[n1, '']]),
    send: (_, message) =>
      message.type === 'adminResponse' ? near.onResponse(n2, message) : expect.unreachable(),
  });
  const admin = nodeAdmin(
    { requirePeers: () => ({ ...nodeAdmin().node.requirePeers(), relay: near }) },
    nearRules,
  );
  const ask = (query = 'node=n2', name: HandledRouteName = 'status', user = 'ada'): Promise<unknown> =>
    callRoute(
      name,
      new URLSearchParams(query),
      createInternalRequest(admin, { principal: `user:${user}` }),
    ).catch((error: unknown) => error);
  const deliver = async (response?: Promise<unknown>): Promise<unknown> => {
    for (const message of sent.splice(0)) {
      if (message.type !== 'adminRequest' || message.task.type !== 'report') expect.unreachable();
      far.onRequest(n1, message, message.task.call);
    }
    return await (response ?? nextTurn());
  };
  return { clock, sent, near, ask, deliver };
}

test('a node relays the report of a connected peer, and of no other name or address', async () => {
  const { ask, deliver } = twoNodes();
  expect(await deliver(ask())).toMatchObject({ id: 'n2' });
  expect(await ask('node=n1')).toMatchObject({ id: 'n1' });
  for (const node of ['n3', '127.0.0.1:80', '']) {
    expect(await ask(`node=${node}`)).toMatchObject({ code: 'UNAVAILABLE' });
  }
});

test.for(['nearRules', 'farRules'])(
  'a relayed request needs the permission observe in the %s',
  async (rules) => {
    const { ask, deliver } = twoNodes({ [rules]: 'user ada read a' });
    expect(await deliver(ask())).toMatchObject({ code: 'PERMISSION_DENIED' });
    expect(await deliver(ask('node=n2&revisions=1', 'ages'))).toMatchObject({ code: 'PERMISSION_DENIED' });
  },
);

test.for(['init', 'recover', 'transfer', 'snapshot', 'constructor'])('%s cannot be relayed', async (name) => {
  const report = reportToPeer(nodeAdmin(), { type: 'route', name, query: '' }, { principal: 'user:root' });
  await expect(report).rejects.toThrow('cannot be relayed');
});

test('a slow peer gets no further requests of a principal until it responds, and another principal keeps a share', async () => {
  const { ask, deliver, clock, sent } = twoNodes();
  const flood = Array.from({ length: 100 }, () => ask());
  clock.advance(2_000);
  expect(await flood[0]).toMatchObject({ code: 'UNAVAILABLE' });
  expect(await ask()).toMatchObject({ code: 'OVERLOADED' });
  expect(sent).toHaveLength(8);
  expect(await deliver(ask('node=n2', 'status', 'bob'))).toMatchObject({ id: 'n2' });
  expect(await deliver(ask())).toMatchObject({ id: 'n2' });
});

test('a closed connection fails its requests immediately, and frees their places', async () => {
  const { ask, deliver, near } = twoNodes();
  const flood = Array.from({ length: 8 }, () => ask());
  near.linkDown(n2);
  expect(await flood[7]).toMatchObject({ code: 'UNAVAILABLE' });
  expect(await deliver(ask())).toMatchObject({ id: 'n2' });
});

test('a response that is too large is not sent', async () => {
  const { ask, deliver } = twoNodes({
    status: knownStatus('n2', { waitingFor: 'é'.repeat(MAX_RELAYED_BYTES / 2) }),
  });
  expect(await deliver(ask())).toMatchObject({ code: 'RESULT_TOO_LARGE' });
});
