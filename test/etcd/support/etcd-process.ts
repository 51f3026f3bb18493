import { freeAddresses } from '../../support/harness/free-ports.ts';
import { ProcessGroup } from '../../support/harness/process-group.ts';
import { SupervisedProcess } from '../../support/harness/supervised-process.ts';

/**
 * One real etcd with an empty directory of its own. Both are removed on disposal, and if the owner crashes.
 */
export class EtcdProcess implements AsyncDisposable {
  /** `host:port` for clients. */
  readonly client: string;
  readonly process: SupervisedProcess;
  readonly #group: ProcessGroup;

  private constructor(client: string, process: SupervisedProcess, group: ProcessGroup) {
    this.client = client;
    this.process = process;
    this.#group = group;
  }

  /** Starts the installed etcd, unless `program` names another one. `urls` are further URLs for clients. */
  static async start(
    program = 'etcd',
    flags: Readonly<Record<string, string>> = {},
    urls: readonly string[] = [],
  ): Promise<EtcdProcess> {
    const group = await ProcessGroup.create();
    const [client = '', peer = ''] = (await freeAddresses(2)).map(String);
    const args = Object.entries({
      name: 'one',
      'data-dir': group.dir,
      'listen-client-urls': [`http://${client}`, ...urls].join(),
      'advertise-client-urls': `http://${client}`,
      'listen-peer-urls': `http://${peer}`,
      'initial-advertise-peer-urls': `http://${peer}`,
      'initial-cluster': `one=http://${peer}`,
      'log-level': 'error',
      ...flags,
    }).flatMap(([name, value]) => [`--${name}`, value]);
    const etcd = new SupervisedProcess('etcd', group);
    etcd.spawn({ program, args });
    await etcd.untilReady(async () => (await fetch(`http://${client}/health`)).ok);
    return new EtcdProcess(client, etcd, group);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group.close();
  }
}
