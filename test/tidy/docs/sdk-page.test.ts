import { expect, test } from 'vitest';

import { Db } from '../../../src/client/db.ts';
import { Keyspace } from '../../../src/client/keyspace/keyspace.ts';
import { Namespace } from '../../../src/client/namespace.ts';
import { readText } from '../../tidy/repository.ts';
import { VIEW_PROPERTY } from '../../../src/client/arguments/keyspace-view.ts';

/** The members of a `Db` that are not methods. */
const FIELDS = ['fences', 'leases', 'sessions'] as const satisfies readonly (keyof Db)[];

test('docs/guide/sdk.md has one heading for each method of the SDK', () => {
  const methods = [Db.prototype, Namespace.prototype, Keyspace.prototype].flatMap((each) =>
    Object.getOwnPropertyNames(each),
  );
  const expected = [
    'connect',
    ...FIELDS,
    ...new Set(methods.filter((name) => name !== 'constructor' && name !== VIEW_PROPERTY)),
  ];
  const headings = [...readText('docs/guide/sdk.md').matchAll(/^## (\w+)$/gmu)].map(([, name = '']) => name);
  expect(headings.toSorted()).toEqual(expected.toSorted());
});
