/**
 * Encrypts every file of another store with AES-256-GCM, in chunks (the STREAM construction of Hoang et al., 2015).
 *
 * ```
 * header  "DLBKENC" | version u8 | salt 32 | key check 16 | CRC-32 of these u32
 * chunk   ciphertext | tag 16          64 KiB of plaintext; the last chunk has less, and may be empty
 * nonce   zero 5 | chunk number u48 | is last u8
 * ```
 *
 * HKDF-SHA256 derives a file's key from the salt and the file's name, so a file cannot stand in for another. The CRC
 * only distinguishes a damaged header from a wrong key.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto'
import { crc32 } from '../../base/crc32.ts'
import { BrokerError } from '../../base/errors.ts'
import { type BackupStore, type NewFile, StoreError } from './backup-store.ts'

export const ENCRYPTED_MAGIC = 'DLBKENC'
const VERSION = 1
const CIPHER = 'aes-256-gcm'
const SALT_START = 8
const SALT_END = 40
const CRC_START = 56
const HEADER_BYTES = 60
const TAG_BYTES = 16
const PLAIN_BYTES = 64 * 1024
const SEALED_BYTES = PLAIN_BYTES + TAG_BYTES

/** `scope` is the path below the backup directory. Sizes are those of the plaintext. */
export function encryptedStore(inner: BackupStore, key: Uint8Array, scope = ''): BackupStore {
  return {
    path: inner.path,
    child: (name) => encryptedStore(inner.child(name), key, `${scope}${name}/`),
    children: () => inner.children(),
    sizes: async (isWanted) =>
      new Map([...(await inner.sizes(isWanted))].map(([name, size]) => [name, plainSize(size)])),
    read: (name) => decrypted(inner.read(name), key, scope + name, `${inner.path}/${name}`),
    create: async (name) => encrypting(await inner.create(name), key, scope + name),
    remove: (names) => inner.remove(names),
    withLock: (change) => inner.withLock(change),
  }
}

function plainSize(size: number): number {
  const sealed = size - HEADER_BYTES
  return Math.max(0, sealed - TAG_BYTES * (Math.floor(sealed / SEALED_BYTES) + 1))
}

function encrypting(file: NewFile, key: Uint8Array, name: string): NewFile {
  const salt = randomBytes(SALT_END - SALT_START)
  const fileKey = derive(key, salt, `file ${name}`)
  let rest: Buffer = Buffer.alloc(0)
  let count = 0
  const seal = async (plain: Uint8Array, isLast: boolean): Promise<void> => {
    if (count === 0) await file.write(headerOf(key, salt))
    const cipher = createCipheriv(CIPHER, fileKey, nonceOf(count++, isLast))
    await file.write(Buffer.concat([cipher.update(plain), cipher.final(), cipher.getAuthTag()]))
  }
  return {
    async write(bytes) {
      rest = Buffer.concat([rest, bytes])
      for (; rest.length >= PLAIN_BYTES; rest = rest.subarray(PLAIN_BYTES)) {
        await seal(rest.subarray(0, PLAIN_BYTES), false)
      }
    },
    async publish() {
      await seal(rest, true)
      await file.publish()
    },
    close: () => file.close(),
  }
}

/** Yields only authenticated bytes. Throws DATA_DAMAGED, or a `StoreError` if the key does not fit. */
async function* decrypted(
  chunks: AsyncIterable<Uint8Array>,
  key: Uint8Array,
  name: string,
  path: string,
): AsyncGenerator<Uint8Array> {
  let fileKey: Buffer | undefined
  let rest: Buffer = Buffer.alloc(0)
  let count = 0
  const unseal = (sealed: Buffer, isLast: boolean): Buffer => {
    if (fileKey === undefined || sealed.length < TAG_BYTES) throw damaged(path, 'it is truncated')
    const cipher = createDecipheriv(CIPHER, fileKey, nonceOf(count++, isLast), { authTagLength: TAG_BYTES })
    const plain = cipher.setAuthTag(sealed.subarray(-TAG_BYTES)).update(sealed.subarray(0, -TAG_BYTES))
    try {
      cipher.final()
    } catch {
      throw damaged(path, `chunk ${count} was changed, moved or truncated, or the file was renamed`)
    }
    return plain
  }
  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk])
    if (fileKey === undefined && rest.length >= HEADER_BYTES) {
      fileKey = derive(key, saltOf(rest.subarray(0, HEADER_BYTES), key, path), `file ${name}`)
      rest = rest.subarray(HEADER_BYTES)
    }
    const plain: Buffer[] = []
    for (; rest.length >= SEALED_BYTES; rest = rest.subarray(SEALED_BYTES)) {
      plain.push(unseal(rest.subarray(0, SEALED_BYTES), false))
    }
    if (plain.length > 0) yield Buffer.concat(plain)
  }
  yield unseal(rest, true)
}

function headerOf(key: Uint8Array, salt: Buffer): Buffer {
  const check = derive(key, salt, 'check').subarray(0, CRC_START - SALT_END)
  const header = Buffer.concat([Buffer.from(ENCRYPTED_MAGIC), Buffer.of(VERSION), salt, check], HEADER_BYTES)
  header.writeUInt32BE(crc32(header.subarray(0, CRC_START)), CRC_START)
  return header
}

function saltOf(header: Buffer, key: Uint8Array, path: string): Buffer {
  // Every command reads the manifests first, and an unencrypted manifest is JSON.
  if (header.toString().startsWith('{"')) {
    throw new StoreError(
      'refused',
      `${path} is not encrypted: omit the key file, or use a new directory for encrypted backups`,
    )
  }
  if (header.readUInt32BE(CRC_START) !== crc32(header.subarray(0, CRC_START))) {
    throw damaged(path, 'its header has a wrong checksum')
  }
  if (header[ENCRYPTED_MAGIC.length] !== VERSION)
    throw new StoreError('refused', `${path} was encrypted by a newer version`)
  const salt = header.subarray(SALT_START, SALT_END)
  if (header.equals(headerOf(key, salt))) return salt
  throw new StoreError('refused', `${path} was encrypted with another key`)
}

function derive(key: Uint8Array, salt: Buffer, purpose: string): Buffer {
  return Buffer.from(hkdfSync('sha256', key, salt, `dledger backup ${VERSION} ${purpose}`, 32))
}

function nonceOf(count: number, isLast: boolean): Buffer {
  const nonce = Buffer.alloc(12)
  nonce.writeUIntBE(count, 5, 6)
  nonce[11] = Number(isLast)
  return nonce
}

function damaged(path: string, reason: string): BrokerError {
  return new BrokerError('DATA_DAMAGED', `${path} cannot be decrypted: ${reason}`)
}
