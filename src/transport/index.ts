export type { HttpRejection } from './listener/header-checks.ts';
export { dialWebSocket } from './sockets/dial-socket.ts';
export type { DialedSocket, DialPeer, FrameSocket } from './sockets/frame-socket.ts';
export { CLUSTER_WIDE_SETTINGS } from './peers/handshake.ts';
export type { PeerIdentity } from './peers/handshake.ts';
export type { ExpectedPeerIds } from './peers/peer-link-deps.ts';
export {
  allowsClientAuth,
  certificateOf,
  nodeIdFromCertificate,
  createPeerTlsContext,
} from './sockets/tls-keys.ts';
export type { TlsKeys, CertificateCheckResult } from './sockets/tls-keys.ts';
export { checkListenAddress } from './listener/check-address.ts';
export { listen } from './listener/listener.ts';
export type { Listener } from './listener/listener.ts';
export type { AnyRequest, ListenerOptions } from './listener/listener-options.ts';
export { findBrokenHooks } from './node-internals/check-hooks.ts';
export { PeerLinks } from './peers/peer-links.ts';
export type {
  KnownMembers,
  LinkWarning,
  RejectedPeer,
  PeerEndpoint,
  PeerLinksOptions,
} from './peers/peer-links-types.ts';
export { JoinRequester } from './peers/join-requester.ts';
export type { JoinRequesterHandlers } from './peers/join-requester.ts';
export { TlsDialer } from './sockets/tls-dialer.ts';
export { exchangePeerStatus, type PeerStatusOutcome } from './peers/peer-status-exchange.ts';
