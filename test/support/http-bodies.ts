import { HttpBodies } from '../../src/server/protocols/http/bodies.ts';
import { clientMemory } from './client-memory.ts';
import { newScheduler } from './scheduler.ts';

/**
 * Bodies for HTTP routes without a node. They are sent as by a real node, but only one piece in each turn.
 */
export function httpBodies(maxBytes: number = Number.POSITIVE_INFINITY): HttpBodies {
  return new HttpBodies(clientMemory(maxBytes), newScheduler({ budgets: { io: { maxUs: 1_000 } } }).io);
}
