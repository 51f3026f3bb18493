/**
 * The content of a snapshot of etcd 3, or of a member's `member/snap/db`.
 *
 *   bucket                 key                                                  value
 *   key                    8 revision, `_`, 8 position, and `t` for a deletion  the record
 *   meta                   finishedCompactRev, scheduledCompactRev              a revision, like those keys
 *   lease                  the id                                               id and TTL
 *   auth                   authEnabled                                          the byte 0 or 1
 *   authUsers, authRoles   the name                                             the user or role
 */
import { field, type MessageType, message, repeated } from '../etcd/protobuf/message.ts';
import { bytes, id64, int64 } from '../etcd/protobuf/types.ts';
import { MalformedMessage } from '../etcd/protobuf/wire.ts';
import { Permission } from '../etcd/schema/auth.ts';
import { KeyValue } from '../etcd/schema/kv.ts';
import { keyToLatin1 } from '../kv/tables/key-text.ts';
import type { Bytes, KvRecord, Revision } from '../ops/records.ts';
import type { BoltFile } from './bolt-file.ts';
import { toRecord } from './etcd-reader.ts';
import type { EtcdRules } from './etcd-rules.ts';

const Lease = message({ id: field(1, id64), seconds: field(2, int64) });
const User = message({ name: field(1, bytes), password: field(2, bytes), roles: repeated(3, bytes) });
const Role = message({ name: field(1, bytes), permissions: repeated(2, Permission) });
const REVISION_KEY_BYTES = 17;

export class EtcdSnapshot {
  readonly #file: BoltFile;

  constructor(file: BoltFile) {
    this.#file = file;
    const [anyEntry] = file.entriesBackwards('meta');
    if (anyEntry === undefined) {
      throw file.notOfEtcd('it is a database from another application, such as Consul or Vault');
    }
  }

  /** Compaction may have removed the last change, if that was a deletion. */
  get revision(): Revision {
    const [last] = this.#file.entriesBackwards('key');
    const compacted = [...this.#file.entriesBackwards('meta')].filter(([key]) => key.includes('CompactRev'));
    const all = [...(last === undefined ? [] : [last[0]]), ...compacted.map(([, value]) => value)];
    return Math.max(1, ...all.map((each) => this.#revisionOf(each)));
  }

  #revisionOf(key: Buffer): Revision {
    if (key.length < REVISION_KEY_BYTES) throw this.#file.corrupt('truncated revision');
    return Number(key.readBigUInt64BE(0));
  }

  /** Yields the current records, the newest first. */
  *records(): Generator<KvRecord> {
    const seen = new Set<string>();
    for (const [revision, value] of this.#file.entriesBackwards('key')) {
      const record = toRecord(this.#decode(KeyValue, value));
      const text = keyToLatin1(record.key);
      // `etcdutl snapshot restore --bump-revision` stores a record without a key.
      if (text === '' || seen.has(text)) continue;
      seen.add(text);
      if (revision.length > REVISION_KEY_BYTES) continue;
      if (record.modRevision !== this.#revisionOf(revision)) {
        throw this.#file.corrupt('a record has an invalid revision');
      }
      yield record;
    }
  }

  *leases(): Generator<{ readonly id: bigint; readonly seconds: number }> {
    for (const [, value] of this.#file.entriesBackwards('lease')) yield this.#decode(Lease, value);
  }

  get rules(): EtcdRules {
    const all = <T>(bucket: string, type: MessageType<T>): readonly T[] =>
      [...this.#file.entriesBackwards(bucket)].toReversed().map(([, value]) => this.#decode(type, value));
    const flags = [...this.#file.entriesBackwards('auth')];
    return {
      isEnabled: flags.some(([key, value]) => key.toString() === 'authEnabled' && value[0] === 1),
      users: all('authUsers', User).map(({ name, password, roles }) => ({
        name: toText(name),
        passwordHash: toText(password),
        roles: roles.map(toText),
      })),
      roles: all('authRoles', Role).map(({ name, permissions }) => ({ name: toText(name), permissions })),
    };
  }

  #decode<T>(type: MessageType<T>, value: Bytes): T {
    try {
      return type.decode(value, Number.POSITIVE_INFINITY);
    } catch (error) {
      throw error instanceof MalformedMessage ? this.#file.corrupt('an entry is malformed') : error;
    }
  }
}

function toText(name: Bytes): string {
  return Buffer.from(name).toString();
}
