/** The public interface of the peer transport. */
export { admit, type Admission, type RememberedPeer } from './admission.ts'
export type {
  CallOptions,
  ConnectionEvent,
  Direction,
  Ending,
  GroupIdentity,
  PeerAddress,
  PeerChannel,
  PeerGreeting,
  PeerHandlers,
  PeerIdentity,
  PeerTransportOptions,
  Verdict,
} from './api.ts'
export type { ClusterChannel, GroupConnection, GroupConnectionEvent } from './cluster-channel.ts'
export {
  type AppendBytes,
  type DecodedRaft,
  decodeRaft,
  encodeAppend,
  encodeMessage,
  type WireMessage,
} from './message-codec.ts'
export type { PeerCredentials, PeerTls } from './peer-tls.ts'
export { PeerTransport } from './transport.ts'
