import { expect, test } from 'vitest';

import { HandshakeQueue } from '../../../src/client/requests/handshake-queue.ts';
import type { SocketEvents } from '../../../src/client/requests/platform.ts';

const MAX_CONCURRENT_HANDSHAKES = 4;

function ignore(): void {}

/** Returns a queue in which all handshakes with the address `a` are in progress. */
function fullQueue() {
  const stalls: (() => void)[] = [];
  const queue = new HandshakeQueue(MAX_CONCURRENT_HANDSHAKES, (release) => {
    stalls.push(release);
    return ignore;
  });
  const started = new Map<string, SocketEvents>();
  const closed: string[] = [];
  const open = (name: string, url = 'a', client = {}) => {
    const events = { opened: ignore, onBytes: ignore, frame: ignore, malformed: ignore };
    return queue.open(client, url, { ...events, closed: () => void closed.push(name) }, (queued) => {
      if (name === 'invalid') throw new Error('invalid options');
      started.set(name, queued);
      return { send: ignore, close: ignore };
    });
  };
  for (let at = 0; at < MAX_CONCURRENT_HANDSHAKES; at += 1) open(String(at));
  const later = (): string[] => [...started.keys()].slice(MAX_CONCURRENT_HANDSHAKES);
  return { open, started, closed, later, stalls };
}

test('the newest waiting handshake starts when one with the same address has succeeded or failed', () => {
  const { open, started, later } = fullQueue();
  for (const name of ['first', 'second', 'third']) open(name);
  open('elsewhere', 'b');
  expect(later()).toEqual(['elsewhere']);
  started.get('0')?.opened();
  started.get('0')?.closed('an open socket holds no place');
  expect(later()).toEqual(['elsewhere', 'third']);
  started.get('1')?.closed('refused');
  expect(later()).toEqual(['elsewhere', 'third', 'second']);
});

test('a waiting socket that is closed or cannot be created reports that, and takes no turn', async () => {
  const { open, started, closed, later } = fullQueue();
  open('next');
  open('invalid');
  open('abandoned').close();
  started.get('0')?.opened();
  await Promise.resolve();
  expect([later(), closed]).toEqual([['next'], ['abandoned', 'invalid']]);
});

test('a client without any socket goes first, and a client that is already connected goes last', () => {
  const { open, started, later } = fullQueue();
  const clients = { disconnected: {}, connecting: {}, connected: {} };
  for (const [name, client] of Object.entries(clients)) {
    open(`${name} to b`, 'b', client);
    open(name, 'a', client);
  }
  started.get('connected to b')?.opened();
  started.get('disconnected to b')?.opened();
  started.get('disconnected to b')?.closed('the node has stopped');
  for (const name of ['0', '1', '2']) started.get(name)?.opened();
  expect(later().slice(-3)).toEqual(['disconnected', 'connecting', 'connected']);
});

test('a stalled handshake gives up its place, and only once', () => {
  const { open, started, later, stalls } = fullQueue();
  for (const name of ['first', 'second']) open(name);
  stalls[0]?.();
  expect(later()).toEqual(['second']);
  started.get('0')?.opened();
  expect(later()).toEqual(['second']);
});
