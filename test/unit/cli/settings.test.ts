import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, test } from 'vitest';

import { sharedSettings } from '../../../src/server/cluster/members/link-options.ts';
import { toEnvName, toFlagName } from '../../../src/server/config/flag-and-env-names.ts';
import {
  listEffectiveSettings,
  readSettingsFile,
  resolveSettings,
} from '../../../src/server/config/resolve.ts';
import { SETTINGS } from '../../../src/server/config/setting-definitions.ts';
import type { SettingsInput } from '../../../src/server/config/sources.ts';
import { closestSpelling } from '../../../src/server/config/spelling.ts';
import { bindPorts } from '../../../src/server/node/listeners.ts';
import { QuorateError } from '../../../src/wire/errors.ts';
import { authenticatorWith } from '../../support/authenticator.ts';

const PEERS = 'n2=127.0.0.1:7411,n1=127.0.0.1:7401,n3=127.0.0.1:7421';
const ENOUGH = { id: 'n1', data: './n1', cluster: 'test', peers: PEERS };

function rejection(input: SettingsInput): QuorateError {
  try {
    resolveSettings(input);
  } catch (error) {
    if (QuorateError.is(error)) return error;
    throw error;
  }
  throw new Error('it was accepted');
}

function rejected(flags: Record<string, unknown>): string {
  const error = rejection({ flags: { ...ENOUGH, ...flags } });
  expect(error.code).toBe('CONFIG_INVALID');
  return `${error.message}${error.details.hint === undefined ? '' : ` | ${error.details.hint}`}`;
}

// Guarantees: DATA-4
test('a node with only the required settings has the documented defaults', () => {
  const settings = resolveSettings({ flags: ENOUGH });
  expect(settings).toEqual({
    id: 'n1',
    dataDir: './n1',
    standalone: false,
    preserveTtls: false,
    zone: null,
    clusterName: 'test',
    peers: [
      { id: 'n1', address: { host: '127.0.0.1', port: 7401 } },
      { id: 'n2', address: { host: '127.0.0.1', port: 7411 } },
      { id: 'n3', address: { host: '127.0.0.1', port: 7421 } },
    ],
    clientListen: { host: '127.0.0.1', port: 7400 },
    peerListen: { host: '127.0.0.1', port: 7401 },
    clientAdvertise: { host: '127.0.0.1', port: 7400 },
    insecure: false,
    tls: null,
    requireClientCertificate: false,
    auditFile: null,
    metrics: null,
    auditWrites: [],
    auditReads: [],
    heartbeatMs: 50,
    minElectionTimeoutMs: 300,
    maxElectionTimeoutMs: 600,
    limits: {
      maxKeyBytes: 32_768,
      maxValueBytes: 1_572_864,
      maxTxnOps: 128,
      maxConcurrentStreams: 4_294_967_295,
      maxRequestBytes: 1_572_864,
      maxPageRecords: 1_000,
      maxPageBytes: 1_048_576,
      maxConnections: 10_000,
      maxInFlightPerConnection: 1_024,
      maxWatchesPerConnection: 65_536,
      clientMemoryBytes: 805_306_368,
      principalWeights: new Map(),
    },
    diskReserveBytes: 268_435_456,
    memoryBytes: Infinity,
    memoryBudgetBytes: 1_073_741_824,
    snapshotLogBytes: 67_108_864,
    watchProgressMs: 5_000,
    history: {
      retentionMs: Infinity,
      retainedRevisions: 1_000_000,
      retainedBytes: 1_024 ** 3,
      softLimit: { bytes: 32 << 20, minAgeMs: 600_000 },
    },
    loginTtlMs: 3_600_000,
    allowedOrigins: [],
    allowedHosts: [],
    trustedProxies: [],
    logLevel: 'info',
    drills: false,
  });
});

test.each([
  [512, 64, 102],
  [1_024, 64, 204],
  [2_048, 576, 409],
  [4_096, 1_024, 768],
  [65_536, 1_024, 768],
])('a host of %i MiB allows %i MiB for values and %i MiB for clients', (machine, values, clients) => {
  const settings = resolveSettings({ flags: ENOUGH, memoryBytes: machine * 1_048_576 });
  expect(settings.memoryBudgetBytes).toBe(values * 1_048_576);
  expect(Math.floor(settings.limits.clientMemoryBytes / 1_048_576)).toBe(clients);
});

test('clients get no more memory than the heap has', () => {
  const heapBytes = 240 * 1_048_576;
  expect(resolveSettings({ flags: ENOUGH, heapBytes }).limits.clientMemoryBytes).toBe(heapBytes);
});

describe('the source of a setting', () => {
  const file = { path: 'n1.json', content: { ...ENOUGH, heartbeatMs: 20, logLevel: 'warn' } };

  test('a flag overrides a variable, which overrides the file, which overrides the default', () => {
    const everywhere = { flags: { heartbeatMs: '40' }, env: { QUORATE_HEARTBEAT_MS: '30' }, file };
    const inTurn = [everywhere, { ...everywhere, flags: {} }, { file }, { flags: ENOUGH }];
    expect(inTurn.map((input) => resolveSettings(input).heartbeatMs)).toEqual([40, 30, 20, 50]);
    const heartbeats = inTurn.flatMap(listEffectiveSettings).filter(({ key }) => key === 'heartbeatMs');
    expect(heartbeats.map(({ source }) => source)).toEqual([
      { from: 'flag', name: '--heartbeat-ms' },
      { from: 'variable', name: 'QUORATE_HEARTBEAT_MS' },
      { from: 'file', name: 'n1.json' },
      { from: 'default', name: 'default' },
    ]);
  });

  test('an empty variable counts as not set', () => {
    expect(resolveSettings({ env: { QUORATE_LOG_LEVEL: '' }, file }).logLevel).toBe('warn');
  });

  test('in a file, peers can be an object, lists can be lists, and keys that begin with // are comments', () => {
    const content = {
      '//': 'why',
      ...ENOUGH,
      peers: { n1: '127.0.0.1:7401', n2: '[::1]:7401' },
      allowedHosts: ['a.example'],
    };
    const settings = resolveSettings({ file: { path: 'n1.json', content } });
    expect(settings.peers[1]).toEqual({ id: 'n2', address: { host: '::1', port: 7401 } });
    expect(settings.allowedHosts).toEqual(['a.example']);
  });

  test.each([
    [' user:fleet=10, address:2001:DB8::7=4,user:a=b=2 '],
    [{ 'user:fleet': 10, 'address:2001:db8:0:0::/64': 4, 'user:a=b': 2 }],
  ])('principals and their weights are given as text or as an object: %j', (principalWeights) => {
    const content = { ...ENOUGH, principalWeights };
    const settings = resolveSettings({ file: { path: 'n1.json', content } });
    expect([...(settings.limits.principalWeights ?? [])]).toEqual([
      ['user:fleet', 10],
      ['address:2001:db8:0:0::/64', 4],
      ['user:a=b', 2],
    ]);
  });

  test('every setting is printed with its value and source, also if a required one is missing', () => {
    const rows = listEffectiveSettings({ flags: { id: 'n1' }, env: { QUORATE_HEARTBEAT_MS: '20' } });
    expect(rows.map(({ key }) => key)).toEqual(SETTINGS.map(({ key }) => key));
    expect(rows.find(({ key }) => key === 'id')).toMatchObject({ value: 'n1', source: { name: '--id' } });
    expect(rows.find(({ key }) => key === 'data')).toMatchObject({ value: null });
    expect(rows.find(({ key }) => key === 'heartbeatMs')?.source.name).toBe('QUORATE_HEARTBEAT_MS');
  });

  test('each key has one flag and one variable, and all are different', () => {
    expect(new Set(SETTINGS.map(({ key }) => toFlagName(key))).size).toBe(SETTINGS.length);
    expect(toEnvName('maxInFlightPerConnection')).toBe('QUORATE_MAX_IN_FLIGHT_PER_CONNECTION');
  });
});

describe('a misspelled setting', () => {
  test('in a file is rejected, and the hint suggests the intended key', () => {
    const file = { path: 'n1.json', content: { ...ENOUGH, hartbeatMs: 20 } };
    expect(rejection({ file })).toMatchObject({
      code: 'CONFIG_INVALID',
      message: '"hartbeatMs" in n1.json is not a setting',
      details: { hint: 'did you mean "heartbeatMs"?' },
    });
  });

  test('in an environment variable is rejected, and the hint suggests the intended variable', () => {
    expect(rejection({ flags: ENOUGH, env: { QUORATE_HEARTBEET_MS: '20' } })).toMatchObject({
      message: 'QUORATE_HEARTBEET_MS is not a setting',
      details: { hint: 'did you mean QUORATE_HEARTBEAT_MS?' },
    });
  });

  test('in a flag is rejected, and the hint suggests the intended flag', () => {
    expect(rejected({ logLevl: 'info' })).toBe('--log-levl is not a setting | did you mean --log-level?');
  });

  test('that resembles no known key is rejected, and the hint names the command that lists all settings', () => {
    const file = { path: 'n1.json', content: { ...ENOUGH, color: 'blue' } };
    expect(rejection({ file }).details.hint).toBe('run quorate config print to list all settings');
  });

  test('such as __proto__ or constructor is rejected like any other unknown key', () => {
    const content: unknown = JSON.parse('{"__proto__": {}, "constructor": 1}');
    expect(rejection({ file: { path: 'n1.json', content } }).message).toContain('is not a setting');
  });

  test('is not reported for the variables that Kubernetes creates for a service named quorate', () => {
    const env = {
      QUORATE_PORT: 'tcp://10.0.0.1:7400',
      QUORATE_SERVICE_HOST: '10.0.0.1',
      QUORATE_PORT_7400_TCP: 'x',
      QUORATE_ENDPOINTS: 'quorate://a',
    };
    expect(resolveSettings({ flags: ENOUGH, env }).id).toBe('n1');
  });

  test.each(['STANDALONE', 'METRICS', 'CLIENT', 'ALLOWED_HOST', 'MAX_CONNECTIONS', 'HISTORY_RETENTION_MS'])(
    'is not reported for the variables of a Service whose name resembles the setting %s',
    (name) => {
      const suffixes = ['PORT', 'SERVICE_HOST', 'SERVICE_PORT', 'SERVICE_PORT_WS', 'PORT_80_TCP'];
      const env = Object.fromEntries(suffixes.map((suffix) => [`QUORATE_${name}_${suffix}`, '1']));
      expect(resolveSettings({ flags: ENOUGH, env }).id).toBe('n1');
    },
  );

  test('is not reported for the logins of client commands', () => {
    const env = { QUORATE_USER: 'root:pw', QUORATE_FROM_USER: 'root:pw', QUORATE_TO_USER: 'root:pw' };
    expect(resolveSettings({ flags: ENOUGH, env }).id).toBe('n1');
  });

  test.each([
    ['cleint', 'client'],
    ['peer', 'peer'],
    ['minElectionTimeout', 'minElectionTimeoutMs'],
    ['xyzzy', null],
  ])('such as %s gets the suggestion %s', (word, meant) => {
    expect(
      closestSpelling(
        word,
        SETTINGS.map(({ key }) => key),
      ),
    ).toBe(meant);
  });
});

describe('an invalid value is reported with its key, its source and the allowed values', () => {
  test.each([
    [
      { heartbeatMs: '5' },
      'heartbeatMs is "5" (from --heartbeat-ms); allowed: a duration (ms, s, m, h, d) from 10ms to 5s',
    ],
    [{ heartbeatMs: '50.5' }, 'in steps of 1ms'],
    [{ heartbeatMs: '0x40' }, 'allowed: a duration'],
    [{ maxValueBytes: '17MiB' }, 'allowed: a size (B, KiB, MiB, GiB, TiB) from 1B to 16MiB'],
    [{ id: 'n 1' }, 'id is "n 1" (from --id); allowed: letters, digits'],
    [{ id: '../n1' }, 'allowed: letters, digits'],
    [
      { principalWeights: 'fleet=10' },
      'principalWeights is "fleet=10" (from --principal-weights); allowed: principals as',
    ],
    [{ principalWeights: 'user:fleet=1.5' }, 'each with a weight from 1 to 1000'],
    [{ principalWeights: 'user:fleet' }, 'each with a weight from 1 to 1000'],
    [{ principalWeights: 'address:10.0.0.0/8=2' }, 'allowed: principals as'],
    [{ logLevel: 'loud' }, 'allowed: one of silent, error, warn, info, debug, trace'],
    [{ client: '127.0.0.1' }, 'allowed: HOST:PORT'],
    [{ client: '127.0.0.300:7400' }, 'allowed: HOST:PORT'],
    [{ advertise: '127.0.0.1:0' }, 'allowed: HOST:PORT with a port from 1'],
    [{ peer: '127.0.0.1:0' }, 'the other nodes need a fixed port'],
    [{ client: '::1:7400' }, 'IPv6 in brackets'],
    [{ insecure: 'perhaps' }, 'allowed: true or false'],
    [{ allowedOrigins: 'https://a.example/path' }, 'a browser origin'],
    [{ data: '' }, 'allowed: a directory path'],
  ])('%j', (flags, sentence) => {
    expect(rejected(flags)).toContain(sentence);
  });

  test('a member may be repeated with the same address', () => {
    const peers = 'n1=127.0.0.1:7401, n2=127.0.0.1:7411, n1=127.0.0.1:7401';
    expect(resolveSettings({ flags: { ...ENOUGH, peers } }).peers.map(({ id }) => id)).toEqual(['n1', 'n2']);
  });

  test.each([
    ['', 'every member as ID=HOST:PORT'],
    ['n1', '"n1" has no address'],
    ['n1=', '"n1" has no address'],
    [
      'n1=127.0.0.1',
      'allowed: every member as ID=HOST:PORT, separated by commas; the address of n1 is "127.0.0.1"',
    ],
    ['n1=127.0.0.1:7401,', '"" has no address'],
    ['n1=127.0.0.1:7401,n1=127.0.0.1:7411', 'n1 is listed twice'],
    ['n1=127.0.0.1:7401,n2=127.0.0.1:7401', 'n1 and n2 have the same address 127.0.0.1:7401'],
    ['n1=127.0.0.1:7401;n2=127.0.0.1:7411', 'the address of n1 is'],
    ['n1=127.0.0.1:70000', 'a port from 1 to 65535'],
    ['n 1=127.0.0.1:7401', '"n 1" is not a valid node ID'],
    [
      'n2=127.0.0.1:7411',
      'peers does not include this node: id is "n1", peers has n2 | add n1=HOST:7401 to peers',
    ],
  ])('peers %j', (peers, sentence) => {
    expect(rejected({ peers })).toContain(sentence);
  });

  test.each(['id', 'data', 'cluster', 'peers'])('a missing %s is rejected with a hint', (key) => {
    expect(rejected({ [key]: undefined })).toMatch(new RegExp(`^${key} is not set\\..*\\| set --${key} `));
  });

  test('the trailing slash that a shell adds to a directory is removed, so that printed paths can be extended', () => {
    const named = ['/', '/data', '/data/', 'a//'].map(
      (data) => resolveSettings({ flags: { ...ENOUGH, data } }).dataDir,
    );
    expect(named).toEqual(['/', '/data', '/data', 'a']);
  });

  test('values can be text with a unit', () => {
    const settings = resolveSettings({
      flags: { ...ENOUGH, maxElectionTimeoutMs: '2s', maxValueBytes: '64KiB', heartbeatMs: '40ms' },
    });
    expect(settings).toMatchObject({ maxElectionTimeoutMs: 2_000, heartbeatMs: 40 });
    expect(settings.limits.maxValueBytes).toBe(65_536);
  });
});

test.each([50, 1_000, 60_000])('the maximum election timeout follows a minimum of %i ms', (minMs) => {
  const settings = resolveSettings({ flags: { ...ENOUGH, heartbeatMs: 10, minElectionTimeoutMs: minMs } });
  expect(settings.maxElectionTimeoutMs).toBe(2 * minMs);
});

describe('inconsistent settings are rejected', () => {
  test('if the election timeout is shorter than three heartbeats', () => {
    expect(rejected({ heartbeatMs: '200' })).toContain('allowed: 3 heartbeats (600) or more');
  });

  test('if the range of election timeouts is narrower than one heartbeat', () => {
    expect(rejected({ maxElectionTimeoutMs: '320' })).toContain(
      'allowed: the minimum plus one heartbeat (350) or more',
    );
  });

  test('if the largest request does not fit in the memory for clients', () => {
    expect(rejected({ clientMemoryBytes: '1MiB' })).toContain(
      'maxRequestBytes is 1572864; allowed: 699050 or less',
    );
  });

  test('if the largest value does not fit in a request', () => {
    expect(rejected({ maxValueBytes: '2MiB' })).toContain(
      'maxRequestBytes is 1572864; allowed: maxValueBytes (2097152) or more',
    );
  });

  test('if clients and peers have the same address and port', () => {
    expect(rejected({ client: '127.0.0.1:7401' })).toContain('client and peer are both 127.0.0.1:7401');
  });
});

describe('without TLS, only loopback addresses are allowed, unless insecure is set', () => {
  test('listening on 0.0.0.0 is rejected even if an application sets that address after the settings were validated', async () => {
    const settings = resolveSettings({ flags: ENOUGH });
    const open = { ...settings, clientListen: { host: '0.0.0.0', port: 0 } };
    const nobody = { onClient: () => {}, onPeer: () => {}, onHttp: () => {}, isOriginAllowed: () => false };
    await expect(bindPorts(open, nobody, authenticatorWith(''))).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
    });
  });

  test.each(['0.0.0.0:7400', '[::]:7400', '10.0.0.1:7400', 'node.example:7400', '128.0.0.1:7400'])(
    'clients on %s are rejected with a hint',
    (client) => {
      expect(rejected({ client })).toMatch(
        /^client is .*, which is reachable from other hosts, but TLS is disabled \| .*--insecure/,
      );
    },
  );

  test('peers at a network address are rejected too', () => {
    expect(rejected({ peers: 'n1=10.0.0.1:7401' })).toMatch(/^peer is 10\.0\.0\.1:7401/);
  });

  test.each(['127.0.0.1:7400', '127.1.2.3:7400', '[::1]:7400', 'localhost:7400'])(
    '%s is accepted as loopback',
    (client) => {
      expect(resolveSettings({ flags: { ...ENOUGH, client } }).insecure).toBe(false);
    },
  );

  test('with insecure, a node may listen on 0.0.0.0, and advertises an address that clients can reach', () => {
    const flags = {
      ...ENOUGH,
      peers: 'n1=node1:7401',
      client: '0.0.0.0:7400',
      peer: '0.0.0.0:7401',
      insecure: true,
    };
    const settings = resolveSettings({ flags });
    expect(settings.clientAdvertise).toEqual({ host: 'node1', port: 7400 });
    expect(settings.peerListen).toEqual({ host: '0.0.0.0', port: 7401 });
  });
});

test('a configuration file that cannot be read or is not a JSON object is rejected', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-settings-'));
  try {
    const file = path.join(dir, 'n1.json');
    await expect(readSettingsFile(file)).rejects.toMatchObject({ code: 'RESOURCE_UNAVAILABLE' });
    await writeFile(file, '{\n  "id": "n1",\n}\n');
    await expect(readSettingsFile(file)).rejects.toMatchObject({
      message: expect.stringContaining(`${file}:2 is not valid JSON: trailing comma`),
      details: { hint: expect.stringContaining('except the last') },
    });
    await writeFile(file, '');
    await expect(readSettingsFile(file)).rejects.toMatchObject({
      message: expect.stringContaining(`${file} is not valid JSON: `),
    });
    await writeFile(file, '["n1"]');
    expect(rejection({ file: await readSettingsFile(file) }).message).toContain(
      'is not a JSON object of settings',
    );
  } finally {
    await rm(dir, { recursive: true });
  }
});

// Guarantees: DATA-4
test('a small host keeps less history by default, and its peers do not warn of that', () => {
  const small = { flags: ENOUGH, memoryBytes: 1 << 30 };
  const settings = resolveSettings(small);
  expect(settings.history.retainedBytes).toBe(232 << 20);
  expect(sharedSettings(settings)).toEqual(sharedSettings(resolveSettings({ flags: ENOUGH })));
  const flags = { ...ENOUGH, historyRetentionBytes: 1 << 30, historyRetentionMs: 60_000 };
  expect(resolveSettings({ ...small, flags }).history).toMatchObject({
    retainedBytes: 1 << 30,
    retentionMs: 60_000,
  });
});

test.each(['historyRetentionMs', 'historyRetentionRevisions', 'historyRetentionBytes'])(
  'an explicit %s disables the default soft limit, which peers notice',
  (setting) => {
    const settings = resolveSettings({ flags: { ...ENOUGH, [setting]: 2_000_000 } });
    expect(settings.history.softLimit).toBeUndefined();
    expect(sharedSettings(settings)['historyRetentionBytes']).not.toBe('unset');
  },
);

test.each([
  [{}, {}],
  [{ client: '0.0.0.0:7400' }, {}],
  [{ client: '0.0.0.0:7400', tls: 'certs' }, {}],
  [{ client: '10.0.0.1:7400', id: 'a', data: 'd' }, {}],
  [{}, { QUORATE_CLIENT: '0.0.0.0:7400', QUORATE_OWN_IMAGE: 'image', KUBERNETES_SERVICE_HOST: '10.0.0.1' }],
])('the hint for a single node completes the flags %j with the variables %j', (flags, env) => {
  const advice = rejection({ flags, env }).details.hint?.split('For a single node')[1] ?? '';
  const added = [...advice.matchAll(/--(\w+)(?: (DIR))?/gu)].map(([, key, value]) => [key, value ?? true]);
  expect(resolveSettings({ flags: { ...flags, ...Object.fromEntries(added) }, env }).standalone).toBe(true);
});
