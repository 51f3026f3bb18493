import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';

import { cgroupMemoryBytes } from '../../../../src/server/config/cgroup-memory.ts';

const SERVICE = '0::/kv.slice/quorate.service\n';
const V1_UNLIMITED = '9223372036854771712\n';

test.for<readonly [string, string, Record<string, string>, number]>([
  [
    'a slice',
    SERVICE,
    { 'kv.slice/memory.max': '1000\n', 'kv.slice/quorate.service/memory.max': 'max\n' },
    1_000,
  ],
  [
    'a service below its slice',
    SERVICE,
    { 'kv.slice/memory.max': '1000\n', 'kv.slice/quorate.service/memory.max': '700\n' },
    700,
  ],
  [
    'a slice that throttles',
    SERVICE,
    { 'kv.slice/memory.max': '1000\n', 'kv.slice/memory.high': '800\n' },
    800,
  ],
  ['the container around a service', SERVICE, { 'memory.max': '900\n' }, 900],
  ['another slice', SERVICE, { 'web.slice/memory.max': '1000\n' }, Infinity],
  [
    'a parent in version 1',
    '5:cpu:/other\n4:memory:/kv/node\n0::/\n',
    { 'memory/kv/memory.limit_in_bytes': '1000\n', 'memory/kv/node/memory.limit_in_bytes': V1_UNLIMITED },
    1_000,
  ],
  ['a system without control groups', '', {}, Infinity],
])('the memory limit of %s', ([, groups, limits, expected]) => {
  using root = mkdtempDisposableSync(path.join(tmpdir(), 'quorate-cgroups-'));
  const write = (file: string, text: string): void => {
    mkdirSync(path.dirname(path.join(root.path, file)), { recursive: true });
    writeFileSync(path.join(root.path, file), text);
  };
  write('proc/self/cgroup', groups);
  for (const [file, text] of Object.entries(limits)) write(`sys/fs/cgroup/${file}`, text);
  expect(cgroupMemoryBytes(root.path)).toBe(expected);
});
