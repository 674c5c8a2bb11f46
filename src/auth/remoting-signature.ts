/**
 * The credentials of a Remoting request: the fields `AccessKey` and `Signature`, which is the HMAC-SHA1, in base64, of
 * the other fields' values in the order of their names, followed by the body. No time is signed, so only TLS prevents replay.
 */
import { createHmac, timingSafeEqual } from 'node:crypto'
import type { Credentials } from './credentials.ts'
import { AccessRefusal } from './refusal.ts'

type Fields = Readonly<Record<string, string | undefined>>

const SIGNATURE = /^[A-Za-z0-9+/]{27}=$/
/** Clients up to 4.9.3 do not sign `_UNIQUE_KEY_QUERY`. */
const UNSIGNED_QUERY_VERSION_LAST = 399

const MISSING = new AccessRefusal(
  'unauthenticated',
  'the request has no credentials; this member requires an access key and a secret key',
)
const MALFORMED = new AccessRefusal(
  'unauthenticated',
  'the header field Signature is not an HMAC-SHA1 in base64',
)

/** Never throws. */
export function remotingCredentials(request: {
  readonly fields: Fields
  readonly body: Uint8Array
  readonly language: string
  readonly version: number
}): Credentials | AccessRefusal {
  const { fields, body, language, version } = request
  const { AccessKey: accessKey, Signature: signature } = fields
  if (accessKey === undefined || accessKey === '' || signature === undefined) return MISSING
  if (!SIGNATURE.test(signature)) return MALFORMED
  const isSigned = (name: string): boolean =>
    name !== 'Signature' &&
    !(name === 'SecurityToken' && language === 'GO') &&
    !(name === '_UNIQUE_KEY_QUERY' && version <= UNSIGNED_QUERY_VERSION_LAST)
  const values = Object.keys(fields)
    .filter(isSigned)
    .sort()
    .map((name) => fields[name])
    .join('')
  const given = Buffer.from(signature, 'base64')
  return {
    accessKey,
    proves: (secret) =>
      timingSafeEqual(createHmac('sha1', secret).update(values).update(body).digest(), given),
    firstMs: Number.NEGATIVE_INFINITY,
    lastMs: Number.POSITIVE_INFINITY,
  }
}
