/** Generates entries with requests inside and outside of sessions. Some of the sessions exist. */
import * as fc from 'fast-check';

import type { CommittedRequest } from '../../../src/kv/contract/request.ts';
import type { Operation, Principal } from '../../../src/kv/index.ts';
import { anyOperation } from './arbitraries.ts';

/** Selects one of the opened sessions by number, and sometimes none. */
const which = fc.nat({ max: 7 });
const sequence = fc.nat({ max: 8 });

export type Step = { readonly principal: Principal } & (
  | {
      readonly type: 'write';
      readonly which: number;
      readonly sequence: number;
      readonly through: number;
      readonly operation: Operation;
    }
  | { readonly type: 'open'; readonly ttlMs: number; readonly secret: bigint }
  | { readonly type: 'renew' | 'close'; readonly which: number }
  | { readonly type: 'expire'; readonly term: number }
  | { readonly type: 'resolve'; readonly which: number; readonly sequence: number }
);

/** Principals with the same name are the most frequent. */
const anyPrincipal = fc.constantFrom<Principal[]>(
  ...Array.from({ length: 8 }, () => 'user:a' as const),
  'user:b',
  'address:10.0.0.7',
  'address:10.0.0.8',
  'node',
);

const anyStep: fc.Arbitrary<Step> = fc
  .tuple(
    anyPrincipal,
    fc.oneof(
      {
        weight: 8,
        arbitrary: fc.record({
          type: fc.constant('write'),
          which,
          sequence,
          through: fc.nat({ max: 5 }),
          operation: anyOperation,
        }),
      },
      {
        weight: 3,
        arbitrary: fc.record({
          type: fc.constant('open'),
          ttlMs: fc.integer({ min: 1, max: 60 }),
          secret: fc.constantFrom(0n, 0n, 2n ** 62n + 5n),
        }),
      },
      { weight: 1, arbitrary: fc.record({ type: fc.constantFrom('renew', 'renew', 'close'), which }) },
      { weight: 1, arbitrary: fc.record({ type: fc.constant('expire'), term: fc.constantFrom(1, 1, 2) }) },
      { weight: 2, arbitrary: fc.record({ type: fc.constant('resolve'), which, sequence }) },
    ),
  )
  .map(([by, step]) => ({ ...step, principal: by }));
export const anyEntry = fc.record({
  passedMs: fc.nat({ max: 20 }),
  steps: fc.array(anyStep, { maxLength: 6 }),
});

/** `opened`: the ids of all sessions so far. */
export function requestOf(step: Step, opened: readonly bigint[]): CommittedRequest {
  const outside = { session: 0n, sequence: 0, acknowledgedThrough: 0, principal: step.principal };
  const id = 'which' in step ? (opened.at(-1 - step.which) ?? 3n) : 0n;
  switch (step.type) {
    case 'write': {
      const { sequence: number, through, operation } = step;
      // The data model supports only one owner of leases and fences.
      const principal = /^(?:lease|fence)/u.test(operation.type) ? 'node' : step.principal;
      return {
        ...outside,
        principal,
        session: id,
        sequence: number,
        acknowledgedThrough: through,
        operation,
      };
    }
    case 'open':
      return { ...outside, operation: { type: 'sessionOpen', ttlMs: step.ttlMs, secret: step.secret } };
    case 'renew':
      return { ...outside, operation: { type: 'sessionRenew', ids: [id, 1n] } };
    case 'close':
      return { ...outside, operation: { type: 'sessionClose', id } };
    case 'expire':
      return { ...outside, operation: { type: 'sessionExpire', ids: [...opened], term: step.term } };
    case 'resolve':
      return { ...outside, operation: { type: 'resolve', session: id, sequence: step.sequence } };
  }
}
