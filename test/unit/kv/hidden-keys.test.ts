/**
 * Sends every operation and query that a restricted user may send, with each combination of some values for
 * its fields. The names and values that the user may not read contain a marker, which no response may have.
 * All protocols build their responses from these.
 */
import { expect, test } from 'vitest';

import {
  requiredPermissions,
  requiredPermissionsForQuery,
} from '../../../src/kv/access/required-permissions.ts';
import type { AnyQuery, Operation } from '../../../src/kv/contract/operation-and-query-types.ts';
import { runToCompletion } from '../../../src/kv/entry/partially-applied-entry.ts';
import { type FieldTypes, isWrite, SPECS } from '../../../src/ops/index.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { decodeOperation, encodeOperation } from '../../../src/wire/operations/operation-codec.ts';
import { accessStateOf, applyRules } from '../../support/access-rules.ts';
import { ALL, between, bytes, one, PAGE, request, SCAN, Store, text } from './store.ts';

/** A number, so that it is also the value of a counter. */
const MARKER = '987654321';
const APP = { principal: 'user:app' } as const;
const QUEUE = bytes('~queue/q#');
const RULES = 'user app readwrite own/* write w/* write "~queue/q#"*';
const RULES_CHANGE = applyRules(RULES);
const PERMISSIONS = accessStateOf(RULES).permissionsOf(APP);
/** The first two are the user's own, and the second has no keys. The others are like imported ones. */
const LEASES = [1n, 2n, 3n, 4n];
const KEYS = ['own/a', 'w/', 'x/'].map(bytes);
const RANGES = [
  ...['own/a', 'w/', 'x/'].map(one),
  between('own/', 'own0'),
  between('w/', 'w0'),
  between('z', 'own/'),
  between('own/', ''),
  ALL,
];

const FIELDS: { readonly [T in keyof FieldTypes]?: readonly (FieldTypes[T] | undefined)[] } = {
  key: KEYS,
  target: RANGES,
  queue: [QUEUE],
  value: [bytes('1')],
  valueOrKeep: [bytes('1'), 'keep'],
  conditions: [[], [{ type: 'absent' }]],
  returnPrevious: [false, true],
  sequential: [undefined, true],
  shared: [undefined],
  lease: [undefined, 'keep', 3n],
  fence: [undefined, { waitQueue: bytes('x/'), token: 1 }],
  int64: [0n, ...LEASES],
  renewedIds: LEASES.map((id) => [id]),
  count: [1],
  bool: [true],
  note: [bytes(''), bytes('id')],
  ttlMs: [1_000],
  sessionTtlMs: [1_000],
  keyTtlMs: [undefined],
  keyTtlMsOrKeep: [undefined],
  delayMs: [0],
  secret: [undefined],
  jobEnds: [[]],
  compares: [[]],
  steps: RANGES.map((range) => [{ ...SCAN, range }]),
};

const GETS = KEYS.map((key) => ({ type: 'get', keys: [key] }) as const);
const SCANS = RANGES.flatMap((range) => [false, true].map((reverse) => ({ ...SCAN, range, reverse })));
const QUERIES: Readonly<Record<AnyQuery['type'], readonly AnyQuery[]>> = {
  get: GETS,
  scan: SCANS,
  historical: [...GETS, ...SCANS].map((read) => ({ type: 'historical', revision: 7, read })),
  txn: [...GETS, ...SCANS].map((read) => ({ type: 'txn', when: [], do: [read], otherwise: [] })),
  keyHistory: KEYS.map((key) => ({ type: 'keyHistory', key, maxRevision: 0, limit: 0 })),
  leaseInspect: LEASES.flatMap((id) => [null, ...KEYS].map((after) => ({ type: 'leaseInspect', id, after }))),
  leaseList: [{ type: 'leaseList', after: null, limit: 0 }],
  clusterTime: [{ type: 'clusterTime' }],
  leaseLimit: [{ type: 'leaseLimit' }],
  fenceVerify: KEYS.map((waitQueue) => ({ type: 'fenceVerify', waitQueue, token: 1 })),
  fenceList: [{ type: 'fenceList', after: null }],
  sessionList: [{ type: 'sessionList', after: null, limit: 0 }],
};

function send({ machine }: Store, operation: Operation): unknown {
  return machine.apply(machine.appliedIndex + 1, 0, [{ ...request(operation), ...APP }])[0];
}

function filledStore(): Store {
  const store = new Store();
  const put = (key: string, lease = 0n, value = MARKER): unknown =>
    store.run({
      type: 'put',
      key: bytes(key),
      value: bytes(value),
      conditions: [],
      returnPrevious: false,
      lease,
    });
  store.run(RULES_CHANGE);
  for (const id of LEASES.slice(0, 2)) send(store, { type: 'leaseGrant', id, ttlMs: 1_000 });
  for (const id of LEASES.slice(2)) store.run({ type: 'leaseGrant', id, ttlMs: 1_000 });
  put('own/a', 3n, '1');
  put(`a/${MARKER}`, 1n);
  put(`p/${MARKER}`, 3n);
  put(`w/${MARKER}`, 4n);
  put('w/');
  put('x/');
  const job = { value: bytes(MARKER), settings: bytes(''), delayMs: 0, dedupId: bytes('id'), dedupMs: 1 };
  store.run({ type: 'queuePush', key: QUEUE, ...job });
  // The next sequential put collides with this key.
  put(`w/${String(store.machine.revision + 2).padStart(16, '0')}`);
  return store;
}

function toText(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, name, each: unknown) {
    const original = this[name];
    if (original instanceof Uint8Array) return text(original);
    return typeof each === 'bigint' ? String(each) : each;
  });
}

const FOR_USERS = Object.entries(SPECS).filter(
  ([, { permission }]) => !['admin', 'leader'].includes(permission),
);

test.for(FOR_USERS)('the operation %s reveals no hidden name or value', ([type, spec]) => {
  let drafts: object[] = [{ type }];
  for (const [name, field] of Object.entries(spec.request)) {
    const values = FIELDS[field] ?? expect.unreachable(`add values for the field type ${field}`);
    drafts = drafts.flatMap((draft) => values.map((value) => ({ ...draft, [name]: value })));
  }
  const valid = drafts.flatMap((draft) => {
    const decoded = decodeOperation(encodeOperation(Object(draft)), DEFAULT_LIMITS);
    return decoded.ok ? [decoded.value] : [];
  });
  expect(valid).not.toEqual([]);
  const inTxn = valid
    .filter(isWrite)
    .map((step): Operation => ({ type: 'txn', when: [], do: [step], otherwise: [] }));
  for (const operation of [...valid, ...inTxn]) {
    if (PERMISSIONS?.check(requiredPermissions(operation)) === null) {
      expect(toText(send(filledStore(), operation)), toText(operation)).not.toContain(MARKER);
    }
  }
});

test.for(Object.entries(QUERIES))('the query %s reveals no hidden name or value', ([, queries]) => {
  const { machine } = filledStore();
  for (const query of queries.filter(
    (each) => PERMISSIONS?.check(requiredPermissionsForQuery(each)) === null,
  )) {
    for (const limits of [PAGE, { ...PAGE, maxPageRecords: 1 }]) {
      const result = runToCompletion(machine.queryInSteps(query, limits, 0, APP));
      expect(toText(result), toText(query)).not.toContain(MARKER);
    }
  }
});

test('the pages of a lease do not tell where a hidden key lies', () => {
  const { machine } = filledStore();
  for (const after of [null, ...KEYS]) {
    expect(machine.queryInSteps({ type: 'leaseInspect', id: 3n, after }, PAGE, 0, APP)).toMatchObject({
      lease: { ttlMs: 1_000, keyCount: 0 },
      keys: null,
    });
  }
});
