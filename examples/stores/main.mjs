import { connect } from 'quorate-kv';

import { createApp } from './app.mjs';

const db = await connect(process.argv[2] ?? 'quorate://127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420');
const port = Number(process.env['PORT'] ?? 3_000);
createApp(db, { secret: 'only for this example' }).listen(port, '127.0.0.1', (error) => {
  if (error) throw error;
  console.log(`listening on http://127.0.0.1:${port}`);
});
