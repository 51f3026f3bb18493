/** Sends the same requests to etcd and Quorate, and collects the differences between their responses. */

import type { PartialMessage } from '../../../src/etcd/protobuf/message.ts';
import type { Json } from '../../../src/etcd/protobuf/types.ts';
import { WatchCreateRequest } from '../../../src/etcd/schema/watch.ts';
import { EtcdConnection, Rejection } from '../../support/etcd/connection.ts';
import { DELETE, PUT, type Rpc } from '../../support/etcd/methods.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { EtcdProcess } from './etcd-process.ts';
import { Transcript } from './transcript.ts';

export interface Difference {
  readonly question: string;
  readonly etcd: string;
  readonly quorate: string;
}

const FILLER = Buffer.from('\u007Ffiller');

/** One server, by both transports. */
export interface Server {
  readonly address: string;
  readonly grpc: EtcdConnection;
  /** The headers of each call. */
  readonly metadata?: Readonly<Record<string, string>>;
}

export class Comparison implements AsyncDisposable {
  readonly differences: Difference[] = [];
  /** The number of questions so far. */
  asked = 0;
  readonly #etcd: EtcdProcess;
  readonly #cluster: Cluster;
  readonly #servers: readonly Server[];

  private constructor(etcd: EtcdProcess, cluster: Cluster) {
    this.#etcd = etcd;
    this.#cluster = cluster;
    const addresses = [etcd.client, cluster.nodes[0]?.client ?? ''];
    this.#servers = addresses.map((address) => ({ address, grpc: new EtcdConnection(address) }));
  }

  /**
   * Starts etcd and a single Quorate node. A larger cluster would store records of its failovers among the
   * keys.
   */
  static async start(program?: string): Promise<Comparison> {
    const [etcd, cluster] = await Promise.all([EtcdProcess.start(program), Cluster.start({ nodes: 1 })]);
    return new Comparison(etcd, cluster);
  }

  /** etcd, then Quorate. */
  get servers(): readonly Server[] {
    return this.#servers;
  }

  get quorate(): EtcdConnection {
    const [, server] = this.#servers;
    if (server === undefined) throw new Error('there are two servers');
    return server.grpc;
  }

  /**
   * Sends a request to both servers, and returns the response of etcd. Requests alternate between gRPC and
   * JSON, unless `via` is given. With `anyError`, any two errors count as equal.
   */
  async ask<Request, Response>(
    rpc: Rpc<Request, Response>,
    request: PartialMessage<Request>,
    { anyError = false, via }: { readonly anyError?: boolean; readonly via?: 'gRPC' | 'JSON' } = {},
  ): Promise<Json> {
    this.asked += 1;
    const transport = via ?? (this.asked % 2 === 0 ? 'JSON' : 'gRPC');
    const message = rpc.request.toJson(request);
    const [etcd = null, quorate = null] = await Promise.all(
      this.#servers.map(async ({ address, grpc }) =>
        transport === 'JSON'
          ? await jsonResponse(`http://${address}/v3${rpc.gateway}`, JSON.stringify(message))
          : await grpcResponse(grpc, rpc, request),
      ),
    );
    if (!(anyError && isRejection(etcd) && isRejection(quorate))) {
      this.#compare(`${transport} ${rpc.gateway} ${readable(message)}`, etcd, quorate);
    }
    return etcd;
  }

  /** Sends the text as the body of a JSON request. Errors are compared without their message. */
  async askInText(path: string, body: string): Promise<void> {
    this.asked += 1;
    const [etcd = null, quorate = null] = await Promise.all(
      this.#servers.map(async ({ address }) => {
        const response = await jsonResponse(`http://${address}${path}`, body);
        return isRejection(response) ? { ...response, error: '', message: '' } : response;
      }),
    );
    this.#compare(`${path} ${body}`, etcd, quorate);
  }

  /** Opens the watches in one stream, and compares what they report until `LAST_KEY` is deleted. */
  async watch(
    watches: readonly PartialMessage<WatchCreateRequest>[],
    during: () => Promise<void>,
  ): Promise<void> {
    this.asked += watches.length;
    const transcripts = this.#servers.map(({ grpc }) => new Transcript(grpc, watches));
    await Promise.all(transcripts.map(async ({ opened }) => await opened));
    await during();
    const [etcd = [], quorate = []] = await Promise.all(
      transcripts.map(async ({ complete }) => await complete),
    );
    for (const [at, request] of watches.entries()) {
      this.#compare(
        `watch ${readable(WatchCreateRequest.toJson(request))}`,
        etcd[at] ?? null,
        quorate[at] ?? null,
      );
    }
  }

  #compare(question: string, etcd: Json, quorate: Json): void {
    const one = comparable(inGatewayForm(etcd));
    const other = comparable(quorate);
    if (JSON.stringify(one) !== JSON.stringify(other)) {
      this.differences.push({ question, etcd: readable(one), quorate: readable(other) });
    }
  }

  /** Raises the revision of both servers to the same one, which is returned, and leaves no key behind. */
  async alignRevisions(): Promise<number> {
    const servers = this.#servers.map(({ grpc }) => grpc);
    const revisions = await Promise.all(servers.map(putFiller));
    const highest = Math.max(...revisions);
    for (const [at, server] of servers.entries()) {
      for (let revision = revisions[at] ?? 0; revision < highest;) revision = await putFiller(server);
      await server.call(DELETE, { key: FILLER });
    }
    return highest + 1;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { grpc } of this.#servers) grpc[Symbol.dispose]();
    await Promise.all([this.#etcd[Symbol.asyncDispose](), this.#cluster.dispose()]);
  }
}

async function putFiller(server: EtcdConnection): Promise<number> {
  return (await server.call(PUT, { key: FILLER })).header?.revision ?? 0;
}

export function isRejection(response: Json): response is { readonly code: Json } {
  return typeof response === 'object' && response !== null && 'code' in response;
}

export async function grpcResponse<Request, Response>(
  server: EtcdConnection,
  rpc: Rpc<Request, Response>,
  request: PartialMessage<Request>,
  metadata: Server['metadata'] = {},
): Promise<Json> {
  try {
    const response: unknown = await server.call(rpc, request, metadata);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- what was decoded can be written
    return rpc.response.toJson(response as PartialMessage<Response>);
  } catch (error) {
    if (error instanceof Rejection) return { code: error.code, message: error.message };
    throw error;
  }
}

/** Errors have the status of the response in `http`. */
async function jsonResponse(url: string, body: string): Promise<Json> {
  const response = await fetch(url, { method: 'POST', body });
  const text = await response.text();
  if (!text.startsWith('{')) return { code: response.status, text: text.trim() };
  const json: Json = JSON.parse(text);
  return response.ok ? json : { http: response.status, ...Object(json) };
}

/**
 * Returns an error of the JSON gateway in the form that Quorate uses. Debian builds 3.5 with a newer gateway,
 * which leaves out `error`, or wraps the whole error of a stream in it. etcd 3.4 has the status 412 where 3.5
 * has 400.
 */
export function inGatewayForm(response: Json): Json {
  const { http, error, ...rest } = Object(response);
  const { code, message } = typeof error === 'object' ? error : rest;
  if (http === undefined) return response;
  return { http: http === 412 ? 400 : http, error: message, message, code };
}

/** Fields that differ between any two clusters. Only whether they are there is compared. */
const OWN = new Set(['cluster_id', 'member_id', 'raft_term']);

export function comparable(json: Json): Json {
  if (typeof json !== 'object' || json === null) return json;
  if (isList(json)) return json.map(comparable);
  // The rest of a lease's time depends on when the question arrives.
  const isOwn = (name: string): boolean => OWN.has(name) || (name === 'TTL' && 'grantedTTL' in json);
  // etcd lists the keys of a lease in any order.
  const inOrder = (name: string, value: Json): Json =>
    name === 'keys' && isList(value)
      ? value.map((key) => JSON.stringify(key)).toSorted(byText)
      : comparable(value);
  return Object.fromEntries(
    Object.entries(json).map(([name, value]) => [name, isOwn(name) ? 'own' : inOrder(name, value)]),
  );
}

function byText(one: string, other: string): number {
  return one < other ? -1 : 1;
}

function isList(json: Json): json is readonly Json[] {
  return Array.isArray(json);
}

/** Formats JSON for a report: decodes the base64 fields, and truncates long output. */
export function readable(json: Json): string {
  const text = JSON.stringify(json, (name, value: unknown) =>
    BYTES.has(name) && typeof value === 'string' ? Buffer.from(value, 'base64').toString('latin1') : value,
  );
  return text.length <= MAX_TEXT ? text : `${text.slice(0, MAX_TEXT)}…`;
}

const MAX_TEXT = 1_000;

const BYTES = new Set(['key', 'range_end', 'value']);
