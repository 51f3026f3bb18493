import { expect, test } from 'vitest';

import { DnsLookupQueue, type HostAddress } from '../../../src/network/dns-lookup-queue.ts';

const ADDRESSES = [{ address: '10.0.0.1', family: 4 }];

/** A name service whose responses the test gives. */
class Names {
  now = 0;
  readonly #running: {
    readonly host: string;
    readonly response: (error: Error | null, found: HostAddress[]) => void;
  }[] = [];
  readonly lookups = new DnsLookupQueue({
    lookup: (host, _options, response) => void this.#running.push({ host, response }),
    now: () => this.now,
    queueMicrotask: (task) => queueMicrotask(task),
  });

  get running(): readonly string[] {
    return this.#running.map(({ host }) => host);
  }

  /** Resolves with the addresses, or with the message of the error. */
  dial(host: string, all = true): Promise<unknown> {
    return new Promise((resolve) => {
      this.lookups.lookup(host, { all }, (error, found) => resolve(error?.message ?? found));
    });
  }

  response(host: string, code?: 'ENOTFOUND' | 'EAI_AGAIN'): void {
    const [lookup] = this.#running.splice(this.running.indexOf(host), 1);
    lookup?.response(code === undefined ? null : Object.assign(new Error(code), { code }), ADDRESSES);
  }
}

test('dials of one name share one look-up, and the next dial asks again', async () => {
  const names = new Names();
  const dials = [names.dial('a'), names.dial('a', false)];
  expect(names.running).toEqual(['a']);
  names.response('a');
  expect(await Promise.all(dials)).toEqual([ADDRESSES, '10.0.0.1']);
  void names.dial('a');
  expect(names.running).toEqual(['a']);
});

// Guarantees: ENV-5
test('names that have timed out are looked up one after the other, and other names do not wait for them', () => {
  const names = new Names();
  for (const host of ['a', 'b', 'absent']) void names.dial(host);
  names.response('absent', 'ENOTFOUND');
  names.now += 10_000;
  for (const host of ['a', 'b']) names.response(host, 'EAI_AGAIN');
  for (const host of ['a', 'b', 'absent', 'c']) void names.dial(host);
  expect(names.running).toEqual(['a', 'absent', 'c']);
  names.response('a');
  expect(names.running).toEqual(['absent', 'c', 'b']);
});

// Guarantees: ENV-6
test('the last addresses of a name are used while the name service fails, but not after it denies the name', async () => {
  const names = new Names();
  void names.dial('a');
  names.response('a');
  const waiting = names.dial('a');
  names.now += 1_000;
  expect(await names.dial('a')).toEqual(ADDRESSES);
  names.response('a', 'EAI_AGAIN');
  expect([await waiting, await names.dial('a')]).toEqual([ADDRESSES, ADDRESSES]);
  names.response('a', 'ENOTFOUND');
  const denied = names.dial('a');
  names.response('a', 'ENOTFOUND');
  expect(await denied).toBe('ENOTFOUND');
});
