import { connect } from 'quorate-kv';

const url = 'quorate://127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420';
const db = await connect(url);

await db.put('config/color', 'red');
console.log((await db.get('config/color'))?.text()); // red

const lock = await db.lock('nightly');
await db.put('report', 'by the holder', { fence: lock });
await lock.release();
const lateWrite = db.put('report', 'too late', { fence: lock });
await lateWrite.catch((error) => console.log(error.code)); // FENCED

await db.close();
