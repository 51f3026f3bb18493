/** The types of written, decoded and cached values. `npm run lint` checks these assertions. */
import * as v from 'valibot';
import { expectTypeOf, test } from 'vitest';

import {
  type Codec,
  type Db,
  type DeepReadonly,
  type Entry,
  type JsonDecoded,
  json,
  type Namespace,
  type NearCache,
  type Queue,
} from '../../../src/client/index.ts';
import { type MsgpackDecoded, msgpack } from '../../../src/client/msgpack/index.ts';

type Cached<T> = NonNullable<ReturnType<NearCache<T>['get']>>['value'];
type Json = string | number | boolean | null | Json[] | { [key: string]: Json };
type List = readonly [number, List] | null;
type UserId = string & { readonly brand: 'user' };

interface User {
  readonly id: UserId;
  name: string;
  nickname?: string;
  manager: string | undefined;
  role: 'admin' | 'guest';
  tags: string[];
  location: readonly [number, number];
  scores: Record<string, number>;
  extra: unknown;
}

interface Tree<At> {
  at: At;
  children: Tree<At>[];
  parent?: Tree<At>;
}

declare class Account {
  protected secret: string;
  balance: number;
  deposit(amount: number): void;
}

function inputOf<In>(_codec: Codec<In, unknown>): (value: In) => void {
  return () => {};
}

test('plain data has the same type when it is read', () => {
  expectTypeOf(json<User>()).toExtend<Codec<User>>();
  expectTypeOf<JsonDecoded<User>>().toEqualTypeOf<User>();
  expectTypeOf<MsgpackDecoded<User>>().toEqualTypeOf<User>();
  expectTypeOf(json()).toEqualTypeOf<Codec<unknown>>();
  expectTypeOf(json<object>()).toEqualTypeOf<Codec<object>>();
  expectTypeOf(json<boolean>()).toEqualTypeOf<Codec<boolean>>();
  expectTypeOf(json<Json>()).toExtend<Codec<Json>>();
  expectTypeOf(json<List>()).toExtend<Codec<List>>();
  expectTypeOf(msgpack<Json>()).toExtend<Codec<Json>>();
  expectTypeOf(json<Tree<number>>()).toExtend<Codec<Tree<number>>>();
  expectTypeOf((db: Db): Queue<User> => db.withCodec(json<User>()).queue('q')).toBeFunction();
});

test('json reads the result of toJSON, at any depth', () => {
  expectTypeOf(json<{ at: Date }>()).toEqualTypeOf<Codec<{ at: Date }, { at: string }>>();
  expectTypeOf<JsonDecoded<{ at?: Date | null }>>().toEqualTypeOf<{ at?: string | null }>();
  expectTypeOf<JsonDecoded<Record<string, readonly Date[]>>>().toEqualTypeOf<
    Record<string, readonly string[]>
  >();
  expectTypeOf<JsonDecoded<[Date, number, ...URL[]]>>().toEqualTypeOf<[string, number, ...string[]]>();
  expectTypeOf<JsonDecoded<Buffer>>().toEqualTypeOf<{ type: 'Buffer'; data: number[] }>();
  expectTypeOf<JsonDecoded<{ toJSON(): { at: Date } }>>().toEqualTypeOf<{ at: string }>();
  expectTypeOf<JsonDecoded<Tree<Date>>>().toExtend<Tree<string>>();
  expectTypeOf<JsonDecoded<Tree<Date>>>().not.toExtend<Tree<Date>>();
  expectTypeOf((entry: Entry) => entry.json<{ at: Date }>()).returns.toEqualTypeOf<{ at: string }>();
});

test('an annotation cannot hide a conversion', () => {
  expectTypeOf<Namespace<Date, string>>().not.toExtend<Namespace<Date>>();
  expectTypeOf<Queue<Date, string>>().not.toExtend<Queue<Date>>();
  expectTypeOf<NearCache<string>>().not.toExtend<NearCache<Date>>();
});

test('a class instance is written with its methods, and read without them', () => {
  expectTypeOf(json<Account>()).toEqualTypeOf<Codec<Account, { balance: number; deposit: undefined }>>();
  expectTypeOf(msgpack<Account>()).toEqualTypeOf<Codec<Account, { balance: number; deposit: undefined }>>();
});

test('a value that json rejects cannot be written', () => {
  expectTypeOf(inputOf(json<{ m: Map<string, number> }>())).parameters.toEqualTypeOf<[{ m: never }]>();
  expectTypeOf(inputOf(json<{ n: bigint | number }>())).parameters.toEqualTypeOf<[{ n: number }]>();
  expectTypeOf(inputOf(json<{ run: () => void }>())).parameters.toEqualTypeOf<[{ run: never }]>();
  expectTypeOf(inputOf(json<string | undefined>())).parameters.toEqualTypeOf<[string]>();
  expectTypeOf(inputOf(json<(string | undefined)[]>())).parameters.toEqualTypeOf<[readonly string[]]>();
  type Rejected = Set<string> | RegExp | Uint8Array | Promise<string> | symbol | WeakMap<object, string>;
  expectTypeOf(inputOf(json<Rejected | null>())).parameters.toEqualTypeOf<[null]>();
  expectTypeOf<JsonDecoded<Rejected | null>>().toEqualTypeOf<null>();
  expectTypeOf(inputOf(json<Tree<bigint>>())).not.toExtend<(value: Tree<bigint>) => void>();
});

test('msgpack preserves more types than json', () => {
  interface Rich {
    at: Date;
    size: bigint;
    icon: Buffer;
    samples: Float64Array;
    tags: Set<string>;
    days: ReadonlySet<Date>;
    gaps: (number | undefined)[];
  }
  expectTypeOf<MsgpackDecoded<Rich>>().toEqualTypeOf<Rich>();
  expectTypeOf(inputOf(msgpack<Rich>())).parameters.toEqualTypeOf<[Rich]>();
  expectTypeOf<MsgpackDecoded<Map<unknown, unknown>>>().toBeNever();
  expectTypeOf<MsgpackDecoded<Set<URL>>>().toEqualTypeOf<Set<string>>();
  expectTypeOf<MsgpackDecoded<Error & { code: number }>['code']>().toEqualTypeOf<number | undefined>();
  expectTypeOf(inputOf(msgpack<{ m: Map<string, number> }>())).parameters.toEqualTypeOf<[{ m: never }]>();
});

async function copy<T>(db: Db, value: T): Promise<JsonDecoded<T> | undefined> {
  const plain: Namespace<T, JsonDecoded<T>> = db.withCodec(json<T>());
  await plain.put('a', value);
  await db.withCodec(msgpack<T>()).put('a', value);
  const wrapped = db.withCodec(json<{ id: string; data: T }>());
  await wrapped.put('a', { id: 'a', data: value });
  return (await wrapped.get('a'))?.value.data;
}

test('generic code writes its type parameter, and its callers see the decoded type', () => {
  expectTypeOf(copy<Date>).returns.resolves.toEqualTypeOf<string | undefined>();
});

test('a schema decides the type of a read', () => {
  const schema = v.pipe(v.string(), v.toDate());
  expectTypeOf(json(schema)).toEqualTypeOf<Codec<string, Date>>();
  expectTypeOf((entry: Entry) => entry.json(schema)).returns.toEqualTypeOf<Date>();
});

test('cached values are read-only at any depth', () => {
  expectTypeOf<Cached<number[]>>().toEqualTypeOf<readonly number[]>();
  expectTypeOf<Cached<number[]>>().not.toHaveProperty('sort');
  expectTypeOf<Cached<{ a: { pairs: [string, number[]][] } }>>().toEqualTypeOf<{
    readonly a: { readonly pairs: readonly (readonly [string, readonly number[]])[] };
  }>();
  expectTypeOf<Cached<JsonDecoded<User>>['tags']>().toEqualTypeOf<readonly string[]>();
  expectTypeOf<Cached<Tree<number>>['children'][number]['children']>().not.toHaveProperty('push');
  expectTypeOf<NearCache<User>>().toExtend<NearCache<{ name: string }>>();
  expectTypeOf<Json>().toExtend<Cached<Json>>();
  expectTypeOf<List>().toExtend<Cached<List>>();
  expectTypeOf<NearCache<number[]>>().toExtend<Iterable<Entry<DeepReadonly<number[]>>>>();
  expectTypeOf<NearCache<number[]>>().not.toExtend<Iterable<Entry<number[]>>>();
});

test('values that a cache does not freeze keep their types', () => {
  type Unfrozen = Uint8Array | Date | Set<string> | Account | UserId;
  expectTypeOf<Cached<Unfrozen>>().toEqualTypeOf<Unfrozen>();
  expectTypeOf<Cached<unknown>>().toBeUnknown();
});
