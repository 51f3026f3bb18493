/** Publishes SDK calls on the tracing channel `quorate.call`. For Node.js only. */
import { tracingChannel } from 'node:diagnostics_channel';

import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { parseWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import type { AnyQuery, Compare, Operation, TxnStep } from '../../wire/messages/client-protocol.ts';
import { decodeOperation } from '../../wire/operations/operation-codec.ts';
import { keyText } from '../arguments/keys.ts';
import { operationNameOf, type RequestPayload } from '../engine/rules/request-payload.ts';
import type { ResponseMessage } from '../engine/state/request.ts';
import type { CallDescription, CallTrace, TracedCall } from '../requests/platform.ts';
import { throwIfRejected } from '../requests/responses.ts';

const calls = tracingChannel<TracedCall>('quorate.call');

export const trace: CallTrace = {
  isOn: () => calls.hasSubscribers,
  call: (operation, waitQueue, work, job) =>
    publish({ operation, name: parseWaitQueue(waitQueue ?? '')?.name, job }, work),
  request(request, begin) {
    const traced: CallDescription = { operation: operationNameOf(request), node: undefined };
    const call = begin(traced);
    // A rejection by the state machine, such as CONFLICT, arrives as a response. The trace must show it as an
    // error.
    const reported = publish(traced, () => call.response.then(throwIfRejected), request);
    const response = (): Promise<ResponseMessage> => call.response;
    return { ...call, response: reported.then(response, response) };
  },
};

async function publish<T>(
  description: CallDescription,
  begin: () => Promise<T>,
  request?: RequestPayload,
): Promise<T> {
  const keys = (): string[] => [...new Set(keysOfRequest(request).map(keyText))];
  const call: TracedCall = Object.assign(description, { keys });
  // The result bypasses the channel, which would publish the application's data.
  let result!: T;
  const run = async (): Promise<void> => void (result = await begin());
  await calls.tracePromise(() => call.runInContext?.(run) ?? run(), call);
  return result;
}

function keysOfRequest(request: RequestPayload | undefined): readonly Uint8Array[] {
  if (request?.kind === 'read') return keysOf(request.query);
  if (request?.kind !== 'write') return [];
  const decoded = decodeOperation(request.operation, { maxKeyBytes: Infinity, maxValueBytes: Infinity });
  return decoded.ok ? keysOf(decoded.value) : [];
}

function keysOf(part: Operation | AnyQuery | TxnStep | Compare): readonly Uint8Array[] {
  if ('when' in part) return [...part.when, ...part.do, ...part.otherwise].flatMap(keysOf);
  if ('read' in part) return keysOf(part.read);
  if ('target' in part) return [isBytes(part.target) ? part.target : part.target.start];
  if ('range' in part) return [part.range.start];
  if ('keys' in part) return part.keys;
  return 'key' in part ? [part.key] : [];
}
