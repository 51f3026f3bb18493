/**
 * Recognizes files that were given to the wrong command, most of them from another store. A command asks only
 * after its own parser has rejected the file, so a wrong guess never rejects a valid one.
 */
import { shellQuote } from '../base/printable.ts';
import { invalidArgumentError, QuorateError } from '../wire/errors.ts';
import { encodingOf } from './text-file.ts';

/** A kind is recognized by this many bytes at the beginning of a file. */
export const FILE_TYPE_DETECTION_BYTES = 4_096;

interface FileKind {
  readonly is: string;
  /** Matches the first bytes in hexadecimal, or as text. */
  readonly begins: { readonly hex: RegExp } | { readonly text: RegExp };
  readonly hint: string;
}

const FROM_ETCD = 'start an empty cluster, and run quorate import etcd';
const FROM_MEMBER = `stop etcd cleanly, ${FROM_ETCD} --from-snapshot DATA_DIR/member/snap/db`;
const FROM_CONSUL = 'from a running Consul cluster: consul kv export | quorate import - --format consul';
const AS_LINES = 'write a line {"key": K, "value": V} for each key, and pass the file to quorate import';
export const CONVERSION_HINT =
  'convert it to JSON or YAML with a parser for its format; to store a whole file as one value, use quorate put KEY - <FILE';
const FROM_REDIS = `Quorate cannot read Redis files. Read the strings from a running Redis (SCAN, GET), ${AS_LINES}`;

function compressed(program: string, hex: RegExp): FileKind {
  return {
    is: `compressed with ${program}`,
    begins: { hex },
    hint: `unpack it first: ${program} -dc <FILE >UNPACKED`,
  };
}

/** The first kind that matches counts. */
const KINDS = {
  backup: {
    is: 'a Quorate snapshot',
    begins: { text: /^quorate snapshot/u },
    hint: 'use quorate snapshot restore to create a cluster from it',
  },
  etcdSnapshot: {
    is: 'an etcd snapshot or another bbolt file',
    begins: { hex: /^.{32}edda0ced/u },
    hint: `${FROM_ETCD} --from-snapshot FILE`,
  },
  etcdLog: { is: 'an etcd write-ahead log', begins: { hex: /^..0{12}..080410/u }, hint: FROM_MEMBER },
  etcdRaftSnapshot: {
    is: 'an etcd .snap file, which contains no v3 keys',
    begins: { text: /^\p{Cc}.{1,24}\{"Root":\{"Path"/su },
    hint: FROM_MEMBER,
  },
  etcdJson: {
    is: 'an etcd response with base64-encoded keys and values',
    begins: { text: /^\s*\{\s*"header"\s*:.*"kvs"/su },
    hint: `${FROM_ETCD} --from URL. To import only the unleased keys in this file: quorate import FILE --format etcd`,
  },
  etcdOutput: {
    is: 'etcd client output',
    begins: { text: /^"ClusterID" : |^[\s[]*\{[^}]*"(?:create_revision"\s*:|createRevision"\s*:\s*")/u },
    hint: `${FROM_ETCD} --from URL`,
  },
  etcdTxn: {
    is: 'an etcdctl transaction',
    begins: { text: /^\s*(?:c|create|m|mod|val|value|ver|version|lease)\("|^\r?\n(?:put|get|del) /u },
    hint: 'etcdctl txn works with Quorate endpoints; see quorate txn --help for the JSON equivalent',
  },
  etcdSettings: {
    is: 'an etcd configuration file',
    begins: {
      text: /^(?:[^\0]*\n)?(?:(?:export )?ETCD_\w+=|(?:data-dir|listen-client-urls|initial-cluster):)/u,
    },
    hint: 'Quorate uses different settings, in a JSON file; quorate config print lists them',
  },
  consulSnapshot: {
    is: 'a Consul, Vault or Nomad snapshot',
    begins: { text: /^meta\.json\0/u },
    hint: FROM_CONSUL,
  },
  consulExport: {
    is: 'a Consul export with base64-encoded values',
    begins: { text: /^\s*\[\s*\{\s*"key"\s*:\s*".*?",\s*"flags"/u },
    hint: 'to import its keys, run quorate import FILE --format consul',
  },
  consulOutput: {
    is: 'Consul output with base64-encoded values',
    begins: { text: /^[\s[]*\{(?:[^}]*"LockIndex"|\s*"key"\s*:\s*".*?",\s*"flags")/u },
    hint: FROM_CONSUL,
  },
  redis: {
    is: 'a Redis or Valkey file',
    begins: {
      text: /^(?:REDIS\d{4}|VALKEY\d{3}|(?:#TS:\d+\r\n)?\*\d+\r\n\$\d+\r\n|file \S+ seq \d+ type )/u,
    },
    hint: FROM_REDIS,
  },
  zooKeeper: {
    is: 'a ZooKeeper file',
    begins: { text: /^ZK(?:SN|LG)\0/u },
    hint: `read the nodes from a running ZooKeeper, ${AS_LINES}`,
  },
  sqlite: { is: 'a SQLite database', begins: { text: /^SQLite format 3\0/u }, hint: AS_LINES },
  gzip: {
    ...compressed('gzip', /^1f8b08/u),
    hint: `unpack it first: gzip -dc <FILE >UNPACKED. If it is a Consul snapshot, export the keys instead, ${FROM_CONSUL}`,
  },
  zstd: compressed('zstd', /^28b52ffd/u),
  xz: compressed('xz', /^fd377a585a00/u),
  bzip2: compressed('bzip2', /^425a683.314159/u),
  lz4: compressed('lz4', /^04224d18/u),
  zip: {
    is: 'a zip archive',
    begins: { hex: /^504b0304/u },
    hint: 'save a spreadsheet as "CSV UTF-8". Unpack any other archive first: unzip FILE',
  },
  tar: {
    is: 'a tar archive',
    begins: { hex: /^.{512}007573746172/u },
    hint: 'unpack it first: tar -xf FILE',
  },
  lostWrites: {
    is: 'an export of lost writes',
    begins: { text: /^\{\s*"(?:format"\s*:\s*"quorate-lost|revision"\s*:\s*\w+,\s*"changes")/u },
    hint: 'only the application knows which of them are still valid: see docs/operate/disaster-recovery.md#review-lost-writes',
  },
  keys: {
    is: 'a key-value export',
    begins: { text: /^\{\s*"(?:format"\s*:\s*"quorate-keys|key"\s*:)/u },
    hint: 'use quorate import FILE to load it into a running cluster',
  },
  properties: {
    is: 'a file of Java properties, INI or TOML, which Quorate does not support',
    begins: { text: /^(?:(?:[#!;].*|[\w-]+ *=.*)?\r?\n)*(?:[\w-]+\.[\w.-]+ *=|\[[\w.-]+\]\r?\n[^]*=)/u },
    hint: `to import its keys, ${CONVERSION_HINT}`,
  },
  variables: {
    is: 'an environment file',
    begins: { text: /^(?:(?:#.*)?\r?\n)*(?:export )?[A-Za-z_][\w.]*=/u },
    hint: 'set QUORATE_… variables in the node environment. To import the variables as keys, run quorate import FILE --format env, but not for Java properties, INI or TOML, whose rules differ',
  },
} satisfies Record<string, FileKind>;

export type FileKindName = keyof typeof KINDS;

interface Expectation {
  /** The kinds that the command reads. For such a file, the error of its parser says more. */
  readonly kind?: FileKindName | readonly FileKindName[];
  /** @default FORMAT_UNSUPPORTED */
  readonly code?: 'CONFIG_INVALID' | 'INVALID_ARGUMENT';
}

/** Throws an error that says what to do with the file, if `bytes` are the beginning of another known kind. */
export function rejectWrongFileKind(bytes: Uint8Array, name: string, { kind = [], code }: Expectation): void {
  const found = kindOf(bytes.subarray(0, FILE_TYPE_DETECTION_BYTES));
  if (found === undefined || [kind].flat().some((each) => found === KINDS[each])) return;
  throw new QuorateError(code ?? 'FORMAT_UNSUPPORTED', `${name} is ${found.is}`, {
    details: { hint: found.hint },
  });
}

function kindOf(head: Uint8Array): FileKind | undefined {
  const hex = head.toHex();
  const text = new TextDecoder(encodingOf(head)).decode(head);
  return Object.values<FileKind>(KINDS).find(({ begins }) =>
    'hex' in begins ? begins.hex.test(hex) : begins.text.test(text),
  );
}

/** Throws an error that says what to do with the directory, if another store keeps its data there. */
export function rejectForeignDataDirectory(dir: string, exists: (file: string) => boolean): void {
  const find = (...names: readonly string[]): string | undefined =>
    names.map((name) => `${dir.replace(/\/$/u, '')}/${name}`).find((file) => exists(file));
  const reject = (store: string, hint: string): never => {
    throw invalidArgumentError(`${dir} contains ${store} data`, hint);
  };
  const database = find('member/snap/db', 'snap/db');
  if (database !== undefined) {
    reject('etcd', `stop etcd cleanly, ${FROM_ETCD} --from-snapshot ${shellQuote(database)}`);
  }
  if (find('serf/local.snapshot') !== undefined) reject('Consul', FROM_CONSUL);
  if (find('dump.rdb', 'appendonlydir', 'appendonly.aof.manifest') !== undefined) reject('Redis', FROM_REDIS);
}
