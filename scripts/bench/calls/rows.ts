/** The list of all rows: each call of each interface, at each of its sizes. */
import { COMMAND_LINE } from './command-line.ts';
import type { Call } from './contract.ts';
import { GATEWAY, GRPC } from './etcd-api.ts';
import { HTTP } from './http.ts';
import { SDK_COORDINATION } from './sdk-coordination.ts';
import { SDK_KEYS } from './sdk-keys.ts';
import { SDK_QUEUES } from './sdk-queues.ts';
import { STORES } from './stores.ts';

export interface Size {
  readonly itemCount: number;
  readonly itemBytes: number;
}

export interface Row extends Call {
  readonly size: Size;
}

export const SMALL: Size = { itemCount: 1, itemBytes: 100 };
const LARGE: Size = { itemCount: 64, itemBytes: 1_024 };

const INTERFACES = {
  sdk: [...SDK_KEYS, ...SDK_COORDINATION, ...SDK_QUEUES],
  store: STORES,
  http: HTTP,
  grpc: GRPC,
  gateway: GATEWAY,
  cli: COMMAND_LINE,
};

export const ROWS: readonly Row[] = Object.entries(INTERFACES).flatMap(([group, calls]) =>
  calls.flatMap((call) => [
    { ...call, name: `${group} ${call.name}`, size: SMALL },
    ...(call.isSized ? [{ ...call, name: `${group} ${call.name} (large)`, size: LARGE }] : []),
  ]),
);
