/** The signed-in users of one member process. A session is a random token, and exists only in this memory. */
import { createHash, randomBytes } from 'node:crypto'
import type { AccessControl } from '../../auth/access-control.ts'
import type { Principal } from '../../auth/principal.ts'
import { AccessRefusal } from '../../auth/refusal.ts'
import type { Clock } from '../../base/ports.ts'
import { repeat, type Repeater } from '../../base/tasks/repeat.ts'
import { SESSION_AGE_MS_MAX, SESSION_IDLE_MS_MAX, SESSIONS_MAX, SESSIONS_PER_USER_MAX } from './limits.ts'

/** A revocation ends an unused session within this time, so that enabling the user again does not revive it. */
const SWEEP_MS = 1_000

export interface Session {
  principal: Principal
  /** The `authorization` metadata of the user's calls. */
  readonly authorization: string
  /** The proof of the user's current secret at sign-in. A rotation changes it, even while the old secret stays valid. */
  readonly proof: string
  readonly startedMono: number
  usedMono: number
}

export class Sessions {
  /** By the digest of the token, so that the time of a look-up reveals nothing about it. In the order of last use. */
  readonly #sessions = new Map<string, Session>()
  readonly #clock: Clock
  readonly #access: () => AccessControl | undefined
  readonly #sweeps: Repeater

  /** `access` is `undefined` while the member is not open. */
  constructor(clock: Clock, access: () => AccessControl | undefined) {
    this.#clock = clock
    this.#access = access
    this.#sweeps = repeat(clock, SWEEP_MS, () => this.#sweep())
  }

  /** Returns the token. At a limit, the least recently used session ends. */
  open(principal: Principal, authorization: string): string {
    const all = [...this.#sessions]
    const own = all.filter(([, session]) => session.principal.name === principal.name)
    const [evicted] = own.length >= SESSIONS_PER_USER_MAX ? own : all.length >= SESSIONS_MAX ? all : []
    if (evicted !== undefined) this.#sessions.delete(evicted[0])
    const token = randomBytes(32).toString('base64url')
    const nowMono = this.#clock.mono()
    const proof = this.#access()?.proofOf(principal.name) ?? ''
    this.#sessions.set(digest(token), {
      principal,
      authorization,
      proof,
      startedMono: nowMono,
      usedMono: nowMono,
    })
    this.#sweeps.start()
    return token
  }

  /** The session of a token if it is still valid. This counts as a use. */
  use(token: string): Session | undefined {
    const key = digest(token)
    const session = this.#sessions.get(key)
    this.#sessions.delete(key)
    if (session === undefined || !this.#revalidate(session)) return undefined
    session.usedMono = this.#clock.mono()
    this.#sessions.set(key, session)
    return session
  }

  end(token: string): void {
    this.#sessions.delete(digest(token))
  }

  close(): void {
    this.#sessions.clear()
    this.#sweeps.stop()
  }

  #revalidate(session: Session): boolean {
    const nowMono = this.#clock.mono()
    if (nowMono - session.usedMono >= SESSION_IDLE_MS_MAX) return false
    if (nowMono - session.startedMono >= SESSION_AGE_MS_MAX) return false
    const access = this.#access()
    // No call runs until the member is open again, and then the session is checked.
    if (access === undefined) return true
    const principal = access.refresh(session.principal)
    if (principal instanceof AccessRefusal) return false
    if (principal !== session.principal && access.proofOf(principal.name) !== session.proof) return false
    session.principal = principal
    return true
  }

  #sweep(): void {
    for (const [key, session] of this.#sessions) if (!this.#revalidate(session)) this.#sessions.delete(key)
    if (this.#sessions.size === 0) this.#sweeps.stop()
  }
}

function digest(token: string): string {
  return createHash('sha256').update(token).digest('base64')
}
