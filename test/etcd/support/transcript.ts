/** What the watches of one stream have reported, in a form that can be compared between servers. */
import type { PartialMessage } from '../../../src/etcd/protobuf/message.ts';
import { Event } from '../../../src/etcd/schema/kv.ts';
import type { WatchCreateRequest, WatchResponse } from '../../../src/etcd/schema/watch.ts';
import type { EtcdConnection, Stream } from '../../support/etcd/connection.ts';
import { WATCH } from '../../support/etcd/methods.ts';

/**
 * Every range that is watched has to contain this key. A watch is complete when it has reported its deletion.
 */
export const LAST_KEY = 'z';

const REJECTED = -1n;

export class Transcript {
  /** Resolves when every watch is created or rejected. */
  readonly opened: Promise<void>;
  /** Resolves with the reports of each watch, in the order of the requests. */
  readonly complete: Promise<readonly (readonly string[])[]>;

  constructor(connection: EtcdConnection, watches: readonly PartialMessage<WatchCreateRequest>[]) {
    const stream = connection.open(WATCH);
    for (const create_request of watches) stream.send({ create_request });
    let isOpened: (() => void) | undefined;
    this.opened = new Promise((resolve) => {
      isOpened = resolve;
    });
    this.complete = read(stream, watches, () => isOpened?.());
  }
}

async function read(
  stream: Stream<unknown, WatchResponse>,
  watches: readonly PartialMessage<WatchCreateRequest>[],
  isOpened: () => void,
): Promise<readonly (readonly string[])[]> {
  const reports: string[][] = [];
  const placeOf = new Map<bigint, string[]>();
  let isIncomplete = watches.length;
  for await (const { header, watch_id: id, events, ...rest } of stream.responses) {
    if (rest.created) {
      const own: string[] = [];
      reports.push(own);
      if (id !== REJECTED) placeOf.set(id, own);
      // Clients continue after this revision. So a watch of the past begins with the one before it, not with
      // the present.
      const revision = watches[reports.length - 1]?.start_revision === undefined ? header?.revision : 'own';
      own.push(JSON.stringify({ ...rest, isRejected: id === REJECTED, revision }));
      if (reports.length === watches.length) isOpened();
    } else if (events.length === 0) {
      // Newer versions of etcd give the reason in this case, too.
      const reason = rest.compact_revision > 0 ? '' : rest.cancel_reason;
      placeOf.get(id)?.push(JSON.stringify({ ...rest, cancel_reason: reason }));
    }
    for (const event of events) placeOf.get(id)?.push(JSON.stringify(Event.toJson(event)));
    const isLast = events.some(
      ({ type, kv }) => type === 'DELETE' && Buffer.from(kv?.key ?? []).toString() === LAST_KEY,
    );
    if (isLast || rest.canceled) isIncomplete -= 1;
    if (isIncomplete === 0) break;
  }
  stream.cancel();
  return reports;
}
