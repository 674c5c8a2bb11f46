/** Parses the credentials in HTTP headers: RocketMQ's `MQv2-HMAC-SHA1` signature, and `Basic` over TLS. */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto'
import { AccessRefusal } from './refusal.ts'
import { validityOf } from './signed-time.ts'

/** The longest `authorization` header that is parsed. */
export const AUTHORIZATION_LENGTH_MAX = 2_048

const SIGNATURE_SCHEME = 'mqv2-hmac-sha1'
const SIGNATURE = /^[0-9A-Fa-f]{40}$/
const BASE64 = /^[A-Za-z0-9+/]+={0,2}$/

/** A claim to be a user, in any protocol. */
export interface Credentials {
  readonly accessKey: string
  /** Whether the caller knows `secret`. The time taken does not depend on where the proof differs. */
  proves(secret: string): boolean
  /** The wall times between which the proof is accepted, both included. */
  readonly firstMs: number
  readonly lastMs: number
}

const MISSING = unauthenticated(
  'the call has no credentials; this member requires an access key and a secret key',
)
const MALFORMED = unauthenticated('the authorization header is neither an MQv2-HMAC-SHA1 signature nor Basic')
const BAD_TIME = unauthenticated(
  'the header x-mq-date-time is missing, or neither YYYYMMDDTHHMMSSZ nor RFC 3339',
)
const BASIC_IN_PLAINTEXT = unauthenticated('Basic authorization is accepted only over TLS')

/** The credentials in the headers `authorization` and `x-mq-date-time`. Never throws. */
export function credentialsOf(
  authorization: string | undefined,
  dateTime: string | undefined,
  isTls: boolean,
): Credentials | AccessRefusal {
  if (authorization === undefined || authorization === '') return MISSING
  const space = authorization.indexOf(' ')
  if (space < 0 || authorization.length > AUTHORIZATION_LENGTH_MAX) return MALFORMED
  const scheme = authorization.slice(0, space).toLowerCase()
  const parameters = authorization.slice(space + 1)
  if (scheme === SIGNATURE_SCHEME) return signed(parameters, dateTime)
  if (scheme === 'basic') return isTls ? basic(parameters.trim()) : BASIC_IN_PLAINTEXT
  return MALFORMED
}

/** `Credential=KEY[/region/service], SignedHeaders=x-mq-date-time, Signature=HEX`. Only the time is signed. */
function signed(parameters: string, dateTime: string | undefined): Credentials | AccessRefusal {
  const parts = parameters.split(',').map((part) => part.trim())
  const accessKey = onlyValue(parts, 'Credential=')?.split('/')[0]
  const hex = onlyValue(parts, 'Signature=')
  // The Python client signs with an empty key when it has no credentials.
  if (accessKey === '') return MISSING
  if (accessKey === undefined || hex === undefined || !SIGNATURE.test(hex)) return MALFORMED
  const validity = dateTime === undefined ? undefined : validityOf(dateTime)
  if (dateTime === undefined || validity === undefined) return BAD_TIME
  const signature = Buffer.from(hex, 'hex')
  return {
    accessKey,
    proves: (secret) => timingSafeEqual(createHmac('sha1', secret).update(dateTime).digest(), signature),
    firstMs: validity.firstMs,
    lastMs: validity.lastMs,
  }
}

function onlyValue(parts: readonly string[], prefix: string): string | undefined {
  const found = parts.filter((part) => part.startsWith(prefix))
  return found.length === 1 ? found[0]?.slice(prefix.length) : undefined
}

/** RFC 7617: base64 of `KEY:SECRET`. */
function basic(encoded: string): Credentials | AccessRefusal {
  const decoded = Buffer.from(encoded, 'base64')
  const colon = decoded.indexOf(':')
  if (!BASE64.test(encoded) || colon < 1) return MALFORMED
  return {
    accessKey: decoded.toString('utf8', 0, colon),
    proves: sameBytesAs(decoded.subarray(colon + 1)),
    firstMs: Number.NEGATIVE_INFINITY,
    lastMs: Number.POSITIVE_INFINITY,
  }
}

/** Compares digests in constant time, so that not even the length of a secret shows. */
export function sameBytesAs(given: Uint8Array): (secret: string) => boolean {
  const digest = sha256(given)
  return (secret) => timingSafeEqual(sha256(secret), digest)
}

export function sha256(data: string | Uint8Array): Buffer {
  return createHash('sha256').update(data).digest()
}

export function unauthenticated(message: string): AccessRefusal {
  return new AccessRefusal('unauthenticated', message)
}
