import { expect, test } from 'vitest';

import { checkWriteRequest } from '../../../src/server/access/authorization/request-checks.ts';
import { errorFromFailedMessage } from '../../../src/wire/messages/failure-to-error.ts';
import { DEFAULT_LIMITS } from '../../../src/wire/node-defaults.ts';
import { encodeOperation } from '../../../src/wire/operations/operation-codec.ts';

const COMPACT = encodeOperation({ type: 'compact', revision: 1 });

test.each([
  ['the node', COMPACT.with(1, 99), 'a node is too old for this operation'],
  ['the feature level', COMPACT, 'this compact requires feature level 0.3, but the cluster is at 0.2'],
])('an operation that is newer than %s asks to finish the upgrade', (_, operation, cause) => {
  const { code, message } =
    checkWriteRequest({ session: 0n, sequence: 0, operation }, DEFAULT_LIMITS, 2) ??
    expect.unreachable('the node rejects it');
  expect(errorFromFailedMessage({ code, message, outcome: 'not-applied', details: {} })).toMatchObject({
    code: 'PROTOCOL_MISMATCH',
    outcome: 'not-applied',
    message: `${cause}; finish the upgrade, then wait ten seconds`,
  });
});
