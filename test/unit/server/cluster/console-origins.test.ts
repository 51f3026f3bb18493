import { expect, test } from 'vitest';

import { ConsoleOrigins } from '../../../../src/server/cluster/console-origins.ts';
import {
  checkRequestHeaders,
  checkUpgradeHeaders,
} from '../../../../src/transport/listener/header-checks.ts';

const pages = new ConsoleOrigins(false);
pages.addMember('n1', '10.0.0.1:7400');
pages.addMember('n2', 'Node-2.example.org:80');
pages.addMember('n3', '127.0.0.1:7420');
pages.addMember('n4', '[::1]:7430');
pages.addMember('n5', 'no address at all');

test.each([
  ['http://10.0.0.1:7400', true],
  ['http://10.0.0.1:7401', false],
  ['https://10.0.0.1:7400', false],
  ['http://10.0.0.1:7400.example.org', false],
  ['http://node-2.example.org', true],
  ['http://127.0.0.1:7420', true],
  ['http://localhost:7420', true],
  ['http://localhost:7430', true],
  ['http://localhost:7400', false],
  ['null', false],
])('a browser page from %s is allowed to read from this node: %s', (origin, may) => {
  expect(pages.isAllowed(origin)).toBe(may);
});

test('a page that was loaded without TLS cannot read from nodes with TLS', () => {
  const secure = new ConsoleOrigins(true);
  secure.addMember('n1', '10.0.0.1:7400');
  expect(['https', 'http'].map((scheme) => secure.isAllowed(`${scheme}://10.0.0.1:7400`))).toEqual([
    true,
    false,
  ]);
});

const RULES = {
  subprotocol: 'quorate.client.v1',
  allowedOrigins: [],
  allowedHosts: [],
  mayRead: (origin: string) => pages.isAllowed(origin),
  isConsole: (origin: string, host: string | undefined) => pages.isConsole(origin, host, (id) => id === 'n3'),
};
const FROM_A_MEMBER = { host: '10.0.0.3:7400', origin: 'http://10.0.0.1:7400' };

test('a page of a removed member can read, but not write or open a WebSocket', () => {
  expect(checkRequestHeaders(FROM_A_MEMBER, RULES, 'GET')).toBeNull();
  expect(checkRequestHeaders(FROM_A_MEMBER, RULES, 'OPTIONS')).toBeNull();
  for (const method of ['PUT', 'POST', 'DELETE', 'PATCH']) {
    expect(checkRequestHeaders(FROM_A_MEMBER, RULES, method), method).toMatchObject({ status: 403 });
  }
  const upgrade = { ...FROM_A_MEMBER, 'sec-websocket-protocol': 'quorate.client.v1' };
  expect(checkUpgradeHeaders(upgrade, RULES)).toMatchObject({ status: 403 });
});

test('a request with a foreign host header reads nothing, whatever page it claims to be from', () => {
  expect(checkRequestHeaders({ ...FROM_A_MEMBER, host: 'rebound.example.org' }, RULES, 'GET')).toMatchObject({
    status: 403,
  });
});

test.each([
  ['http://127.0.0.1:7420', '10.0.0.3:7400', true],
  ['http://localhost:9000', 'localhost:9000', true],
  ['http://localhost:9001', 'localhost:9000', false],
  ['http://rebound.example.org', 'rebound.example.org', false],
])('a page from %s may open a WebSocket to %s: %s', (origin, host, may) => {
  const upgrade = { origin, host, 'sec-websocket-protocol': 'quorate.client.v1' };
  expect(checkUpgradeHeaders(upgrade, RULES) === null).toBe(may);
});

test('a page without TLS is not the console of a node with TLS, even under its name', () => {
  expect(new ConsoleOrigins(true).isConsole('http://n1:7400', 'n1:7400', () => true)).toBe(false);
});
