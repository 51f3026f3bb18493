/**
 * Handles a stream of watches that has no valid login. As in etcd, each watch is created and canceled in one
 * response: after an error of the stream alone, the npm package `etcd3` would reconnect for ever and report
 * nothing. Python's `etcd3` ignores that response, so the stream then fails too. No request reaches the node.
 */
import type { ServerHttp2Stream } from 'node:http2';

import { watchRejection } from './calls/active-watch.ts';
import type { CallMeter } from './contract/call-meter.ts';
import { ETCD_ERRORS, type EtcdError } from './contract/etcd-errors.ts';
import { readMessages } from './grpc/framing.ts';
import { type GrpcConnectionServices, MAX_ANONYMOUS_REQUEST_BYTES } from './grpc/grpc-connection-limits.ts';
import { abortCall, PROTOBUF_FORMAT, sendHeaders } from './grpc/server.ts';
import { WatchRequest, WatchResponse } from './schema/watch.ts';

const STREAM_MS = 2_000;
const MAX_REQUESTS = 16;

/** The names that Go gives to the codes of these errors. Clients compare the whole reason. */
const CODE_NAMES: ReadonlyMap<string, string> = new Map([
  [ETCD_ERRORS.invalidToken[1], 'Unauthenticated'],
  [ETCD_ERRORS.userEmpty[1], 'InvalidArgument'],
]);

export function isUnauthenticatedWatch(path: string, { message }: EtcdError): boolean {
  return path === '/etcdserverpb.Watch/Watch' && CODE_NAMES.has(message);
}

/** Never rejects. */
export async function rejectWatches(
  stream: ServerHttp2Stream,
  error: EtcdError,
  meter: CallMeter,
  { schedule, turn }: GrpcConnectionServices,
): Promise<void> {
  const reason = `rpc error: code = ${CODE_NAMES.get(error.message)} desc = ${error.message}`;
  const response = PROTOBUF_FORMAT.write(WatchResponse, { header: {}, ...watchRejection(reason) });
  const cancel = schedule(STREAM_MS, () => void turn().then(() => abortCall(stream, error)));
  let count = 0;
  try {
    for await (const body of readMessages(stream, MAX_ANONYMOUS_REQUEST_BYTES, meter)) {
      await turn();
      count += 1;
      if (count > MAX_REQUESTS || stream.destroyed || stream.writableEnded) break;
      if (WatchRequest.decode(body).create_request === undefined) continue;
      sendHeaders(stream);
      stream.write(response);
    }
  } catch {
    // A request that is malformed or too large gets the error of the login too.
  }
  cancel();
  abortCall(stream, error);
}
