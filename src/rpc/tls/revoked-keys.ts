/**
 * The file of revoked keys. Each line has the SHA-256 of a public key (its SubjectPublicKeyInfo in DER) in hexadecimal, and
 * `#` starts a comment. It lists keys and not serial numbers, because a renewed certificate keeps its key.
 */
import { createHash, type X509Certificate } from 'node:crypto'
import { pemError, type PemFile } from './pem-files.ts'

export const REVOKED_KEYS_MAX = 10_000
/** The name of the list beside `tls.ca`, and in a deployment's directory. */
export const REVOKED_FILE = 'revoked-keys.txt'
/** While a file of this name is beside `tls.ca`, the list must exist. Unlike a configuration key, it stops no older version. */
export const REVOKED_MARKER_FILE = 'revoked-keys.required'

const HEADER = '# Revoked keys: the SHA-256 of one public key on each line (docs/operating/tls.md).\n'

/** Hashes in lower case. */
export type RevokedKeys = ReadonlySet<string>

export function keyHashOf({ publicKey }: Pick<X509Certificate, 'publicKey'>): string {
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('hex')
}

export function isKeyHash(text: string): boolean {
  return /^[\da-f]{64}$/i.test(text)
}

/** Throws `BrokerError` CONFIG_INVALID. A blank file is invalid, because an interrupted copy leaves one. */
export function parseRevokedKeys(file: PemFile): RevokedKeys {
  if (file.text.trim() === '') throw pemError(file, 'is empty; a list without keys needs a comment line')
  const invalidAt = entriesIn(file.text).findIndex((entry) => entry !== '' && !isKeyHash(entry))
  if (invalidAt >= 0)
    throw pemError(file, `is malformed: line ${invalidAt + 1} is not a SHA-256 hash of 64 hexadecimal digits`)
  const keys = salvageRevokedKeys(file.text)
  if (keys.size > REVOKED_KEYS_MAX) throw pemError(file, `has more than ${REVOKED_KEYS_MAX} keys`)
  return keys
}

/** The valid lines of a list that may be damaged. */
export function salvageRevokedKeys(text: string): RevokedKeys {
  return new Set(entriesIn(text.toLowerCase()).filter(isKeyHash))
}

/** Equal for equal sets. */
export function revokedKeysText(keys: RevokedKeys): string {
  return HEADER + Array.from([...keys].sort(), (hash) => `${hash}\n`).join('')
}

/** Identifies a set, so that a server can report which list it has loaded. */
export function revokedKeysDigest(keys: RevokedKeys): string {
  return createHash('sha256')
    .update([...keys].sort().join(''))
    .digest('hex')
}

function entriesIn(text: string): string[] {
  return text.split('\n').map((line) => (line.split('#', 1)[0] ?? '').trim())
}
