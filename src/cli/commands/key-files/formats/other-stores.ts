/** Reads the JSON of `consul kv export` and of `etcdctl get --prefix -w json`. */
import { tryDecodeBase64 } from '../../../../wire/bytes/json-bytes.ts';
import { invalidArgumentError } from '../../../../wire/errors.ts';
import { bytesToPrintableText } from '../../../terminal/bytes-to-text.ts';
import { type FileEntry, type FormatFlags, type KeyFile, noticeOf } from './key-file.ts';
import { type Fields, isFields, toValueText } from './tree.ts';

const CONSUL_FIELDS = ['key', 'flags', 'value', 'namespace', 'partition'];
const ETCD_FIELDS = ['header', 'kvs', 'more', 'count'];

/** Reads a list of keys. Only `flags` shows that their values are base64, unless the user has said so. */
export function readConsulExport(tree: unknown, { isNamed }: { readonly isNamed: boolean }): KeyFile {
  if (!Array.isArray(tree)) {
    throw invalidArgumentError('expected a list of keys, as consul kv export writes it');
  }
  const entries: FileEntry[] = [];
  const folders: string[] = [];
  const flagged: string[] = [];
  for (const [at, item] of tree.entries()) {
    const place = `item ${at + 1}`;
    if (
      !isFields(item) ||
      typeof item['key'] !== 'string' ||
      !('value' in item) ||
      !hasOnly(item, CONSUL_FIELDS)
    ) {
      throw invalidArgumentError(
        `the file is a list, but ${place} does not have the fields key, flags and value of consul kv export`,
        'write other keys as the fields of an object, such as {"color": "blue"}',
      );
    }
    const { key, flags } = item;
    if (flags === undefined && !isNamed) {
      throw invalidArgumentError(
        `${place} has no flags, so its value may be text, or base64 from Consul`,
        `for base64, add --format consul; for text, run jq -c '.[]' FILE | quorate import -`,
      );
    }
    const value = decodeBase64(item['value'] ?? '', `the value of ${place}`);
    if (toValueText(flags ?? '0') !== '0') flagged.push(key);
    if (key.endsWith('/') && value.length === 0) folders.push(key);
    else entries.push({ key, value });
  }
  const notices = [
    ...noticeOf('folders skipped', folders),
    ...noticeOf('keys whose flags are not imported', flagged),
  ];
  return { entries, notices, export: { prefixes: new Set(), isPartial: false } };
}

export function isEtcdResponse(tree: unknown): tree is Fields {
  const header = isFields(tree) ? tree['header'] : undefined;
  return isFields(header) && ('cluster_id' in header || 'clusterId' in header);
}

/** etcd omits each field that is empty or 0. */
export function readEtcdExport(tree: unknown, { allowEmpty = false }: FormatFlags): KeyFile {
  const { kvs = [], more = false, count = '0' } = isFields(tree) ? tree : {};
  if (
    !isFields(tree) ||
    !('header' in tree) ||
    !hasOnly(tree, ETCD_FIELDS) ||
    !Array.isArray(kvs) ||
    !kvs.every(isFields)
  ) {
    throw invalidArgumentError('expected the output of etcdctl get --prefix -w json');
  }
  const lacksValues = kvs.length > 0 && kvs.every((kv) => !('value' in kv));
  if (lacksValues && !allowEmpty) {
    throw invalidArgumentError(
      'the file has keys but no values',
      'run etcdctl get without --keys-only, or if all values are empty, add --allow-empty',
    );
  }
  const entries: FileEntry[] = [];
  const leased: string[] = [];
  for (const [at, kv] of kvs.entries()) {
    const key = decodeBase64(kv['key'], `the key of item ${at + 1}`);
    const value = decodeBase64(kv['value'] ?? '', `the value of item ${at + 1}`);
    const hasLease = toValueText(kv['lease'] ?? '0') !== '0';
    entries.push({ key, value, hasLease });
    if (hasLease) leased.push(bytesToPrintableText(key));
  }
  const isPartial = more !== false || Number(toValueText(count)) > kvs.length;
  const notices = [
    ...noticeOf('keys skipped because they have a lease', leased),
    ...(isPartial
      ? [`warning: the file has only ${kvs.length} of the ${toValueText(count)} keys in its range`]
      : []),
  ];
  return { entries, notices, export: { prefixes: new Set(), isPartial, lacksValues } };
}

function hasOnly(fields: Fields, names: readonly string[]): boolean {
  return Object.keys(fields).every((name) => names.includes(name));
}

function decodeBase64(node: unknown, what: string): Uint8Array {
  const bytes = typeof node === 'string' ? tryDecodeBase64(node) : null;
  if (bytes === null) throw invalidArgumentError(`${what} is not valid base64`);
  return bytes;
}
