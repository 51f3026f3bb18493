import { connect, json } from 'quorate';

const db = await connect(process.argv[2] ?? 'quorate://127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420');
const queue = db.withCodec(json()).queue('greetings', { maxAttempts: 3, backoffMs: 100 });

await queue.push({ name: '' });
for (const name of ['Ada', 'Barbara', 'Grace']) await queue.push({ name });
await queue.push({ name: 'Ada' }, { type: 'farewell', delayMs: 1_000 });

const stop = new AbortController();
process.once('SIGINT', () => stop.abort());

await queue.work(
  async (job) => {
    const { name } = job.value;
    if (name === '') throw new Error('the name is empty');
    const text = job.type === 'farewell' ? `Goodbye, ${name}!` : `Hello, ${name}!`;
    const result = { put: `greetings/${job.id}`, value: text, fence: job };
    await db.txn({ do: [result, { delete: job.entry.key, fence: job }] });
    console.log(text);
  },
  { concurrency: 4, signal: stop.signal },
);

for await (const { id, attempts, error } of queue.deadLetters()) {
  console.log(`job ${id} is dead after ${attempts} attempts: ${error}`);
  await queue.remove(id);
}
await db.close();
