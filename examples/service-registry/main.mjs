import { connect } from 'quorate';

const [url = 'quorate://127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420', address = '127.0.0.1:80'] =
  process.argv.slice(2);
const db = await connect(url);

const web = db.namespace('services/web/');

// The key is deleted when the lease expires, which happens after this process exits.
const lease = await db.lease({ ttlMs: 2_000 });
await web.put(address, 'up', { lease });

const services = await web.cache({ prefix: '' });
process.once('SIGINT', () => services.close());

print();
for await (const revision of services.changes()) print(revision);
await db.close();

function print(revision = services.revision) {
  console.log(`${revision}: ${[...services].map(({ key }) => key).join(' ')}`);
}
