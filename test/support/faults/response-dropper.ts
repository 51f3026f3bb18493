/**
 * A proxy between some clients and a cluster that loses responses. The given percentage of each node's data
 * is lost together with its connection, because TCP loses data only in this way. The node has received the
 * request.
 */

import type { FaultNode } from './faultable-cluster.ts';
import { Lane } from './lane.ts';
import { LinkProxy } from './link-proxy.ts';

export class ResponseDropper implements AsyncDisposable {
  readonly #proxies: readonly LinkProxy[];
  readonly #lanes: readonly Lane[];

  private constructor(proxies: readonly LinkProxy[], lanes: readonly Lane[]) {
    this.#proxies = proxies;
    this.#lanes = lanes;
  }

  static async before(nodes: readonly FaultNode[], percent: number): Promise<ResponseDropper> {
    const lanes: Lane[] = [];
    const proxies: LinkProxy[] = [];
    for (const { id, client } of nodes) {
      const [host = '', port = ''] = client.split(':');
      const back = new Lane(id, 'clients');
      back.setCondition({ kind: 'snap', percent });
      lanes.push(back);
      proxies.push(await LinkProxy.listen({ host, port: Number(port) }, new Lane('clients', id), back));
    }
    return new ResponseDropper(proxies, lanes);
  }

  /** HOST:PORT of each node's proxy. */
  get addresses(): readonly string[] {
    return this.#proxies.map(({ address }) => address);
  }

  /** The number of lost responses. */
  get taken(): number {
    return this.#lanes.reduce((sum, { counters }) => sum + counters.cuts, 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#proxies.map((proxy) => proxy.close()));
  }
}
