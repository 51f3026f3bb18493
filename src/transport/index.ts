export { checkListenAddress } from './listener/check-address.ts';
export type { HttpRejection } from './listener/header-checks.ts';
export type { Listener } from './listener/listener.ts';
export { listen } from './listener/listener.ts';
export type { AnyRequest, ListenerOptions } from './listener/listener-options.ts';
export { findBrokenHooks } from './node-internals/check-hooks.ts';
export type { PeerIdentity } from './peers/handshake.ts';
export { CLUSTER_WIDE_SETTINGS } from './peers/handshake.ts';
export type { JoinRequesterHandlers } from './peers/join-requester.ts';
export { JoinRequester } from './peers/join-requester.ts';
export type { ExpectedPeerIds } from './peers/peer-link-deps.ts';
export { PeerLinks } from './peers/peer-links.ts';
export type {
  KnownMembers,
  LinkWarning,
  PeerEndpoint,
  PeerLinksHandlers,
  PeerLinksOptions,
  RejectedPeer,
} from './peers/peer-links-types.ts';
export { exchangePeerStatus, type PeerStatusOutcome } from './peers/peer-status-exchange.ts';
export { dialWebSocket } from './sockets/dial-socket.ts';
export type { DialedSocket, DialPeer, FrameSocket } from './sockets/frame-socket.ts';
export { TlsDialer } from './sockets/tls-dialer.ts';
export type { CertificateCheckResult, TlsKeys } from './sockets/tls-keys.ts';
export {
  allowsClientAuth,
  certificateOf,
  createPeerTlsContext,
  nodeIdFromCertificate,
} from './sockets/tls-keys.ts';
