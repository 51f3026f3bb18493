export type { HttpRefusal } from './listener/admission.ts';
export { systemClock } from './sockets/clock.ts';
export type { Cancel, Clock } from './sockets/clock.ts';
export { dialWebSocket } from './sockets/dial-socket.ts';
export type { DialledSocket, DialPeer, FrameSocket } from './sockets/frame-socket.ts';
export { dials, judgeHello, ownHello, SETTINGS_MUST_BE_EQUAL } from './peers/handshake.ts';
export type { Members, OwnSide, PeerIdentity, Refused, Verdict } from './peers/handshake.ts';
export type { LinkCounters, LinkEnd } from './peers/link-owner.ts';
export { certificateOf, nodeNamed, peerContext } from './sockets/keys.ts';
export type { Keys, Shown } from './sockets/keys.ts';
export { listen } from './listener/listener.ts';
export type { Listener } from './listener/listener.ts';
export { LISTENER_LIMITS } from './listener/listener-options.ts';
export type {
  AnyRequest,
  ListenerLimits,
  ListenerOptions,
  ListenerStats,
} from './listener/listener-options.ts';
export { PeerLinks } from './peers/peer-links.ts';
export type {
  KnownMembers,
  LinkWarning,
  RejectedPeer,
  PeerAddress,
  PeerLinksHandlers,
  PeerLinksOptions,
  PeerLinksStats,
  PeerStats,
} from './peers/peer-links-io.ts';
export { PlaceSeeker } from './peers/place-seeker.ts';
export type { PlaceSeekerHandlers } from './peers/place-seeker.ts';
export { SecureDials } from './sockets/secure-dials.ts';
export type { PeerTrust } from './sockets/secure-dials.ts';
export { CLOSE_GOING_AWAY, CLOSE_POLICY, closeWith } from './sockets/socket-options.ts';
