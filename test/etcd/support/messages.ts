/** Reads the messages of a streaming call one by one, over gRPC or from the JSON gateway. */
import { expect } from 'vitest';

import type { PartialMessage } from '../../../src/etcd/protobuf/message.ts';
import type { Rpc } from '../../support/etcd/methods.ts';
import type { Server } from './comparison.ts';

interface Messages<Request, Response> extends Disposable {
  /** Sends a further request. Works only over gRPC. */
  send(request: PartialMessage<Request>): void;
  /** Returns the next `count` messages, or fewer if the call ends. */
  take(count: number): Promise<Response[]>;
  /** Returns the remaining messages when the call has ended. */
  rest(): Promise<Response[]>;
}

export function openMessages<Request, Response>(
  { address, grpc }: Server,
  via: 'gRPC' | 'JSON',
  rpc: Rpc<Request, Response>,
  ...requests: readonly PartialMessage<NoInfer<Request>>[]
): Messages<Request, Response> {
  const stop = new AbortController();
  const stream = via === 'gRPC' ? grpc.open(rpc) : null;
  for (const request of requests) stream?.send(request);
  // etcd begins a call with a single request only when the client has closed its side.
  if (!rpc.path.endsWith('Watch/Watch')) stream?.end();

  async function* readLines(): AsyncGenerator<Response> {
    const body = requests.map((request) => JSON.stringify(rpc.request.toJson(request))).join('\n');
    const response = await fetch(`http://${address}/v3${rpc.gateway}`, {
      method: 'POST',
      body,
      signal: stop.signal,
    });
    let partial = '';
    for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      const lines = `${partial}${chunk}`.split('\n');
      partial = lines.pop() ?? '';
      for (const line of lines) {
        yield rpc.response.fromJson(JSON.parse(line).result ?? expect.unreachable(line));
      }
    }
    expect(partial).toBe('');
  }

  const responses = (stream?.responses ?? readLines())[Symbol.asyncIterator]();
  const take = async (count: number): Promise<Response[]> => {
    const taken: Response[] = [];
    while (taken.length < count) {
      const next = await responses.next();
      if (next.done === true) break;
      taken.push(next.value);
    }
    return taken;
  };
  return {
    send: (request) => (stream ?? expect.unreachable('a gRPC call')).send(request),
    take,
    rest: () => take(Infinity),
    [Symbol.dispose]: () => {
      stream?.cancel();
      stop.abort();
    },
  };
}
