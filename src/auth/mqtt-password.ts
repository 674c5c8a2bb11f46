/**
 * The credentials of an MQTT CONNECT. The password is the secret key, or as in rocketmq-mqtt the HMAC-SHA1 of the client
 * id in base64. The latter is valid for one client id, but at any time, so only TLS prevents replay.
 */
import { createHmac } from 'node:crypto'
import { type Credentials, sameBytesAs } from './credentials.ts'
import { AccessRefusal } from './refusal.ts'
import { validityOf } from './signed-time.ts'

const SIGNATURE = /^[A-Za-z0-9+/]{27}=$/

const MISSING = new AccessRefusal(
  'unauthenticated',
  'the CONNECT has no credentials; this member requires a user name and a password',
)
const SECRET_IN_PLAINTEXT = new AccessRefusal(
  'unauthenticated',
  'without TLS, the password must be the HMAC-SHA1 of the client id in base64, and not the secret key, except on mqtt.plaintextListen',
)

/** Never throws. */
export function mqttCredentials(
  connect: {
    readonly clientId: string
    readonly userName: string | undefined
    readonly password: Uint8Array | undefined
  },
  acceptsSecret: boolean,
): Credentials | AccessRefusal {
  const { clientId, userName, password } = connect
  if (userName === undefined || userName === '' || password === undefined) return MISSING
  if (!acceptsSecret && !SIGNATURE.test(Buffer.from(password).toString('latin1'))) return SECRET_IN_PLAINTEXT
  const isPassword = sameBytesAs(password)
  // A gRPC signature is the same HMAC of a time. It must not become a password that never expires.
  const maySign = validityOf(clientId) === undefined
  return {
    accessKey: userName,
    proves: (secret) => {
      const isSecret = isPassword(secret)
      const isSignature = isPassword(createHmac('sha1', secret).update(clientId).digest('base64'))
      return (acceptsSecret && isSecret) || (maySign && isSignature)
    },
    firstMs: Number.NEGATIVE_INFINITY,
    lastMs: Number.POSITIVE_INFINITY,
  }
}
