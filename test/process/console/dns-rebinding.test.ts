/**
 * A hostile page whose name has been rebound to the address of a node. Its `Origin` then matches the `Host`.
 * @module-tag chromium
 */
import { expect, test } from 'vitest';

import { CLIENT_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import { ADMIN_REQUEST_HEADER } from '../../../src/wire/http/headers.ts';
import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';
import { startCluster } from '../../support/cluster.ts';
import { openBrowser } from './browser.ts';

/** Overwrites the key `a`. */
const PUT = JSON.stringify({ key: 'YQ==', value: 'eA==' });

test('a page under an unknown name can read the health checks, but can neither read nor write keys', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  await using db = await cluster.connect();
  await db.put('a', 'secret');
  const { host, port } = parseEndpoint((await cluster.leader()).client);
  await using browser = await openBrowser({ 'rebound.example': host });
  const page = await browser.newPage();
  // Any document of this origin can stand for the page that the attacker served before the rebinding.
  await page.goto(`http://rebound.example:${port}/version`);
  const statusOf = (path: string, init: object = {}): Promise<unknown> =>
    page.evaluate(`fetch('${path}', ${JSON.stringify(init)}).then(({ status }) => status)`);
  expect(await statusOf('/health')).toBe(200);

  const headers = { [ADMIN_REQUEST_HEADER]: '1' };
  for (const path of ['/v1/kv/a', '/v1/status', '/v1/snapshot', '/metrics', '/v3/kv/range', '/']) {
    expect(await statusOf(path, { headers }), path).toBe(403);
  }
  // Without a referrer, a request in the last two modes has `Origin: null`.
  for (const mode of ['cors', 'same-origin', 'no-cors']) {
    for (const referrerPolicy of ['origin', 'no-referrer']) {
      const init = { method: 'POST', body: PUT, headers, mode, referrerPolicy };
      for (const path of ['/v3/kv/range', '/v3/kv/put']) {
        expect(await statusOf(path, init), `${path} ${mode} ${referrerPolicy}`).toBe(403);
      }
    }
  }
  const webSocket = `new Promise((resolve) => {
    const socket = new WebSocket('ws://' + location.host, '${CLIENT_SUBPROTOCOL}');
    socket.onopen = socket.onerror = ({ type }) => resolve(type);
  })`;
  expect(await page.evaluate(webSocket)).toBe('error');

  const beacon = page.waitForResponse('**/v3/kv/put');
  await page.evaluate(`navigator.sendBeacon('/v3/kv/put', '${PUT}')`);
  expect((await beacon).status()).toBe(403);
  const form = page.waitForResponse('**/v3/kv/range');
  await page.evaluate(`document.body.innerHTML = '<form method="post" action="/v3/kv/range" rel="noreferrer"></form>';
    document.forms[0].submit()`);
  expect((await form).status()).toBe(403);
  expect((await db.get('a'))?.text()).toBe('secret');
});
