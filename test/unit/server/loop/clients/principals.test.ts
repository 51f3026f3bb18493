import { Socket } from 'node:net';
import { expect, test } from 'vitest';

import { ClientGate } from '../../../../../src/server/protocols/client-gate.ts';
import { authenticatorWith, tokenLines } from '../../../../support/authenticator.ts';

function socketFrom(remoteAddress: string): Socket {
  return Object.defineProperty(new Socket(), 'remoteAddress', { value: remoteAddress });
}

const PROXIES = ['10.0.0.1', '192.168.0.0/16', 'fd00::/8'];

function principalOf(remoteAddress: string, forwardedFor?: string, proxies = PROXIES): string {
  const headers = forwardedFor === undefined ? {} : { 'x-forwarded-for': forwardedFor };
  const gate = new ClientGate(authenticatorWith('auth off', { hasTls: false }), null, proxies);
  return gate.callerOf({ headers, socket: socketFrom(remoteAddress) }).principal;
}

test.each([
  ['X-Forwarded-For of a trusted proxy names the client', '10.0.0.1', '203.0.113.7', 'address:203.0.113.7'],
  ['a proxy is trusted at its IPv4-mapped address', '::ffff:10.0.0.1', '203.0.113.7', 'address:203.0.113.7'],
  [
    'addresses before the last untrusted one in X-Forwarded-For are ignored',
    '10.0.0.1',
    '1.1.1.1, 203.0.113.7',
    'address:203.0.113.7',
  ],
  ['a second trusted proxy is skipped', '10.0.0.1', '203.0.113.7, 192.168.3.4', 'address:203.0.113.7'],
  ['a client in a trusted network keeps its address', '192.168.0.1', '192.168.0.9', 'address:192.168.0.9'],
  ['an IPv6 client is identified by its /64', 'fd00::1', '2001:db8::7', 'address:2001:db8:0:0::/64'],
  ['the port of a forwarded address is ignored', '10.0.0.1', '203.0.113.7:51234', 'address:203.0.113.7'],
  ['an IPv6 port is ignored', '10.0.0.1', '[2001:db8:1::7]:51234', 'address:2001:db8:1:0::/64'],
  ['an IPv6 address may be in brackets', '10.0.0.1', '[2001:db8:1::7]', 'address:2001:db8:1:0::/64'],
  ['a second proxy with a port is skipped', '10.0.0.1', '203.0.113.7, 192.168.3.4:80', 'address:203.0.113.7'],
  ['if the header has no address, the proxy is the principal', '10.0.0.1', 'unknown', 'address:10.0.0.1'],
  ['without the header, the proxy is the principal', '10.0.0.1', undefined, 'address:10.0.0.1'],
  ['the header of an untrusted sender is ignored', '203.0.113.7', '10.0.0.9', 'address:203.0.113.7'],
])('%s', (_, from, header, principal) => {
  expect(principalOf(from, header)).toBe(principal);
});

test('without a list of trusted proxies, X-Forwarded-For is ignored', () => {
  expect(principalOf('10.0.0.1', '203.0.113.7', [])).toBe('address:10.0.0.1');
});

/**
 * Returns the principal of a request that comes with the certificate of a proxy, or the status of its
 * rejection.
 */
function principalBehindProxy(headers: Record<string, string>, proxies = PROXIES): string | number {
  const certificate = {
    kind: 'valid',
    name: 'haproxy',
    node: null,
    serials: ['1F'],
    isFromPeerCa: true,
    expiresAt: Infinity,
  } as const;
  const gate = new ClientGate(
    authenticatorWith(tokenLines('ci', 'secret')),
    { clientCertificateOf: () => certificate },
    proxies,
  );
  const request = { headers, socket: socketFrom('10.0.0.1'), url: '/v1/kv/a', method: 'GET' };
  return gate.admit(request, 'response')?.status ?? gate.callerOf(request).principal;
}

test('behind a trusted proxy, the token identifies the principal and the certificate of the proxy does not', () => {
  const headers = { 'x-forwarded-for': '203.0.113.7' };
  expect(principalBehindProxy(headers)).toBe(401);
  expect(principalBehindProxy(headers, [])).toBe('user:haproxy');
  expect(principalBehindProxy({ ...headers, authorization: 'Bearer secret' })).toBe('user:ci');
});

test('a header without an address does not give a client the permissions of the proxy', () => {
  expect(principalBehindProxy({ 'x-forwarded-for': 'unknown' })).toBe(401);
});
