/**
 * What each part of the code may import. layers.test.ts enforces it, and docs/internals/architecture.md
 * explains it.
 *
 * A lint rule would instead have to list all that each directory may not import, which takes 600 lines.
 */

/** Each field is a list of words. A directory includes all that is below it. */
export interface Layer {
  /** Directories and files, relative to `src`. */
  readonly uses?: string;
  /** Directories of `src` from which only `import type` is allowed. */
  readonly types?: string;
  /** Packages, as they are written in the import. A trailing `*` matches any rest. */
  readonly packages?: string;
}

/**
 * The files of `base` that use promises, and those that use the clock or the disk. Pure code gets neither.
 */
const ASYNC = 'base/wait.ts';
const HOST = `${ASYNC} base/system-clock.ts base/open-file.ts`;

/** The files that a layer may import only if its row names them. */
export const RESTRICTED = HOST;

const SIMULATED = `admin api client etcd health input kv migration network ops raft restore server storage transport wire ${HOST}`;

/**
 * A file may import from its own top-level directory, from the unrestricted part of `base`, and what its row
 * lists. Its row is the one with the longest path that contains it.
 */
// biome-ignore format: one row per line
export const LAYERS: Readonly<Record<string, Layer>> = {
  'src/base':                       { uses: ASYNC },
  'src/base/open-file.ts':          { uses: HOST, packages: 'node:*' },
  'src/base/system-clock.ts':       { uses: HOST, packages: 'node:*' },

  // Pure code. .oxlintrc.json also denies it clocks, timers, promises and randomness.
  'src/raft':                       {},
  'src/ops':                        {},
  'src/kv':                         { uses: 'ops' },
  'src/wire':                       { uses: 'ops', types: 'kv raft', packages: 'ipaddr.js msgpackr/*' },
  'src/input':                      { uses: 'wire', packages: '@exodus/bytes/*' },
  'src/network':                    { uses: 'wire' },

  // The node.
  'src/storage':                    { uses: `wire ${HOST}`, types: 'kv raft', packages: 'node:* hysnappy level valibot' },
  'src/transport':                  { uses: `network wire ${HOST}`, types: 'kv raft', packages: 'node:* ws' },
  'src/api':                        { uses: `wire ${ASYNC}`, types: 'kv' },
  'src/etcd':                       { uses: `api wire ${HOST}`, types: 'kv transport', packages: 'node:* protobufjs/*' },
  'src/server':                     { uses: `admin api etcd input kv network ops raft storage transport wire ${HOST}`,
                                      packages: 'node:* bcryptjs leven pino valibot ws' },

  // Code that also runs in browsers, and the few files of the SDK that only Node.js loads.
  'src/admin':                      { uses: `network wire ${ASYNC}`, packages: 'valibot' },
  'src/health':                     { uses: `admin network wire ${ASYNC}`, packages: 'valibot' },
  'src/console':                    { uses: `admin client health network wire ${ASYNC}`, packages: 'diff preact preact/* uplot valibot' },
  'src/client':                     { uses: `input network wire ${ASYNC}` },
  'src/client/arguments/cron.ts':   { uses: `input wire ${ASYNC}`, packages: 'croner' },
  'src/client/msgpack':             { uses: `input wire ${ASYNC}`, packages: 'msgpackr/*' },
  'src/client/stores':              { uses: `input wire ${ASYNC}`, packages: 'node:crypto express-session' },
  'src/client/nodejs':              { uses: `input network wire ${ASYNC}`, packages: 'node:* ws' },

  // Tools.
  'src/restore':                    { uses: `admin input kv ops server storage wire ${HOST}`, types: 'raft transport', packages: 'node:* valibot' },
  'src/migration':                  { uses: `admin etcd kv ops wire ${HOST}`, packages: 'node:* @grpc/grpc-js' },
  'src/testing':                    { uses: `admin client input server transport wire ${HOST}`, packages: 'node:* testcontainers' },
  'src/cli':                        { uses: `admin client health input kv migration network restore server wire ${HOST}
                                             testing/in-process/tcp-proxy.ts transport/node-internals`,
                                      packages: 'node:* @peculiar/asn1-schema @peculiar/asn1-x509 cli-progress commander csv-parse/* dotenv js-yaml pino shlex string-width valibot' },
  'test/simulator':                 { uses: SIMULATED, packages: 'node:*' },
  'test/simulator/command':         { uses: `cli ${SIMULATED}`, packages: 'node:* commander' },
};

/** The parts of `src/server`. Each may import only those after it. */
export const SERVER_ORDER =
  'index.ts node protocols admin recovery loop status access cluster maintenance event-log activity contract host metrics config scheduling';
