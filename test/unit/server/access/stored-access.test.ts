import { expect, test } from 'vitest';

import { AccessState } from '../../../../src/kv/access/access-state.ts';
import { diffRules } from '../../../../src/kv/access/difference.ts';
import { NO_RULES } from '../../../../src/kv/access/rules.ts';
import { NodeAccess } from '../../../../src/server/access/authentication/node-access.ts';
import {
  type AppliedRules,
  StoredAccess,
} from '../../../../src/server/access/authentication/stored-access.ts';
import { systemHost } from '../../../../src/server/node/system-host.ts';
import { encodeAccessRecord } from '../../../../src/storage/directory/access-file.ts';
import { accessStateOf } from '../../../support/access-rules.ts';

const RULES = accessStateOf('revoked 1F\nuser app read "a\\nb"').rules;

function start(file: Uint8Array | null = null, { hasTls } = { hasTls: true }) {
  const access = new NodeAccess({ hasTls });
  const files: Uint8Array[] = [];
  const counts = { turns: 0 };
  const stored = new StoredAccess({
    access,
    clock: {
      endOfTurn: (task) => {
        counts.turns += 1;
        return systemHost.clock.endOfTurn(task);
      },
    },
    save: (record) => Promise.resolve(void files.push(encodeAccessRecord(record))),
    failed: (error) => expect.unreachable(String(error)),
  });
  stored.load(file);
  return { access, stored, files, counts };
}

function applied(revision: number, rules = RULES): AppliedRules {
  return { state: new AccessState(rules, revision), logId: 'first', term: 3 };
}

async function fileOf(rules: AppliedRules): Promise<Uint8Array> {
  const { stored, files } = start();
  stored.adopt(rules);
  await stored.saved;
  return files[0] ?? expect.unreachable('the rules are stored');
}

test('a restarted node has its rules before it has a state', async () => {
  const { access } = start(await fileOf(applied(5)));
  expect(diffRules(access.state?.rules ?? NO_RULES, RULES)).toEqual([]);
  const recover = (credential: string) =>
    access.check({ principal: 'user:root', credential }, { permission: 'all' }, 'recover');
  expect(recover('root:1F')).toMatchObject({ code: 'UNAUTHENTICATED' });
  expect(recover('root:20')).toBeNull();
});

test.each([
  ['a replay does not bring back older rules', applied(4), { isAdopted: false, revision: 5, writes: 0 }],
  ['the same rules are not written again', applied(5), { isAdopted: true, revision: 5, writes: 0 }],
  [
    'the need for TLS is stored',
    applied(5, { ...RULES, usesTls: true }),
    { isAdopted: true, revision: 5, writes: 1 },
  ],
  [
    'the rules of a recovered cluster count',
    { ...applied(4), logId: 'second' },
    { isAdopted: true, revision: 4, writes: 1 },
  ],
  [
    'the rules of a later term count',
    { ...applied(4), term: 4 },
    { isAdopted: true, revision: 4, writes: 1 },
  ],
])('%s', async (_title, next, expected) => {
  const { access, stored, files } = start(await fileOf(applied(5)));
  const isAdopted = stored.adopt(next);
  await stored.saved;
  expect({ isAdopted, revision: access.state?.revision, writes: files.length }).toEqual(expected);
});

test('a corrupt file demands a login until the rules of the log replace it', async () => {
  const { access, stored, files } = start((await fileOf(applied(5))).subarray(0, -9), { hasTls: false });
  expect(access.needsLogin).toBe(true);
  stored.adopt(applied(1, NO_RULES));
  await stored.saved;
  expect(start(files[0], { hasTls: false }).access).toMatchObject({ source: 'file', needsLogin: false });
});

test('100 changes of large rules take two writes, each spread over many turns', async () => {
  const rules = {
    ...RULES,
    revokedSerials: new Set(Array.from({ length: 5_120 }, (_, at) => String(at + 1))),
  };
  const { stored, files, counts } = start();
  for (let revision = 2; revision <= 101; revision += 1) {
    stored.adopt(applied(revision, rules));
    await Promise.resolve();
  }
  await stored.saved;
  expect(files.map((file) => start(file).access.state?.revision)).toEqual([2, 101]);
  expect(counts.turns).toBe(20);
});
