/**
 * The keys that a server refuses, and the open connections that a longer list must close. The list is followed apart from
 * the certificate, so that an invalid certificate file cannot delay a revocation.
 */
import { X509Certificate } from 'node:crypto'
import { lstat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { messageOf } from '../../base/errors.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { Mutex } from '../../base/tasks/mutex.ts'
import { aligned, repeat, type Repeater } from '../../base/tasks/repeat.ts'
import { CERTIFICATE_POLL_MS } from './certificate-holder.ts'
import { readPemFile } from './pem-files.ts'
import {
  keyHashOf,
  parseRevokedKeys,
  REVOKED_FILE,
  REVOKED_MARKER_FILE,
  type RevokedKeys,
  revokedKeysDigest,
} from './revoked-keys.ts'

/** The part of the list that listeners and dialers use. It always answers from the current list. */
export interface Revocations {
  /** Why the certificate, in DER, is refused; `undefined` unless its key is revoked. */
  faultOf(certificate: Buffer): string | undefined
  /** Destroys the socket when the key of the other side is revoked later. */
  watch(socket: TLSSocket): void
  /** As `watch`, but destroys the socket and returns false if the key is already revoked. Call it after every handshake. */
  admit(socket: TLSSocket): boolean
}

/** The keys under `tls` that locate the list. */
export interface RevocationPaths {
  readonly ca?: string | undefined
  readonly revoked?: string | undefined
}

/** The fields with which a server reports its list. */
export interface RevocationReport {
  readonly revokedKeyCount: number
  readonly revokedKeysDigest: string
}

interface Loaded {
  /** `undefined` without a file. */
  readonly path: string | undefined
  readonly text: string
  readonly keys: RevokedKeys
  readonly digest: string
}

const NO_LIST: Loaded = { path: undefined, text: '', keys: new Set(), digest: revokedKeysDigest(new Set()) }

export class RevocationList implements Revocations {
  /** Called after each change of the keys. */
  onChange: () => void = () => undefined
  readonly #logger: Logger
  readonly #polls: Repeater
  readonly #loads = new Mutex()
  /** The key hash of each open connection whose other side has a certificate. */
  readonly #open = new Map<TLSSocket, string>()
  #paths: RevocationPaths = {}
  #loaded = NO_LIST
  /** Why the file on disk is not in use. */
  #refusal: string | undefined
  #isFollowing = false
  #isClosed = false

  constructor(clock: Clock, logger: Logger) {
    this.#logger = logger
    this.#polls = repeat(clock, aligned(clock, CERTIFICATE_POLL_MS), () => this.poll())
  }

  get report(): RevocationReport {
    return { revokedKeyCount: this.#loaded.keys.size, revokedKeysDigest: this.#loaded.digest }
  }

  /** A sentence while the file on disk is refused. */
  get warnings(): string[] {
    if (this.#refusal === undefined) return []
    return [`the list of revoked keys is not reloaded, and the previous one stays in use: ${this.#refusal}`]
  }

  faultOf(certificate: Buffer): string | undefined {
    const hash = hashOf(certificate)
    return this.#isRevoked(hash) ? `the key of the certificate is revoked (${hash})` : undefined
  }

  watch(socket: TLSSocket): void {
    // The result is empty without a certificate, and null for a closed socket.
    const { raw } = (socket.getPeerCertificate() as { raw?: Buffer } | null) ?? {}
    if (raw === undefined || socket.destroyed) return
    this.#open.set(socket, hashOf(raw))
    socket.once('close', () => this.#open.delete(socket))
  }

  admit(socket: TLSSocket): boolean {
    this.watch(socket)
    const hash = this.#open.get(socket)
    if (hash !== undefined && this.#isRevoked(hash)) socket.destroy()
    return !socket.destroyed
  }

  /** Loads the list of `paths`, and returns the step that switches to it and follows it. Rejects with CONFIG_INVALID. */
  async prepare(paths: RevocationPaths = {}): Promise<() => void> {
    const loaded = await this.#loads.run(() => load(paths, this.#loaded))
    const before = this.#loaded
    return () => {
      this.#paths = paths
      // A poll may have loaded a newer text of the same file in the meantime.
      if (this.#loaded === before || pathOf(paths) !== this.#loaded.path) this.#apply(loaded)
      if (this.#isFollowing || this.#isClosed || pathOf(paths) === undefined) return
      this.#isFollowing = true
      this.#polls.start()
    }
  }

  /** Reloads a changed file. A failure is logged, and the promise resolves. */
  poll(): Promise<void> {
    return this.#loads.run(async () => {
      const paths = this.#paths
      try {
        const loaded = await load(paths, this.#loaded)
        if (paths === this.#paths) this.#apply(loaded)
      } catch (cause) {
        if (paths !== this.#paths) return
        const error = messageOf(cause)
        if (error !== this.#refusal)
          this.#logger.error({ error }, 'revoked keys not reloaded; the previous list stays in use')
        this.#refusal = error
      }
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#polls.stop()
    await this.#loads.settled()
  }

  /** Rule: every decision about a key is made here. */
  #isRevoked(hash: string): boolean {
    return this.#loaded.keys.has(hash)
  }

  #apply(loaded: Loaded): void {
    const isChanged = loaded.digest !== this.#loaded.digest
    this.#loaded = loaded
    this.#refusal = undefined
    if (!isChanged) return
    const revoked = [...this.#open].filter(([, hash]) => this.#isRevoked(hash))
    for (const [socket] of revoked) socket.destroy()
    const facts = { file: loaded.path, keys: loaded.keys.size, closedConnections: revoked.length }
    this.#logger.info(facts, 'revoked keys loaded')
    this.onChange()
  }
}

/** Rejects with CONFIG_INVALID if a server cannot start with the list. */
export async function checkRevocationList(paths: RevocationPaths = {}): Promise<void> {
  await load(paths, NO_LIST)
}

/** The default file may be absent, unless it was loaded before or its marker exists. */
async function load(paths: RevocationPaths, previous: Loaded): Promise<Loaded> {
  const path = pathOf(paths)
  if (path === undefined) return NO_LIST
  const isExpected =
    paths.revoked !== undefined ||
    path === previous.path ||
    (await mayExist(path)) ||
    (await mayExist(join(dirname(path), REVOKED_MARKER_FILE)))
  if (!isExpected) return NO_LIST
  const file = await readPemFile('tls.revoked', path)
  if (path === previous.path && file.text === previous.text) return previous
  const keys = parseRevokedKeys(file)
  return { path, text: file.text, keys, digest: revokedKeysDigest(keys) }
}

function pathOf({ ca, revoked }: RevocationPaths): string | undefined {
  return revoked ?? (ca === undefined ? undefined : join(dirname(ca), REVOKED_FILE))
}

/** A dangling link exists, and only ENOENT proves absence. */
function mayExist(path: string): Promise<boolean> {
  return lstat(path).then(
    () => true,
    (error: NodeJS.ErrnoException) => error.code !== 'ENOENT',
  )
}

/** A client can present a key that OpenSSL cannot decode. Such a certificate is never verified, and gets no hash. */
function hashOf(certificate: Buffer): string {
  try {
    return keyHashOf(new X509Certificate(certificate))
  } catch {
    return ''
  }
}
