/** Sends one request over gRPC or to the JSON gateway, and returns the response or the error as JSON. */
import { Agent, request as post } from 'node:http';

import type { Json } from '../../../src/etcd/protobuf/types.ts';
import type { Rpc } from '../../support/etcd/methods.ts';
import { grpcResponse, type Server } from '../support/comparison.ts';
import { exact, type Fields } from './requests.ts';

export interface EtcdCall {
  readonly rpc: Rpc<unknown, unknown>;
  readonly via: 'gRPC' | 'JSON';
  readonly request: Fields;
  /**
   * Set for a stream that stays open. These requests follow, and the call is cancelled after the first
   * response.
   */
  readonly following?: readonly Fields[];
}

const agent = new Agent({ keepAlive: true, maxSockets: 8, timeout: 4_000 });

/** A broken connection is returned as an error with the code -1, so that the report names the request. */
export async function responseOf(server: Server, question: EtcdCall): Promise<Json> {
  try {
    return await send(server, question);
  } catch (error) {
    return { code: -1, message: `${server.address} has not answered: ${String(error)}` };
  }
}

async function send(server: Server, question: EtcdCall): Promise<Json> {
  const { rpc, via, request, following: more } = question;
  if (via === 'JSON') return await overJson(server, question);
  const exactRpc = { ...rpc, request: exact(rpc.request) };
  if (more === undefined) return await grpcResponse(server.grpc, exactRpc, request, server.metadata);
  const stream = server.grpc.open(exactRpc, server.metadata);
  for (const each of [request, ...more]) stream.send(each);
  stream.end();
  for await (const response of stream.responses) {
    stream.cancel();
    return { result: rpc.response.toJson(Object(response)) };
  }
  return { ...(await stream.status) };
}

async function overJson(
  { address, metadata: headers = {} }: Server,
  { rpc, request, following: more }: EtcdCall,
): Promise<Json> {
  const body = [request, ...(more ?? [])].map((each) => JSON.stringify(exact(rpc.request).toJson(each)));
  const { status, text } = await new Promise<{ status: number; text: string }>((resolve, reject) => {
    const call = post(
      `http://${address}/v3${rpc.gateway}`,
      { method: 'POST', agent, headers },
      (response) => {
        let received = '';
        const done = (): void => resolve({ status: response.statusCode ?? 0, text: received });
        response.setEncoding('utf8').on('end', done).on('error', reject);
        response.on('data', (chunk) => {
          received += String(chunk);
          if (more === undefined || !received.includes('\n')) return;
          received = received.slice(0, received.indexOf('\n'));
          done();
          call.destroy();
        });
      },
    );
    call.on('error', reject).end(body.join('\n'));
  });
  if (!text.startsWith('{')) return { code: status, message: text.trim() };
  const json: Json = JSON.parse(text);
  return status === 200 ? json : { http: status, ...Object(json) };
}
