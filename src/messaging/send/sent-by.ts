/** Recognizes the sender of a stored gRPC message by the identity in its header, which covers the client id. Pure. */
import { MessageIdentity, readStoredHeader } from '../../broker/api/messages.ts'
import { MessageScan } from './scan-message.ts'

/** Returns a test of owned client ids. It needs no memory of the send, which another member may have served. */
export function sentBy(topic: string, stored: Uint8Array): (clientId: string) => boolean {
  const header = readStoredHeader(stored)
  if (header === undefined) return () => false
  const scan = new MessageScan(stored)
  scan.scan(header.headerBytes, header.headerBytes + header.rawLength)
  const messageId = stored.subarray(scan.messageId.start, scan.messageId.end)
  return (clientId) => {
    const identity = new MessageIdentity(clientId, topic)
    if (identity.first(messageId) !== header.identityA) return false
    // Below `MESSAGE_IDENTITY_LEVEL`, identity B does not cover the attributes.
    const attributes = identity.second(messageId) ^ header.identityB
    return attributes === 0 || attributes === scan.attributesHash
  }
}
