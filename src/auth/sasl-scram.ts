/**
 * The server's side of SASL SCRAM-SHA-256 (RFC 5802 and RFC 7677), without channel binding. The keys are derived from the
 * stored secret as UTF-8, without SASLprep.
 */
import { createHmac, pbkdf2, randomBytes, timingSafeEqual } from 'node:crypto'
import { promisify } from 'node:util'
import type { User } from '../base/access/access.ts'
import { Mutex } from '../base/tasks/mutex.ts'
import { type Credentials, sha256 } from './credentials.ts'
import { AccessRefusal } from './refusal.ts'

const ITERATIONS = 4_096
const KEY_BYTES = 32
/** The GS2 header, the authorization identity, the bare message, the user name and the nonce. */
const CLIENT_FIRST = /^([ny],(?:a=([^,]+))?,)(n=([^,]+),r=([!-+\--~]+)(?:,.*)?)$/
/** The message without its proof, the channel binding, the nonce and the proof. */
const CLIENT_FINAL = /^(c=([^,]+),r=([^,]+)(?:,.*)?),p=([A-Za-z0-9+/]{43}=)$/
const MALFORMED = new AccessRefusal(
  'unauthenticated',
  'the SCRAM message is malformed, or asks for channel binding or another authorization identity',
)

interface Keys {
  readonly storedKey: Buffer
  readonly serverKey: Buffer
}

export interface ScramExchange {
  /** The server-first-message. */
  readonly challenge: Uint8Array
  /** Takes the client-final-message. */
  finish(response: Uint8Array): Promise<ScramCredentials | AccessRefusal>
}

export interface ScramCredentials extends Credentials {
  /** The server-final-message, once `proves` has returned true. */
  verifier(): Uint8Array | undefined
}

/** Tests supply the values of the RFC. */
export interface ScramRandom {
  saltOf(accessKey: string): Uint8Array
  nonce(): string
}

/**
 * One for each member. It derives keys only for stored secrets, once for each version of a user, so clients cannot cause
 * more work than that. It derives one at a time, because disk writes share the thread pool.
 */
export class ScramServer {
  readonly #candidates: (accessKey: string) => readonly User[]
  readonly #random: ScramRandom
  readonly #keys = new WeakMap<User, Promise<[secret: string, Keys][]>>()
  readonly #derivations = new Mutex()

  constructor(candidates: (accessKey: string) => readonly User[], random = secureRandom()) {
    this.#candidates = candidates
    this.#random = random
  }

  /** Takes the client-first-message. The result does not depend on whether the user exists. */
  start(response: Uint8Array): ScramExchange | AccessRefusal {
    const [, header = '', identity, bare, accessKey, clientNonce] = CLIENT_FIRST.exec(textOf(response)) ?? []
    // No user name contains a character that SCRAM escapes.
    if (accessKey === undefined || (identity ?? accessKey) !== accessKey) return MALFORMED
    const nonce = `${clientNonce}${this.#random.nonce()}`
    const challenge = `r=${nonce},s=${base64(this.#random.saltOf(accessKey))},i=${ITERATIONS}`
    return {
      challenge: bytesOf(challenge),
      finish: async (final) => {
        const [, signed, binding, finalNonce, proof] = CLIENT_FINAL.exec(textOf(final)) ?? []
        if (proof === undefined || binding !== base64(bytesOf(header)) || finalNonce !== nonce)
          return MALFORMED
        const keys = await Promise.all(this.#candidates(accessKey).map((user) => this.#keysOf(user)))
        const message = bytesOf(`${bare},${challenge},${signed}`)
        return credentialsOf(accessKey, new Map(keys.flat()), message, Buffer.from(proof, 'base64'))
      },
    }
  }

  #keysOf(user: User): Promise<[string, Keys][]> {
    const known = this.#keys.get(user)
    if (known !== undefined) return known
    const derive = async (): Promise<[string, Keys][]> => {
      const derived: [string, Keys][] = []
      for (const secret of [user.secret, user.previousSecret?.secret])
        if (secret !== undefined)
          derived.push([secret, await deriveKeys(secret, this.#random.saltOf(user.name))])
      return derived
    }
    const derivation = this.#derivations.run(derive)
    this.#keys.set(user, derivation)
    return derivation
  }
}

function credentialsOf(
  accessKey: string,
  keysOf: ReadonlyMap<string, Keys>,
  message: Buffer,
  proof: Buffer,
): ScramCredentials {
  let verifier: Uint8Array | undefined
  return {
    accessKey,
    proves: (secret) => {
      const keys = keysOf.get(secret)
      if (keys === undefined) return false
      const clientKey = hmac(keys.storedKey, message).map((byte, at) => byte ^ proof.readUInt8(at))
      if (!timingSafeEqual(sha256(clientKey), keys.storedKey)) return false
      verifier = bytesOf(`v=${base64(hmac(keys.serverKey, message))}`)
      return true
    },
    verifier: () => verifier,
    firstMs: Number.NEGATIVE_INFINITY,
    lastMs: Number.POSITIVE_INFINITY,
  }
}

async function deriveKeys(secret: string, salt: Uint8Array): Promise<Keys> {
  const salted = await promisify(pbkdf2)(secret, salt, ITERATIONS, KEY_BYTES, 'sha256')
  return { storedKey: sha256(hmac(salted, 'Client Key')), serverKey: hmac(salted, 'Server Key') }
}

/** Every name has a stable salt, so that two attempts do not reveal an unknown user. */
function secureRandom(): ScramRandom {
  const saltKey = randomBytes(KEY_BYTES)
  return {
    saltOf: (accessKey) => hmac(saltKey, accessKey).subarray(0, 16),
    nonce: () => base64(randomBytes(18)),
  }
}

function hmac(key: Uint8Array, data: string | Uint8Array): Buffer {
  return createHmac('sha256', key).update(data).digest()
}

/** One character for each byte, so that `bytesOf` restores exactly what the client signed. */
function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1')
}

function bytesOf(text: string): Buffer {
  return Buffer.from(text, 'latin1')
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64')
}
