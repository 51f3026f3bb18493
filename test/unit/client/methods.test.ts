/** The types of method tables. test/process/node/arguments-contract.test.ts checks what their rows enforce. */
import { expectTypeOf, test } from 'vitest';

import type { MethodTable } from '../../../src/client/arguments/methods.ts';
import type { CallOptions } from '../../../src/client/index.ts';

type Table = MethodTable<{ size: number; add(by: number, options?: CallOptions): Promise<void> }>;

test('a table has a row for each method, which matches its signature', () => {
  expectTypeOf<{ add: ['async', 2, ['signal']] }>().toExtend<Table>();
  expectTypeOf<{ size: null }>().not.toExtend<Table>();
  expectTypeOf<{ add: ['async', 1, ['signal']] }>().not.toExtend<Table>();
  expectTypeOf<{ add: ['sync', 2, ['signal']] }>().not.toExtend<Table>();
  expectTypeOf<{ add: ['async', 2, ['ttlMs']] }>().not.toExtend<Table>();
});
