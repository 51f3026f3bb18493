export type { HttpRejection } from './listener/header-checks.ts';
export { dialWebSocket } from './sockets/dial-socket.ts';
export type { DialedSocket, DialPeer, FrameSocket } from './sockets/frame-socket.ts';
export { shouldDial, checkHello, createHello, CLUSTER_WIDE_SETTINGS } from './peers/handshake.ts';
export type {
  MemberIncarnations,
  HandshakeContext,
  PeerIdentity,
  HandshakeRejected,
  HandshakeResult,
} from './peers/handshake.ts';
export type { ExpectedPeerIds, LinkCounters, LinkCloseReason } from './peers/peer-link-deps.ts';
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
export { LISTENER_LIMITS } from './listener/listener-options.ts';
export type {
  AnyRequest,
  ListenerLimits,
  ListenerOptions,
  ListenerStats,
} from './listener/listener-options.ts';
export { findBrokenHooks } from './node-internals/check-hooks.ts';
export { PeerLinks } from './peers/peer-links.ts';
export type {
  KnownMembers,
  LinkWarning,
  RejectedPeer,
  PeerEndpoint,
  PeerLinksHandlers,
  PeerLinksOptions,
  PeerLinksStats,
  PeerStats,
} from './peers/peer-links-types.ts';
export { JoinRequester } from './peers/join-requester.ts';
export type { JoinRequesterHandlers } from './peers/join-requester.ts';
export { TlsDialer } from './sockets/tls-dialer.ts';
export type { PeerTrust } from './sockets/tls-dialer.ts';
export { CLOSE_GOING_AWAY, CLOSE_POLICY, closeWith } from './sockets/websocket-options.ts';
export { exchangePeerStatus, type PeerStatusOutcome } from './peers/peer-status-exchange.ts';
