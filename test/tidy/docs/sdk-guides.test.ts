import { expect, test } from 'vitest';

import { VIEW_PROPERTY } from '../../../src/client/arguments/keyspace-view.ts';
import { START_DEADLINE } from '../../../src/client/arguments/start-deadline.ts';
import { Db } from '../../../src/client/db.ts';
import { Keyspace } from '../../../src/client/keyspace/keyspace.ts';
import { Namespace } from '../../../src/client/namespace.ts';
import { textFiles } from '../../tidy/repository.ts';

/** The members of a `Db` that are not methods. */
const FIELDS = ['fences', 'leases', 'sessions'] as const satisfies readonly (keyof Db)[];

test('each method of the SDK is called in a guide', () => {
  const methods = [Db.prototype, Namespace.prototype, Keyspace.prototype].flatMap((each) =>
    Object.getOwnPropertyNames(each),
  );
  const expected = [
    ...FIELDS,
    ...new Set(methods.filter((name) => !['constructor', VIEW_PROPERTY, START_DEADLINE].includes(name))),
  ];
  const guides = textFiles('docs/guide').filter(({ text }) => text.includes('```ts'));
  const called = new Set(guides.flatMap(({ text }) => text.match(/(?<=\.)\w+(?=(?:\.\w+)?\()/gu) ?? []));
  expect(expected.filter((name) => !called.has(name))).toEqual([]);
});
