/**
 * The life of a node as one value: which parts it has, and which work is in progress.
 *
 *   opening ──► joining ──► member ──► stopping          every state ──► closing
 *                ▲   │        │           │
 *                │   ▼        │           │
 *              rejoining ◄────┴───────────┘
 *
 * The phase that operators see is derived from the state and its parts (node-condition.ts).
 */
import type { Peers } from '../cluster/peers.ts';
import type { NodeDirectory } from '../host/node-host.ts';
import type { RuntimeLoader } from './runtime-loader.ts';

export interface MemberParts {
  readonly directory: NodeDirectory;
  readonly peers: Peers;
  readonly loader: RuntimeLoader;
}

type OpenState =
  /** The node opens its ports, waits for disk space, opens its directory, and resumes a recovery. */
  | { readonly type: 'opening'; readonly directory: NodeDirectory | null; readonly done: Promise<void> }
  /** The node talks to its peers, but runs no runtime: it has no cluster yet, or is forked or retired. */
  | { readonly type: 'joining'; readonly directory: NodeDirectory; readonly peers: Peers }
  | ({ readonly type: 'member' } & MemberParts)
  /** The runtime transfers leadership and responds to the open requests. */
  | ({ readonly type: 'stopping' } & MemberParts)
  /** The node closes its former peers and runtime, and then changes its directory. */
  | { readonly type: 'rejoining'; readonly directory: NodeDirectory; readonly done: Promise<void> };

export type NodeState =
  | OpenState
  /** The last state. `from` has the parts that are being closed; the status still describes them. */
  | { readonly type: 'closing'; readonly from: OpenState; readonly done: Promise<void> };

export type NodeTransition =
  | { readonly type: 'open'; readonly done: Promise<void> }
  | { readonly type: 'directoryOpened'; readonly directory: NodeDirectory }
  | { readonly type: 'join'; readonly peers: Peers }
  | { readonly type: 'bootstrapped'; readonly loader: RuntimeLoader }
  | { readonly type: 'stop' }
  | { readonly type: 'rejoin'; readonly done: Promise<void> }
  | { readonly type: 'close'; readonly done: Promise<void> };

export const INITIAL_STATE: NodeState = { type: 'opening', directory: null, done: Promise.resolve() };

/** Returns the state after a transition. Throws if the state does not allow it, which is a bug. */
export function nextState(state: NodeState, transition: NodeTransition): NodeState {
  switch (transition.type) {
    case 'open':
      if (state.type !== 'opening' || state.directory !== null) break;
      return { ...state, done: transition.done };
    case 'directoryOpened': {
      const from = openStateOf(state);
      if (from.type !== 'opening' || from.directory !== null) break;
      const opened = { ...from, directory: transition.directory };
      // A node that has begun to close meanwhile must close this directory too.
      return state.type === 'closing' ? { ...state, from: opened } : opened;
    }
    case 'join':
      if ((state.type !== 'opening' && state.type !== 'rejoining') || state.directory === null) break;
      return { type: 'joining', directory: state.directory, peers: transition.peers };
    case 'bootstrapped':
      if (state.type !== 'joining') break;
      return { ...state, type: 'member', loader: transition.loader };
    case 'stop':
      if (state.type !== 'member') break;
      return { ...state, type: 'stopping' };
    case 'rejoin':
      if (!isConnected(state)) break;
      return { type: 'rejoining', directory: state.directory, done: transition.done };
    case 'close':
      if (state.type === 'closing') break;
      return { type: 'closing', from: state, done: transition.done };
  }
  throw new Error(`invalid node state transition ${transition.type} in state ${state.type}`);
}

/** Whether the node has peers and is not closing them. */
export function isConnected(state: NodeState): state is Extract<NodeState, { peers: Peers }> {
  return state.type === 'joining' || state.type === 'member' || state.type === 'stopping';
}

/** Whether the node stops gracefully, or closes after it has done so. */
export function isStopping(state: NodeState): boolean {
  return openStateOf(state).type === 'stopping';
}

export function directoryOf(state: NodeState): NodeDirectory | null {
  return openStateOf(state).directory;
}

export function peersOf(state: NodeState): Peers | null {
  const open = openStateOf(state);
  return isConnected(open) ? open.peers : null;
}

export function loaderOf(state: NodeState): RuntimeLoader | null {
  const open = openStateOf(state);
  return open.type === 'member' || open.type === 'stopping' ? open.loader : null;
}

/**
 * Returns the promise of the work that opens or changes the directory; a resolved one if there is no such
 * work.
 */
export function pendingDirectoryOperation(state: NodeState): Promise<void> {
  const open = openStateOf(state);
  return isConnected(open) ? Promise.resolve() : open.done;
}

function openStateOf(state: NodeState): OpenState {
  return state.type === 'closing' ? state.from : state;
}
