import { expect, test } from 'vitest';

import { toEtcdError } from '../../../src/etcd/contract/etcd-errors.ts';
import { errorFromFailure } from '../../../src/wire/messages/failure-to-error.ts';

test('the error for a transaction that compares too many keys names the limit', () => {
  const cause = { code: 'TOO_MANY_OPERATIONS', limit: 250_000, unit: 'keys' } as const;
  const error = toEtcdError(errorFromFailure({ code: 'TXN_FAILED', at: 'when[7]', cause }));
  expect(error.message).toBe('etcdserver: when[7]: the transaction reads more than 250000 keys');
});
