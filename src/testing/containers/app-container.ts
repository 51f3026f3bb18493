/** A container of the application in the cluster's network. The nodes' packet filters isolate it. */
import { messageOf } from '../../base/thrown.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import type { Host } from '../cluster/backend.ts';
import type { StartedContainer } from '../cluster/contract.ts';
import type { Engine } from './engine.ts';

export class AppContainer implements Host {
  /** Cannot be the ID of a node, whatever the container's name is. */
  readonly id: string;
  readonly address: string;
  readonly mac: string;

  private constructor(id: string, address: string, mac: string) {
    this.id = id;
    this.address = address;
    this.mac = mac;
  }

  /** Returns null if `given` is no container. Rejects with INVALID_ARGUMENT unless it runs in the network. */
  static async find({ docker, scope }: Engine, given: unknown): Promise<AppContainer | null> {
    if (!isContainer(given)) return null;
    const { Name, NetworkSettings } = await docker
      .getContainer(given.getId())
      .inspect()
      .catch((error: unknown) => {
        throw invalidArgumentError(`cannot inspect the container ${given.getId()}: ${messageOf(error)}`);
      });
    const id = `container ${Name.slice(1)}`;
    const { IPAddress = '', MacAddress = '' } = NetworkSettings.Networks[scope] ?? {};
    if (IPAddress !== '') return new AppContainer(id, IPAddress, MacAddress);
    const hint = 'start it with withNetworkMode(cluster.network.name)';
    throw invalidArgumentError(`${id} is not running in the network of this test cluster`, hint);
  }
}

function isContainer(value: unknown): value is StartedContainer {
  return typeof Object(value).getId === 'function';
}
