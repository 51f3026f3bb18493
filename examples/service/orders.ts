import { context, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { type Db, type Job, json } from 'quorate-kv';
import * as v from 'valibot';

export const Order = v.object({ cents: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(1e9)) });
const Config = v.object({ taxPercent: v.pipe(v.number(), v.minValue(0), v.maxValue(100)) });
const Invoice = v.object({ totalCents: v.number() });
const InvoiceJob = v.object({ orderId: v.string(), traceContext: v.record(v.string(), v.string()) });

export interface Orders {
  /**
   * Stores an order and its invoice job atomically. Returns false if the ID exists, so it is safe to retry.
   */
  place(id: string, order: v.InferOutput<typeof Order>): Promise<boolean>;
  invoice(id: string): Promise<v.InferOutput<typeof Invoice> | undefined>;
  config(): v.InferOutput<typeof Config> | undefined;
  /** Writes invoices until `signal` aborts and the running jobs have finished. */
  work(signal: AbortSignal): Promise<void>;
}

export async function openOrders(db: Db): Promise<Orders> {
  // Without a deadline, HTTP requests would pile up while the cluster is slow.
  const shop = db.namespace('shop/').withTimeout(5_000);
  const orders = shop.namespace('orders/').withCodec(json(Order));
  const invoices = shop.namespace('invoices/').withCodec(json(Invoice));
  const jobs = shop.withCodec(json(InvoiceJob)).queue('invoices', { maxAttempts: 3 });
  // If somebody stores an invalid configuration, the cache warns and keeps the last valid one.
  const cache = await shop.withCodec(json(Config)).cache({ prefix: 'config' });
  const config: Orders['config'] = () => cache.get('config')?.value;

  async function writeInvoice(job: Job<v.InferOutput<typeof InvoiceJob>>): Promise<void> {
    const { orderId, traceContext } = job.value;
    const producer = trace.getSpanContext(propagation.extract(ROOT_CONTEXT, traceContext));
    if (producer !== undefined) trace.getActiveSpan()?.addLink({ context: producer });

    const order = await orders.get(orderId, { signal: job.lost });
    if (order === undefined) throw new Error(`order ${orderId} does not exist`);
    const taxPercent = config()?.taxPercent;
    // Wait for a configuration without using up attempts.
    if (taxPercent === undefined) return await job.giveBack({ delayMs: 1_000 });
    const totalCents = Math.round((order.value.cents * (100 + taxPercent)) / 100);
    // A job may run twice. Completing it in the same transaction counts its revenue exactly once.
    await shop.transact((tx) => {
      tx.in(invoices).put(orderId, { totalCents });
      tx.increment('revenue', totalCents);
      tx.complete(job);
    });
  }

  return {
    config,
    place: (orderId, order) =>
      orders.transact(async (tx) => {
        if ((await tx.get(orderId)) !== undefined) return false;
        const traceContext = {};
        propagation.inject(context.active(), traceContext);
        tx.put(orderId, order);
        tx.push(jobs, { orderId, traceContext });
        return true;
      }),
    invoice: async (id) => (await invoices.get(id))?.value,
    work: (signal) => jobs.work(writeInvoice, { concurrency: 8, ttlMs: 3_000, signal }),
  };
}
