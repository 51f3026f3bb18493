/**
 * The responses in which Quorate may differ from etcd. Each has a row in
 * docs/reference/etcd-compatibility.md, named by its first cell.
 */
import type { Json } from '../../../src/etcd/protobuf/types.ts';
import * as rpcs from '../../support/etcd/methods.ts';
import { isRejection } from '../support/comparison.ts';
import { type Fields, type Part, partsOf, writes } from './requests.ts';
import type { EtcdCall } from './transports.ts';

interface Rejection {
  readonly row: string;
  readonly message: RegExp;
  readonly applies: (question: EtcdCall) => boolean;
}

const lengthOf = (value: unknown): number => (value instanceof Uint8Array ? value.length : 0);
const isOutside = (value: unknown, count: number): boolean =>
  typeof value === 'number' && (value < 0 || value >= count);
const some =
  (holds: (part: Part) => boolean) =>
  ({ request }: EtcdCall): boolean =>
    partsOf(request).some(holds);
const count = ({ request }: EtcdCall, ...names: readonly string[]): number =>
  partsOf(request).filter(({ name }) => names.includes(name)).length;
const isOf =
  (...methods: readonly unknown[]) =>
  ({ rpc }: EtcdCall): boolean =>
    methods.includes(rpc);

/** The requests that Quorate rejects. etcd does not get them: it would change its keys, or exit. */
export const REJECTIONS: readonly Rejection[] = [
  {
    row: 'a request above 1.5 MiB that only reads',
    message: /request is too large|larger than max/u,
    applies: ({ request }) =>
      partsOf(request)
        .flatMap(({ fields }) => Object.values(fields))
        .reduce((bytes: number, field) => bytes + lengthOf(field), 0) > 1_500_000,
  },
  {
    row: 'a key above 32 KiB',
    message: /request is too large/u,
    applies: some(({ fields }) =>
      ['key', 'range_end', 'name'].some((name) => lengthOf(fields[name]) > 32 * 1_024),
    ),
  },
  {
    row: 'an unknown number in an enum',
    message: /invalid (?:sort|compare|alarm) option/u,
    applies: some(
      ({ fields }) =>
        isOutside(fields['sort_order'], 3) ||
        isOutside(fields['sort_target'], 5) ||
        isOutside(fields['result'], 4) ||
        isOutside(fields['action'], 3) ||
        isOutside(fields['target'], 5),
    ),
  },
  {
    row: 'two changes of a key in a transaction',
    message: /duplicate key/u,
    applies: (question) =>
      count(question, 'request_put') > 0 && count(question, 'request_put', 'request_delete_range') > 1,
  },
  {
    row: 'compaction to revision 0',
    message: /has been compacted/u,
    applies: ({ rpc, request }) => rpc === rpcs.COMPACT && request['revision'] === 0n,
  },
  {
    row: '`Proclaim` with revision 0',
    message: /not leader/u,
    applies: (question) =>
      isOf(rpcs.PROCLAIM)(question) && some(({ fields }) => fields['rev'] === 0n)(question),
  },
  { row: '`member add`', message: /^etcdserver: /u, applies: isOf(rpcs.MEMBER_ADD) },
  {
    row: 'alarms',
    message: /cannot be activated by a client/u,
    applies: ({ rpc, request }) => rpc === rpcs.ALARM && request['action'] === 1,
  },
];

/** Whether etcd must not get the request before Quorate has accepted it. */
export function mayBeRejected(question: EtcdCall): boolean {
  return REJECTIONS.some(({ applies }) => applies(question));
}

/** Returns the row that explains Quorate's response without asking etcd; null if there is none. */
export function listedRejection(question: EtcdCall, response: Json): string | null {
  const { message, result } = Object(response);
  const reason = isRejection(response) ? message : result?.cancel_reason;
  if (typeof reason !== 'string') return null;
  return REJECTIONS.find((each) => each.message.test(reason) && each.applies(question))?.row ?? null;
}

/**
 * Whether a request is not sent, because Quorate accepts it and etcd would reject it or change its store
 * otherwise.
 */
export function isLeftOut(
  rpc: EtcdCall['rpc'],
  request: Fields,
  { revision, compacted }: { readonly revision: number; readonly compacted: number },
): boolean {
  // "hash of the keys"
  if (rpc === rpcs.HASH_KV) return compacted > 0 && request['revision'] === BigInt(compacted);
  // "`Proclaim` and `Resign` with lease 0"
  if (rpc === rpcs.PROCLAIM || rpc === rpcs.RESIGN) return Object(request['leader']).lease === 0n;
  if (rpc !== rpcs.TXN) return false;
  // "a range in a transaction, at revision -1" and "at the revision that the transaction creates"
  const created = writes(request) ? BigInt(revision + 1) : -1n;
  return partsOf(request).some(({ fields }) => fields['revision'] === -1n || fields['revision'] === created);
}

/** The methods that describe the server. Only their errors are compared. */
const OWN_RESPONSES = isOf(
  rpcs.STATUS,
  rpcs.MEMBER_LIST,
  rpcs.HASH,
  rpcs.HASH_KV,
  rpcs.SNAPSHOT,
  rpcs.ALARM,
  rpcs.HEALTH,
);

/** Removes from a response what may differ between the servers. */
export function withoutListed(question: EtcdCall, response: Json): Json {
  const { rpc, request } = question;
  if (isRejection(response)) {
    // "status code of lock and election errors"
    if (/^\/v3(?:lock|election)pb/u.test(rpc.path)) return Object(response).message;
    // "a transaction with several errors"
    return rpc === rpcs.TXN && hasFlaws(question) && SEVERAL.test(JSON.stringify(response))
      ? 'rejected'
      : response;
  }
  const isChosenByServer = request[rpc === rpcs.GRANT ? 'ID' : 'lease'] === 0n;
  if (OWN_RESPONSES(question) || (isChosenByServer && isOf(rpcs.LOCK, rpcs.CAMPAIGN)(question))) {
    return 'answered';
  }
  const json = Object(response);
  if (rpc === rpcs.GRANT) {
    // "leases"
    return { ...json, TTL: Math.min(Number(json.TTL), 1e9), ID: isChosenByServer ? 'own' : json.ID };
  }
  if (rpc === rpcs.LEASES) return { ...json, leases: (json.leases ?? []).map(JSON.stringify).toSorted() };
  const start = Object(request['create_request']).start_revision;
  // "the first response to a watch from a past revision"
  if (rpc === rpcs.WATCH && start > 0n && (json.result?.header?.revision ?? 0) >= start - 1n) {
    return { ...json.result, header: 'at least the revision before the start' };
  }
  return response;
}

const SEVERAL = /key not found|lease not found|required revision|duplicate key/u;

function hasFlaws(question: EtcdCall): boolean {
  const mayLackKeyAndLease = some(
    ({ fields }) => fields['ignore_value'] === true && Boolean(fields['lease']),
  );
  return count(question, 'success', 'failure') > 1 || mayLackKeyAndLease(question);
}
