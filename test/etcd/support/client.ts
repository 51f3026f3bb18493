import { Etcd3, type IOptions } from 'etcd3';

import type { LocalNode } from '../../support/cluster.ts';

/** The npm package `etcd3` as a client of these nodes. */
export class EtcdClient extends Etcd3 implements Disposable {
  constructor(nodes: readonly Pick<LocalNode, 'client'>[], options: Omit<IOptions, 'hosts'> = {}) {
    super({ ...options, hosts: nodes.map(({ client }) => client) });
  }

  /** The current revision. */
  async revision(): Promise<number> {
    const { header } = await this.kv.range({ key: Buffer.from('any') });
    return Number(header.revision);
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
