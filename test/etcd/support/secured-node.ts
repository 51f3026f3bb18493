import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, type Settings } from 'node:http2';
import { Agent, type RequestOptions, request } from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';

import type { AccessChange } from '../../../src/kv/access/changes.ts';
import { tokenIdOf } from '../../../src/kv/access/credentials.ts';
import { diffRules } from '../../../src/kv/access/difference.ts';
import { type AccessRules, NO_RULES } from '../../../src/kv/access/rules.ts';
import { hashToken } from '../../../src/server/access/authentication/tokens.ts';
import { parseRulesFile, rulesFromFile } from '../../../src/server/access/authorization/rules-parser.ts';
import { ADMIN_REQUEST_HEADER } from '../../../src/wire/http/headers.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { waitFor } from '../../support/harness/wait-for.ts';

/** The fields of a message by their numbers. Numbers and lengths are below 128, so each takes one byte. */
export interface Fields {
  readonly [number: number]: string | number | Fields;
}

function encoded(fields: Fields): Buffer {
  const parts = Object.entries<Fields[number]>({ ...fields }).map(([number, value]) => {
    if (typeof value === 'number') return Buffer.of(8 * Number(number), value);
    const bytes = typeof value === 'string' ? Buffer.from(value) : encoded(value);
    return Buffer.concat([Buffer.of(8 * Number(number) + 2, bytes.length), bytes]);
  });
  return Buffer.concat(parts);
}

/** A gRPC call whose requests the test sends one by one. */
export class OpenCall {
  readonly stream: ClientHttp2Stream;
  /** The message of the status, or `OK`. */
  readonly status: Promise<string>;
  readonly closed: Promise<void>;
  #received = '';

  constructor(stream: ClientHttp2Stream) {
    this.stream = stream;
    // The node may reset the stream.
    stream.on('error', () => {});
    stream.on('data', (chunk: Buffer) => {
      this.#received += chunk.toString('latin1');
    });
    this.closed = new Promise((resolve) => {
      stream.once('close', resolve);
    });
    this.status = new Promise((resolve) => {
      const look = (headers: OutgoingHttpHeaders): void => {
        if ('grpc-status' in headers) resolve(String(headers['grpc-message'] ?? 'OK'));
      };
      stream.on('response', look).on('trailers', look);
    });
  }

  send(fields: Fields): this {
    const message = encoded(fields);
    this.stream.write(Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]));
    return this;
  }

  /** Sends the last request, and returns the status. */
  async end(fields: Fields): Promise<string> {
    this.send(fields).stream.end();
    return await this.status;
  }

  /** Resolves when the responses contain the text. */
  async receives(wanted: string): Promise<void> {
    while (!this.#received.includes(wanted)) await once(this.stream, 'data');
  }
}

interface HttpAnswer {
  readonly status: number | undefined;
  readonly text: string;
}

const TOKENS = ['ops', 'app', 'reader', 'watcher', 'writer', 'former', 'stranger'] as const;
export type Holder = (typeof TOKENS)[number];

export function tokenOf(holder: Holder): string {
  return `secret-of-${holder}`;
}

/**
 * A node with TLS, a token for each `Holder`, access rules, and an audit trail that includes all writes. It
 * trusts this machine as a proxy.
 */
export class SecuredNode implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #ca: Buffer;
  readonly #sessions: ClientHttp2Session[] = [];
  /** The requests of the proxy share one connection. */
  readonly #proxy = new Agent({ keepAlive: true, maxSockets: 1 });
  /** The number of records that `trailUntil` has returned. */
  #seen = 0;
  #rules: AccessRules = NO_RULES;

  private constructor(cluster: Cluster, ca: Buffer) {
    this.#cluster = cluster;
    this.#ca = ca;
  }

  static async start(rules: string): Promise<SecuredNode> {
    const cluster = await Cluster.plan({ nodes: 1, tls: true });
    const ca = await readFile(path.join(cluster.backend.clientKeys ?? '', 'ca.crt'));
    const secured = new SecuredNode(cluster, ca);
    try {
      await secured.#start(rules);
      secured.connect();
      return secured;
    } catch (error) {
      await secured[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #start(rules: string): Promise<void> {
    const [node = expect.unreachable('one node')] = this.#cluster.nodes;
    const audit = ['--audit-file', this.#auditFile, '--audit-writes', '*'];
    await node.start([...node.args, ...audit, '--trusted-proxies', '127.0.0.1']);
    await this.trailUntil('"operation":"init"');
    await this.setRules(rules);
    await this.trailUntil('"operation":"access');
  }

  get #auditFile(): string {
    return path.join(this.#cluster.backend.dir, 'audit-file');
  }

  /** Each `Holder` is a user, also if the rules do not mention it. */
  async setRules(file: string): Promise<void> {
    const holders = TOKENS.map((each) => `user ${each}\ntoken ${each} ${hashToken(tokenOf(each))}\n`);
    const rules = rulesFromFile(parseRulesFile(`${holders.join('')}${file}`, 'rules'), this.#rules);
    await this.#change(diffRules(this.#rules, rules));
    this.#rules = rules;
  }

  async revokeToken(holder: Holder): Promise<void> {
    await this.#change([{ type: 'revokeToken', id: tokenIdOf(hashToken(tokenOf(holder))) }]);
  }

  async #change(changes: readonly AccessChange[]): Promise<void> {
    const keyOf = async (name: string): Promise<Buffer> =>
      await readFile(path.join(this.#cluster.backend.clientKeys ?? '', name));
    const options = {
      method: 'POST',
      ca: this.#ca,
      cert: await keyOf('tls.crt'),
      key: await keyOf('tls.key'),
      agent: false,
      headers: { [ADMIN_REQUEST_HEADER]: '1' },
    };
    const { status, text: answer } = await this.#send('/v1/access', options, changes);
    expect(status, answer).toBe(200);
  }

  async #send(where: string, options: RequestOptions, body?: object): Promise<HttpAnswer> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(`${this.#url}${where}`, options, resolve).on('error', reject).end(JSON.stringify(body));
    });
    return { status: response.statusCode, text: await text(response) };
  }

  get #url(): string {
    return `https://${this.#cluster.nodes[0]?.client}`;
  }

  /** Connects without a client certificate. */
  get etcdctlFlags(): readonly string[] {
    return [
      `--endpoints=${this.#url}`,
      `--cacert=${path.join(this.#cluster.backend.clientKeys ?? '', 'ca.crt')}`,
    ];
  }

  /** The certificate of the user `client`, for `etcdctl`. */
  get certificateFlags(): readonly string[] {
    const dir = this.#cluster.backend.clientKeys ?? '';
    return [`--cert=${path.join(dir, 'tls.crt')}`, `--key=${path.join(dir, 'tls.key')}`];
  }

  /** Makes a connection for gRPC calls. */
  connect(settings: Settings = {}): ClientHttp2Session {
    const session = connect(this.#url, { ca: this.#ca, settings });
    session.on('error', () => {});
    this.#sessions.push(session);
    return session;
  }

  /** Begins a call. `method` is `KV/Put`, or has a package if that is not `etcdserverpb`. */
  open(holder: Holder | null, method: string, session = this.#sessions[0] ?? this.connect()): OpenCall {
    return new OpenCall(
      session.request({
        ':method': 'POST',
        ':path': method.includes('.') ? `/${method}` : `/etcdserverpb.${method}`,
        'content-type': 'application/grpc',
        ...(holder === null ? {} : { token: tokenOf(holder) }),
      }),
    );
  }

  /** Returns the status of a call with one request. */
  async call(holder: Holder | null, method: string, fields: Fields = {}): Promise<string> {
    return await this.open(holder, method).end(fields);
  }

  /**
   * Sends a request over HTTP/1.1: a POST to the JSON gateway, or a GET if there is no body. With `client`,
   * it is sent as by a proxy for that address.
   */
  async http(holder: Holder | null, where: string, body?: object, client?: string): Promise<HttpAnswer> {
    const headers = {
      ...(holder === null ? {} : { authorization: tokenOf(holder) }),
      ...(client === undefined ? {} : { 'x-forwarded-for': client }),
    };
    const agent = client === undefined ? false : this.#proxy;
    const options = { method: body === undefined ? 'GET' : 'POST', ca: this.#ca, agent, headers };
    return await this.#send(where, options, body);
  }

  /**
   * Returns the records of clients that were added to the audit trail, once one of them contains the text.
   */
  async trailUntil(last: string): Promise<readonly unknown[]> {
    const lines = await waitFor(`a record with ${last}`, async () => {
      const complete = (await readFile(this.#auditFile, 'utf8')).split('\n').slice(0, -1);
      const found = complete.filter((line) => !line.includes('"principal":"node"')).slice(this.#seen);
      return found.some((line) => line.includes(last)) ? found : undefined;
    });
    this.#seen += lines.length;
    return lines.map((line): unknown => JSON.parse(line));
  }

  /** The end of the node's log. */
  tail(): string {
    return this.#cluster.nodes.map((node) => node.tail()).join('');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const session of this.#sessions) session.destroy();
    this.#proxy.destroy();
    await this.#cluster.dispose();
  }
}
