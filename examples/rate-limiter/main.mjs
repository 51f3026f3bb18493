import { setTimeout } from 'node:timers/promises';
import { connect, QuorateError } from 'quorate-kv';

const db = await connect(process.argv[2] ?? 'quorate://127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420');
const limits = db.namespace('limits/').withTimeout(5_000);

for (;;) {
  try {
    // The first request of a window creates the counter, which expires a second later.
    const { value } = await limits.increment('api', 1, { ttlMs: 1_000 });
    console.log(value <= 5n ? 'passed' : 'rejected');
  } catch (error) {
    if (!QuorateError.is(error) || !(error.retryable || error.code === 'SESSION_EXPIRED')) throw error;
    // This limiter fails closed. Let the request pass instead if availability matters more than the limit.
    console.log(`rejected: ${error.code}`);
  }
  await setTimeout(20);
}
