import type { Db } from 'quorate-kv';

import { sdkOf } from '../checkout.ts';
import type { Figures } from '../figure-names.ts';
import type { Trial } from './contract.ts';

/** Connects clients of the SDK in this process to the leader, and closes them after `use`. */
export async function withClients(
  { contender: { checkout }, instance }: Trial,
  count: number,
  use: (dbs: readonly Db[]) => Promise<Figures>,
): Promise<Figures> {
  if (checkout === undefined) throw new Error('this contender is not Quorate');
  const { connect } = await sdkOf(checkout);
  const url = `quorate://${instance.addressOf(await instance.leader())}`;
  const dbs = await Promise.all(Array.from({ length: count }, () => connect(url)));
  try {
    return await use(dbs);
  } finally {
    await Promise.all(dbs.map((db) => db.close()));
  }
}
