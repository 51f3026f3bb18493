import { expect, expectTypeOf, test } from 'vitest';

import * as browserSdk from '../../../src/client/index.browser.ts';
import type {
  ConnectOptions,
  Db,
  Entry,
  EntryWithMetadata,
  PutResult,
  TxnStep,
} from '../../../src/client/index.ts';
import * as sdk from '../../../src/client/index.ts';

/** Checks at compile time which arguments a call accepts. */
type Takes<Call extends keyof Db> = Db[Call] extends (...args: infer Arguments) => unknown
  ? Arguments
  : never;

declare const anyDb: Db;

/** The parameters of `txn` for steps whose type the compiler has inferred. */
type TakenFor<Steps extends readonly TxnStep[]> = Parameters<typeof anyDb.txn<Steps>>[0]['do'];

test('the SDK exports the same names on both platforms', () => {
  expect(Object.keys(sdk).toSorted()).toEqual(['QuorateError', 'connect', 'json']);
  expect(Object.keys(browserSdk).toSorted()).toEqual(['QuorateError', 'connect', 'json']);
});

test('no object of the SDK has a method named then, which would make it a promise', async () => {
  const db = await sdk.connect('quorate://127.0.0.1:1', { lazy: true });
  for (const each of [db, db.status(), db.scan({ prefix: '' })]) expect('then' in each).toBe(false);
  await db.close();
});

test('keys and values are text or bytes', () => {
  expectTypeOf<[string, string]>().toExtend<Takes<'put'>>();
  expectTypeOf<[Uint8Array, Uint8Array]>().toExtend<Takes<'put'>>();
  expectTypeOf<[number, string]>().not.toExtend<Takes<'put'>>();
  expectTypeOf<[string, object]>().not.toExtend<Takes<'put'>>();
  expectTypeOf<[string]>().not.toExtend<Takes<'put'>>();
});

test('options are checked by name and type', () => {
  expectTypeOf<[string, string, { ifAbsent: true; timeoutMs: 5 }]>().toExtend<Takes<'put'>>();
  expectTypeOf<[string, string, { ifRevision: number }]>().toExtend<Takes<'put'>>();
  expectTypeOf<[string, string, { ifRevision: undefined }]>().not.toExtend<Takes<'put'>>();
  expectTypeOf<[string, string, { ifRevision: string }]>().not.toExtend<Takes<'put'>>();
  expectTypeOf<[string, string, { ifRevison: number }]>().not.toExtend<Takes<'put'>>();
  expectTypeOf<[string, { level: 'local'; minRevision: 3 }]>().toExtend<Takes<'get'>>();
  expectTypeOf<[string, { level: 'stale' }]>().not.toExtend<Takes<'get'>>();
  expectTypeOf<{ timeoutMS: number }>().not.toExtend<ConnectOptions>();
});

test('misspelled properties of a transaction step do not compile', () => {
  type Guarded = readonly [{ put: 'a'; value: 'b'; ifRevision: 5 }, { get: 'a' }];
  type Misspelled = readonly [{ put: 'a'; value: 'b'; ifRevison: 5 }, { get: 'a' }];
  type Misplaced = readonly [{ delete: 'a'; ifAbsent: true }];
  expectTypeOf<Guarded>().toExtend<TakenFor<Guarded>>();
  expectTypeOf<readonly TxnStep[]>().toExtend<TakenFor<readonly TxnStep[]>>();
  expectTypeOf<Misspelled>().not.toExtend<TakenFor<Misspelled>>();
  expectTypeOf<Misplaced>().not.toExtend<TakenFor<Misplaced>>();
});

test('a range is a prefix, or a start with an end that only reads may omit', () => {
  expectTypeOf<[{ prefix: string }]>().toExtend<Takes<'scan'>>();
  expectTypeOf<[{ start: Uint8Array; end: string }]>().toExtend<Takes<'scan'>>();
  expectTypeOf<[{ start: string }]>().toExtend<Takes<'scan'>>();
  expectTypeOf<[{ start: string; end: string }]>().toExtend<Takes<'delete'>>();
  expectTypeOf<[{ start: string }]>().not.toExtend<Takes<'delete'>>();
  type MaybeUnbounded = { start: string; end: string | undefined };
  expectTypeOf<[MaybeUnbounded]>().not.toExtend<Takes<'delete'>>();
  expectTypeOf<[MaybeUnbounded]>().not.toExtend<Parameters<sdk.Transaction['delete']>>();
  expectTypeOf<{ delete: MaybeUnbounded }>().not.toExtend<TxnStep>();
  expectTypeOf<[string]>().toExtend<Takes<'delete'>>();
  expectTypeOf<[string]>().not.toExtend<Takes<'scan'>>();
  expectTypeOf<[{ end: string }]>().not.toExtend<Takes<'delete'>>();
});

test('counters are bigints, and increments are bigints or numbers', () => {
  expectTypeOf<[string, bigint]>().toExtend<Takes<'increment'>>();
  expectTypeOf<[string]>().toExtend<Takes<'increment'>>();
  expectTypeOf<[string, number]>().toExtend<Takes<'increment'>>();
  expectTypeOf<Awaited<ReturnType<Db['increment']>>['value']>().toEqualTypeOf<bigint>();
});

test('missing values are undefined, never null', () => {
  expectTypeOf<Awaited<ReturnType<Db['get']>>>().toEqualTypeOf<Entry | undefined>();
  expectTypeOf<Awaited<ReturnType<Db['getMany']>>>().toEqualTypeOf<readonly (Entry | undefined)[]>();
  expectTypeOf<PutResult['previous']>().toEqualTypeOf<Entry | undefined>();
  expectTypeOf<EntryWithMetadata['ageMs']>().toEqualTypeOf<number | undefined>();
});

test('the properties of an entry are read-only', () => {
  expectTypeOf<Entry['key']>().toEqualTypeOf<string>();
  expectTypeOf<Entry['value']>().toEqualTypeOf<Uint8Array>();
  expectTypeOf<Entry>().toHaveProperty('text').returns.toEqualTypeOf<string>();
  expectTypeOf<Db>().toExtend<AsyncDisposable>();
  expectTypeOf<ReturnType<Db['scan']>>().toEqualTypeOf<AsyncIterable<Entry>>();
});
