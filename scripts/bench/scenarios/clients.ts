import { sdkOf } from '../checkout.mjs';

/**
 * Connects clients of the SDK in this process to the leader, and closes them after `use`.
 * @param {import('../workloads.mjs').Trial} trial @param {number} count
 * @param {(dbs: readonly import('quorate-kv').Db[]) => Promise<import('../workloads.mjs').Figures>} use
 */
export async function withClients({ contender: { checkout }, instance }, count, use) {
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
