import { once } from 'node:events';
import { BatchSpanProcessor, ConsoleSpanExporter, NodeTracerProvider } from '@opentelemetry/sdk-trace-node';
import { connect } from 'quorate-kv';

import { createApi } from './http.ts';
import { openOrders } from './orders.ts';
import { traceQuorate } from './tracing.ts';

const DRAIN_TIMEOUT_MS = 6_000;

// In production, use the exporter of your tracing backend.
const tracing = new NodeTracerProvider({
  spanProcessors: [new BatchSpanProcessor(new ConsoleSpanExporter())],
});
tracing.register();
traceQuorate();

const db = await connect(process.argv[2]);
const orders = await openOrders(db);
const server = createApi(db, orders).listen(Number(process.env['PORT'] ?? 8080), '127.0.0.1');
await once(server, 'listening');
const drained = once(server, 'close');

const shutdown = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => shutdown.abort());
shutdown.signal.addEventListener('abort', () => {
  console.log('shutting down');
  server.close();
  setTimeout(() => server.closeAllConnections(), DRAIN_TIMEOUT_MS).unref();
});
console.log(`listening on ${JSON.stringify(server.address())}`);

try {
  // The worker survives outages. It rejects only with a permanent error, such as PERMISSION_DENIED.
  await orders.work(shutdown.signal);
} finally {
  shutdown.abort();
  // Close the client after the jobs and requests that use it, and export the last spans after that.
  await drained;
  await db.close();
  await tracing.shutdown();
}
