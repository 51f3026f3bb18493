/**
 * Sends generated requests to Quorate and to etcd, and compares the responses. Both stores must go through
 * the same revisions, so writes are sent one at a time. The reads between them are sent all at once, on the
 * same connections.
 *
 *   epoch   open watches ─► rounds of writes and reads ─► compare the events ─► compaction, locks, maintenance
 */

import { METHODS_BY_GRPC_PATH } from '../../../src/etcd/methods/method-table.ts';
import type { Json } from '../../../src/etcd/protobuf/types.ts';
import { EmptyMessage } from '../../../src/etcd/schema/cluster.ts';
import { WatchCreateRequest } from '../../../src/etcd/schema/watch.ts';
import * as rpcs from '../../support/etcd/methods.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { Random } from '../../support/random.ts';
import {
  type Comparison,
  comparable,
  type Difference,
  inGatewayForm,
  isRejection,
  readable,
  type Server,
} from '../support/comparison.ts';
import { bytes } from '../support/requests.ts';
import { isLeftOut, listedRejection, mayBeRejected, withoutListed } from './differences.ts';
import { exact, type Fields, IDS, Requests, writes } from './requests.ts';
import { type EtcdCall, responseOf } from './transports.ts';
import { WatchLog } from './watch-log.ts';

type Rpc = EtcdCall['rpc'];

const ROUNDS_PER_EPOCH = 20;
const WRITES_PER_ROUND = 6;
const READS_PER_ROUND = 30;
const WATCHES_PER_EPOCH = 16;
const MAX_DIFFERENCES = 5;

/** A method is drawn as often as it is listed. */
const times = (count: number, rpc: Rpc): readonly Rpc[] => Array<Rpc>(count).fill(rpc);
const WRITES = [
  ...times(8, rpcs.TXN),
  ...times(5, rpcs.PUT),
  ...times(2, rpcs.GRANT),
  rpcs.DELETE,
  rpcs.REVOKE,
  rpcs.UNLOCK,
  rpcs.PROCLAIM,
  rpcs.RESIGN,
];
const READS = [
  ...times(12, rpcs.RANGE),
  ...times(12, rpcs.TXN),
  rpcs.WATCH,
  rpcs.TIME_TO_LIVE,
  rpcs.KEEP_ALIVE,
  rpcs.LEASES,
  rpcs.LEADER,
];
const USERS_AND_ROLES = [...METHODS_BY_GRPC_PATH.keys()]
  .filter((path) => /Auth\/(?:User|Role|AuthEnable|AuthDisable)/u.test(path))
  .map((path): Rpc => ({ path, gateway: '', request: EmptyMessage, response: EmptyMessage }));
const ONCE_PER_EPOCH = [
  rpcs.COMPACT,
  rpcs.COMPACT,
  rpcs.OBSERVE,
  rpcs.LOCK,
  rpcs.CAMPAIGN,
  rpcs.MEMBER_LIST,
  rpcs.MEMBER_ADD,
  rpcs.MEMBER_REMOVE,
  rpcs.MEMBER_UPDATE,
  rpcs.MEMBER_PROMOTE,
  rpcs.STATUS,
  rpcs.ALARM,
  rpcs.HASH,
  rpcs.HASH_KV,
  rpcs.MOVE_LEADER,
  rpcs.AUTHENTICATE,
  rpcs.HEALTH,
];
/** These have no fields, or are slow. */
const RARE = [rpcs.DEFRAGMENT, rpcs.AUTH_STATUS, ...USERS_AND_ROLES];
const EPOCHS_PER_RARE = 50;

export class Fuzzer {
  /** The number of generated calls that Quorate has answered, by gRPC path. */
  readonly calls = new Map<string, number>();
  /** The number of calls that only Quorate got, by their row in docs/reference/etcd-compatibility.md. */
  readonly listed = new Map<string, number>();
  readonly differences: Difference[] = [];
  readonly #both: Comparison;
  readonly #etcd: Server;
  readonly #quorate: Server;
  readonly #random: Random;
  readonly #requests: Requests;
  #compacted = 0;

  constructor(both: Comparison, seed: number) {
    const [etcd, quorate] = both.servers;
    if (etcd === undefined || quorate === undefined) throw new Error('there are two servers');
    this.#both = both;
    this.#etcd = etcd;
    this.#quorate = quorate;
    this.#random = new Random(seed);
    this.#requests = new Requests(this.#random);
  }

  get callCount(): number {
    return [...this.calls.values()].reduce((sum, count) => sum + count, 0);
  }

  /** Runs epochs until there were `calls` calls, or `MAX_DIFFERENCES` differences. */
  async run(calls: number): Promise<void> {
    this.#requests.revision = await this.#both.alignRevisions();
    for (let epoch = 0; this.callCount < calls && this.differences.length < MAX_DIFFERENCES; epoch += 1) {
      await this.#watched(async () => {
        for (let round = 0; round < ROUNDS_PER_EPOCH; round += 1) await this.#round();
      });
      for (const rpc of ONCE_PER_EPOCH) await this.#write(rpc);
      if (epoch % EPOCHS_PER_RARE === 0) for (const rpc of RARE) await this.#write(rpc);
    }
    // This call is the last, because Quorate stores the time of a backup in a key of its own.
    await this.#write(rpcs.SNAPSHOT);
  }

  async #round(): Promise<void> {
    for (let count = 0; count < WRITES_PER_ROUND; count += 1) await this.#write(this.#random.of(WRITES));
    const reads = Array.from({ length: READS_PER_ROUND }, () => this.#random.of(READS));
    await Promise.all(
      reads.map(async (rpc) => await this.#ask(this.#question(rpc, (each) => !writes(each)))),
    );
  }

  #question(rpc: Rpc, isWanted: (request: Fields) => boolean): EtcdCall {
    let request = this.#requests.of(rpc.request);
    const store = { revision: this.#requests.revision, compacted: this.#compacted };
    while (!isWanted(request) || isLeftOut(rpc, request, store)) request = this.#requests.of(rpc.request);
    const via = rpc.gateway === '' || this.#random.below(3) > 0 ? 'gRPC' : 'JSON';
    // A request to cancel a watch may get no response, so another request follows.
    if (rpc === rpcs.WATCH) {
      return { rpc, via, request, following: [{ create_request: { key: bytes('none') } }] };
    }
    const isStream = rpc === rpcs.OBSERVE || rpc === rpcs.SNAPSHOT;
    return isStream ? { rpc, via, request, following: [] } : { rpc, via, request };
  }

  async #write(rpc: Rpc): Promise<void> {
    const question = this.#question(rpc, () => true);
    const name = question.request['name'] instanceof Uint8Array ? question.request['name'] : bytes('');
    const line = { key: Buffer.concat([name, bytes('/')]), range_end: Buffer.concat([name, bytes('0')]) };
    const takesLock = rpc === rpcs.LOCK || rpc === rpcs.CAMPAIGN;
    // These calls would wait: a lock for its holder, and an observer for a leader.
    if (takesLock) await this.#tell(rpcs.DELETE, line);
    if (
      rpc === rpcs.OBSERVE &&
      isRejection(await this.#tell(rpcs.PUT, { key: Buffer.concat([line.key, bytes('1')]) }))
    ) {
      return;
    }
    const response = await this.#ask(question);
    if (takesLock || rpc === rpcs.OBSERVE) await this.#tell(rpcs.DELETE, line);
    if (takesLock || rpc === rpcs.GRANT) await this.#revokeUnequalLeases(question, response);
    // The key of such a lock is named after a lease that the server has chosen, so the histories differ.
    if (takesLock && question.request['lease'] === 0n) {
      await this.#tell(rpcs.COMPACT, { revision: BigInt(this.#requests.revision) });
    }
  }

  /**
   * Revokes the leases whose id the server has chosen, and a new one that would expire or that Quorate has
   * shortened.
   */
  async #revokeUnequalLeases({ rpc, request }: EtcdCall, response: Json): Promise<void> {
    const ttl = Number(Object(response).TTL);
    const isUnequal = rpc === rpcs.GRANT && (ttl < 100_000 || ttl > 1e9);
    const revoke = async ({ grpc }: Server): Promise<void> => {
      for (const { ID } of (await grpc.call(rpcs.LEASES, {})).leases) {
        if (!IDS.includes(ID) || (isUnequal && ID === request['ID'])) await grpc.call(rpcs.REVOKE, { ID });
      }
    };
    await Promise.all([revoke(this.#quorate), revoke(this.#etcd)]);
    // Most generated TTLs are unequal. Grant the lease again, so that puts find it.
    if (isUnequal && request['ID'] !== 0n) {
      await this.#tell(rpcs.GRANT, { ID: request['ID'], TTL: 1_000_000n });
    }
  }

  async #tell(rpc: Rpc, request: Fields): Promise<Json> {
    return await this.#compare({ rpc, via: 'gRPC', request });
  }

  async #ask(question: EtcdCall): Promise<Json> {
    const response = await this.#compare(question);
    countIn(this.calls, question.rpc.path);
    return response;
  }

  /** Returns the response of Quorate. */
  async #compare(question: EtcdCall): Promise<Json> {
    // These methods could turn on logins. auth-responses.test.ts compares them.
    if (USERS_AND_ROLES.includes(question.rpc)) return await responseOf(this.#quorate, question);
    const [response, early] = await Promise.all([
      responseOf(this.#quorate, question),
      mayBeRejected(question) ? null : responseOf(this.#etcd, question),
    ]);
    this.#requests.revision = Math.max(
      this.#requests.revision,
      Number(Object(response).header?.revision ?? 0),
    );
    if (question.rpc === rpcs.COMPACT && !isRejection(response)) {
      this.#compacted = Number(question.request['revision']);
    }
    const row = listedRejection(question, response);
    if (row !== null) {
      countIn(this.listed, row);
    } else {
      const { via, rpc, request } = question;
      this.#expectEqual(
        () => `${via} ${rpc.path} ${readable(shortened(exact(rpc.request).toJson(request)))}`,
        comparable(withoutListed(question, inGatewayForm(early ?? (await responseOf(this.#etcd, question))))),
        comparable(withoutListed(question, response)),
      );
    }
    return response;
  }

  #expectEqual(question: () => string, etcd: Json, quorate: Json): void {
    if (JSON.stringify(etcd) === JSON.stringify(quorate)) return;
    this.differences.push({
      question: question(),
      etcd: readable(shortened(etcd)),
      quorate: readable(shortened(quorate)),
    });
  }

  #watch(freeId: bigint): Fields {
    const watch = this.#requests.of(WatchCreateRequest);
    const start = Number(watch['start_revision']);
    // "the id of a watch that was compacted". The id -1 also stands for all watches of the stream.
    const needsFreeId = (start > 0 && start < this.#compacted) || watch['watch_id'] === -1n;
    return needsFreeId ? { ...watch, watch_id: freeId } : watch;
  }

  /**
   * Keeps generated watches open on the connections of all other gRPC calls, and compares their events
   * afterwards.
   */
  async #watched(work: () => Promise<void>): Promise<void> {
    const watches = Array.from({ length: WATCHES_PER_EPOCH }, (_, at) => this.#watch(BigInt(1_000 + at)));
    // A stream without watches gets no answer to a progress request.
    watches.push({ key: bytes('none'), start_revision: 0n });
    using etcd = await WatchLog.open(this.#etcd.grpc, watches);
    using quorate = await WatchLog.open(this.#quorate.grpc, watches);
    await work();
    await quorate.caughtUp(this.#requests.revision);
    // etcd drops a progress request while a watch is behind. If its events never come, the comparison shows
    // it.
    await waitFor(
      'the events of etcd',
      () => etcd.count >= quorate.count || this.differences.length > 0 || undefined,
    ).catch(() => {});
    for (const [at, watch] of watches.entries()) {
      countIn(this.calls, rpcs.WATCH.path);
      const question = (): string => `watch ${readable(shortened(exact(WatchCreateRequest).toJson(watch)))}`;
      this.#expectEqual(question, etcd.reports[at] ?? null, quorate.reports[at] ?? null);
    }
  }
}

function countIn(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}

/** Replaces long texts by their beginning and the number of their bytes, as base64. */
function shortened(json: Json): Json {
  return JSON.parse(JSON.stringify(json), (_, value: unknown) => {
    if (typeof value !== 'string' || value.length < 200) return value;
    const data = Buffer.from(value, 'base64');
    return bytes(`${data.toString('latin1', 0, 3)}... (${data.length})`).toString('base64');
  });
}
