import { expect, test } from 'vitest';

import { checkRequestHeaders, checkUpgradeHeaders } from '../../../src/transport/listener/header-checks.ts';

const RULES = {
  subprotocol: 'quorate.peer.v1',
  allowedOrigins: ['https://console.example.org'],
  allowedHosts: ['Node-1.example.org', 'kv.test.'],
};

test.each([
  ['127.0.0.1:7400', null],
  ['127.0.0.1', null],
  ['[::1]:7400', null],
  ['LocalHost:7400', null],
  ['node-1.EXAMPLE.org:7400', null],
  ['node-1.example.org.:7400', null],
  ['kv.test', null],
  ['kv.test.', null],
  ['localhost.', null],
  ['kv.test..', 403],
  // HTTP/1.0 health checks of load balancers have no Host header.
  [undefined, null],
  ['rebound.example.org:7400', 403],
  ['127.0.0.1.example.org', 403],
  ['localhost.example.org', 403],
  ['a@127.0.0.1', 403],
  ['127.0.0.1:7400/x', 403],
  ['', 403],
])('a request for the host %s returns %s', (host, status) => {
  expect(checkRequestHeaders(host === undefined ? {} : { host }, RULES)?.status ?? null).toBe(status);
});

test.each([
  [{}, null],
  [{ origin: 'https://console.example.org' }, null],
  [{ origin: 'https://console.example.org:8443' }, 403],
  [{ origin: 'https://evil.example.org' }, 403],
  [{ origin: 'http://127.0.0.1:7400' }, 403],
  [{ origin: 'null' }, 403],
  [{ 'sec-websocket-origin': 'https://evil.example.org' }, 403],
  // Requests without an origin: an image or a script of another page, a followed link, and the resources of
  // the console.
  [{ 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'image' }, 403],
  [{ 'sec-fetch-site': 'same-site', 'sec-fetch-dest': 'script' }, 403],
  [{ 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' }, null],
  [{ 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'script' }, null],
  [{ 'sec-fetch-site': 'none', 'sec-fetch-dest': 'document' }, null],
])('a request with %j returns %s', (headers, status) => {
  expect(checkRequestHeaders({ host: '127.0.0.1', ...headers }, RULES)?.status ?? null).toBe(status);
});

test.each([
  ['quorate.peer.v1', null],
  ['chat, quorate.peer.v1', null],
  ['quorate.client.v1', 'PROTOCOL_MISMATCH'],
  [undefined, 'PROTOCOL_MISMATCH'],
])('an upgrade that offers the subprotocol %s returns %s', (offered, code) => {
  const headers = {
    host: '127.0.0.1',
    ...(offered === undefined ? {} : { 'sec-websocket-protocol': offered }),
  };
  expect(checkUpgradeHeaders(headers, RULES)?.code ?? null).toBe(code);
});
