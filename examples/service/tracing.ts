import { tracingChannel } from 'node:diagnostics_channel';
import { inspect } from 'node:util';
import { context, type Span, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { QuorateError, type TracedCall } from 'quorate-kv';

/**
 * Creates an OpenTelemetry span for each Quorate call, until the returned function is called. `includeKeys`
 * also exports keys and error messages, which may contain personal data.
 */
export function traceQuorate({ includeKeys = false } = {}): () => void {
  const tracer = trace.getTracer('quorate');
  const spans = new WeakMap<TracedCall, Span>();
  const subscriber = {
    start(call: TracedCall): void {
      const { operation, name, job } = call;
      const span = tracer.startSpan(`quorate ${operation}`, {
        kind: job === undefined ? SpanKind.CLIENT : SpanKind.CONSUMER,
        // A job does not belong to the trace that started its worker.
        root: job !== undefined,
        attributes: {
          'db.system.name': 'quorate',
          'db.operation.name': operation,
          'quorate.name': name,
          'quorate.keys': includeKeys ? call.keys() : undefined,
          'quorate.job.id': job?.id,
          'quorate.job.type': job?.type,
          'quorate.job.attempt': job?.attempt,
        },
      });
      spans.set(call, span);
      call.runInContext = (run) => context.with(trace.setSpan(context.active(), span), run);
    },
    error(call: TracedCall): void {
      const error = call.error instanceof Error ? call.error : new Error(inspect(call.error));
      const span = spans.get(call);
      span?.setAttribute('error.type', QuorateError.is(error) ? error.code : error.name);
      span?.setStatus({ code: SpanStatusCode.ERROR });
      if (includeKeys) span?.recordException(error);
    },
    asyncEnd(call: TracedCall): void {
      spans.get(call)?.setAttributes({ 'quorate.node': call.node }).end();
    },
  };
  const calls = tracingChannel<TracedCall>('quorate.call');
  calls.subscribe(subscriber);
  return () => calls.unsubscribe(subscriber);
}
