import { connect } from 'quorate-kv';

const [url = 'quorate://127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420', address = '127.0.0.1:80'] =
  process.argv.slice(2);
const db = await connect(url);

const web = db.namespace('services/web/');

const services = await web.cache({ prefix: '' });

// Closing the client deletes the key, and ends both calls below.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void db.close());

await Promise.all([
  printChanges(),
  // The key expires if this process crashes or is disconnected, and is written again when it reconnects.
  web.keepRegistered(address, 'up', { ttlMs: 2_000, onError: (error) => console.error(error.message) }),
]);

async function printChanges() {
  for await (const revision of services.changes()) {
    console.log(`${revision}: ${[...services].map(({ key }) => key).join(' ')}`);
  }
}
