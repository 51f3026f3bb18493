import { createServer, type IncomingMessage, type Server } from 'node:http';
import { json } from 'node:stream/consumers';
import { SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { type Db, QuorateError } from 'quorate-kv';
import * as v from 'valibot';

import { Order, type Orders } from './orders.ts';

const MAX_BODY_BYTES = 1_024;

type Reply = readonly [status: number, body: object];

export function createApi(db: Db, orders: Orders): Server {
  const tracer = trace.getTracer('shop');
  const server = createServer((request, response) => {
    void tracer.startActiveSpan(request.method ?? 'HTTP', { kind: SpanKind.SERVER }, async (span) => {
      const [status, body] = await route(db, orders, request).catch(toErrorReply);
      // A keep-alive connection would delay the shutdown.
      if (!server.listening) response.setHeader('connection', 'close');
      response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
      if (status >= 500) span.setStatus({ code: SpanStatusCode.ERROR });
      span.setAttribute('http.response.status_code', status).end();
    });
  });
  return server;
}

async function route(db: Db, orders: Orders, request: IncomingMessage): Promise<Reply> {
  const { method, url = '', headers } = request;
  if (method === 'GET' && url === '/health') {
    const { available } = db.status();
    const config = orders.config() ?? null;
    return [available && config !== null ? 200 : 503, { available, config }];
  }
  const [, collection, id = ''] = /^\/(\w+)\/([\w-]{1,64})$/u.exec(url) ?? [];
  if (method === 'PUT' && collection === 'orders') {
    if (Number(headers['content-length'] ?? Infinity) > MAX_BODY_BYTES) {
      return [413, { error: `send a Content-Length of at most ${MAX_BODY_BYTES}` }];
    }
    const isNew = await orders.place(id, v.parse(Order, await json(request)));
    return isNew ? [201, { id }] : [409, { error: `order ${id} already exists` }];
  }
  const invoice = method === 'GET' && collection === 'invoices' ? await orders.invoice(id) : undefined;
  return invoice === undefined ? [404, { error: 'not found' }] : [200, invoice];
}

function toErrorReply(error: unknown): Reply {
  if (error instanceof SyntaxError || v.isValiError(error)) return [400, { error: error.message }];
  console.error(error);
  // Every route is safe to retry, even if the outcome of its write is unknown.
  return QuorateError.is(error) ? [503, { error: error.code }] : [500, { error: 'internal error' }];
}
