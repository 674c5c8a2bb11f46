/** The credentials of SASL PLAIN (RFC 4616): `[identity] NUL user NUL password`. */
import { type Credentials, sameBytesAs } from './credentials.ts'
import { AccessRefusal } from './refusal.ts'

const IN_PLAINTEXT = new AccessRefusal(
  'unauthenticated',
  'SASL PLAIN is accepted only over TLS; use SCRAM-SHA-256, TLS or amqp.plaintextListen',
)
const MALFORMED = new AccessRefusal(
  'unauthenticated',
  'SASL PLAIN needs a user name and a password, and no other authorization identity',
)

/** Never throws. */
export function plainCredentials(response: Uint8Array, acceptsSecret: boolean): Credentials | AccessRefusal {
  if (!acceptsSecret) return IN_PLAINTEXT
  const parts = Buffer.from(response).toString('latin1').split('\0')
  const [identity, user = '', password = ''] = parts
  if (parts.length !== 3 || user === '' || (identity !== '' && identity !== user)) return MALFORMED
  return {
    accessKey: Buffer.from(user, 'latin1').toString(),
    proves: sameBytesAs(Buffer.from(password, 'latin1')),
    firstMs: Number.NEGATIVE_INFINITY,
    lastMs: Number.POSITIVE_INFINITY,
  }
}
