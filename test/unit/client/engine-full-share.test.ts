/** The engine against a state machine whose sessions admit only their oldest unacknowledged request. */
import { expect, test } from 'vitest';

import { resolvePayload, writePayload } from '../../../src/client/engine/rules/request-payload.ts';
import { parseWriteId } from '../../../src/client/requests/resolve-write.ts';
import { STATE_LIMITS } from '../../../src/kv/cost/limits.ts';
import { createStateMachine } from '../../../src/kv/index.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../src/wire/log/envelope.ts';
import { EngineFixture } from './engine-fixture.ts';

const NEVER = { response: { response: { resolution: { type: 'never' } } } };

class FullShare {
  readonly fixture = EngineFixture.threeNodes({ sessions: true });
  /** With one session, its reserve is larger than the principal's share. */
  readonly machine = createStateMachine({ ...STATE_LIMITS, maxSessions: 1 });

  constructor() {
    this.write(1);
    this.serve(20);
  }

  write(count: number, timeoutMs = 5_000): number[] {
    return Array.from({ length: count }, (_, key) => {
      const write = writePayload({ type: 'increment', key: Uint8Array.of(key), by: 1n });
      return this.fixture.submit(write, timeoutMs);
    });
  }

  /** Sends writes that never arrive, and lets them time out. */
  lose(count: number): number[] {
    const ids = this.write(count, 50);
    this.fixture.advanceWithPongs(50);
    this.fixture.clearSent();
    return ids;
  }

  resolve(id: number): number {
    return this.fixture.submit(resolvePayload(parseWriteId(this.fixture.error(id))));
  }

  /** Answers all writes, with a round trip of 5 ms. */
  serve(forMs: number): void {
    const { fixture, machine } = this;
    for (let ms = 0; ms < forMs; ms += 5) {
      fixture.advanceWithPongs(5);
      for (const address of fixture.connections.keys()) {
        const writes = fixture
          .framesTo(address)
          .flat()
          .filter((message) => message.type === 'write');
        for (const write of writes) {
          const { requests } = decodeEnvelope(
            encodeEnvelope(0, [{ ...write, principal: 'user:a', credential: '' }]),
          );
          for (const response of machine.apply(machine.appliedIndex + 1, 0, requests)) {
            fixture.receive(address, { type: 'writeResponse', id: write.id, term: 1, response });
          }
        }
      }
    }
  }

  expectAppliedOnce(ids: readonly number[]): void {
    const { revision } = this.machine;
    this.serve(2_000);
    expect(ids.filter((id) => this.fixture.result(id) !== 'ok')).toEqual([]);
    expect(this.machine.revision - revision).toBe(ids.length);
  }
}

test('200 writes concurrently are all applied', () => {
  const share = new FullShare();
  share.expectAppliedOnce(share.write(200));
});

test('200 writes whose first attempt had an unknown outcome are all applied', () => {
  const share = new FullShare();
  const ids = share.write(200);
  share.fixture.clearSent();
  const failure = { code: 'NO_QUORUM', outcome: 'unknown', message: 'deposed', details: {} } as const;
  for (const id of ids) share.fixture.receive('a:1', { type: 'failed', id, ...failure });
  share.expectAppliedOnce(ids);
});

test('a write that is never resolved does not block later writes', () => {
  const share = new FullShare();
  share.lose(1);
  share.expectAppliedOnce(share.write(20));
});

test('lost writes can be resolved together in any order, while other writes are rejected', () => {
  const share = new FullShare();
  const lost = share.lose(20);
  const others = share.write(20);
  const ids = lost.toReversed().map((id) => share.resolve(id));
  share.expectAppliedOnce(others);
  for (const id of ids) expect(share.fixture.settled.get(id)).toMatchObject(NEVER);
});

test('a write can be resolved after the rejection of a write that was sent before it failed', () => {
  const share = new FullShare();
  const [lost = 0] = share.write(1, 5);
  share.fixture.clearSent();
  const others = share.write(1);
  share.serve(5);
  const id = share.resolve(lost);
  share.expectAppliedOnce(others);
  expect(share.fixture.settled.get(id)).toMatchObject(NEVER);
});
