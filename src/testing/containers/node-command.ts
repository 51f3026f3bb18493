/** The ports, paths and arguments of a node in its container. */
export const CLIENT_PORT = 7400;
export const PEER_PORT = 7401;
/** Forwards to the client port from inside the host, so it still works when clients are isolated. */
export const CONTROL_PORT = 7402;
/** The user of cluster/Dockerfile. */
export const NODE_UID = 10_001;
/** The mount point of a host's volume. */
export const VOLUME_MOUNT_PATH = '/data';
export const DATA_DIRECTORY = `${VOLUME_MOUNT_PATH}/node`;
export const SETTINGS_FILE = '/settings.json';

export interface NodePlan {
  readonly id: string;
  readonly cluster: string;
  /** The value of `--peers`. */
  readonly peers: string;
  /** HOST:PORT at which clients outside reach the node. */
  readonly advertise: string;
  readonly args: readonly string[];
}

/** The arguments for the image's entry point. */
export function nodeCommand({ id, cluster, peers, advertise, args }: NodePlan): string[] {
  const listening = { client: `0.0.0.0:${CLIENT_PORT}`, peer: `0.0.0.0:${PEER_PORT}` };
  const flags = { id, data: DATA_DIRECTORY, cluster, peers, ...listening, advertise };
  return [
    'start',
    ...Object.entries(flags).flatMap(([flag, value]) => [`--${flag}`, value]),
    '--insecure',
    ...args,
  ];
}
