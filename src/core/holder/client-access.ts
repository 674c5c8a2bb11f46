/**
 * The access of a client that authenticates once for its connection, as in MQTT and AMQP. It follows the users, the mode
 * and the quotas of its member, and audits each refusal.
 *
 * A connection is suspended, and not closed, while its member's users may be outdated. Closing would publish the wills
 * of a whole fleet after one slow election.
 */
import { type AccessControl, CURRENT_WAIT_MS_MAX } from '../../auth/access-control.ts'
import type { Permission } from '../../auth/permission.ts'
import { Principal } from '../../auth/principal.ts'
import { AccessRefusal } from '../../auth/refusal.ts'
import { Aborter } from '../../base/signal.ts'
import type { ClientConnection } from '../quotas/quota.ts'
import type { WriteQuotas } from '../quotas/quotas.ts'

/** The parts of `Core` that access checks need. */
export interface AccessContext {
  readonly access: AccessControl
  readonly quotas: Pick<WriteQuotas, 'isAnySet' | 'tryAdmit' | 'waitMs'>
}

export interface Client {
  /** The client's IP address. */
  readonly host: string
  /** False if a certificate identified the client. Such a connection survives a change of its user's secret. */
  readonly hasSecret: boolean
}

export interface AccessFault {
  /** After `busy` the client may connect again. */
  readonly reason: 'notAuthorized' | 'busy' | 'quotaExceeded'
  readonly text: string
}

/** `undefined`: the client has not authenticated, because the mode was not `enforce`. */
type Caller = Principal | AccessRefusal | undefined

const RECONNECT: AccessFault = {
  reason: 'busy',
  text: 'this member now enforces access control; connect again',
}
const BEHIND: AccessFault = {
  reason: 'busy',
  text: 'this member has no leader or is catching up, so its users may be outdated; use another member',
}

/** Each `method` names the request in the audit log. */
export class ClientAccess implements ClientConnection {
  readonly user: string
  readonly #context: AccessContext
  readonly #client: Client
  #caller: Caller
  /** The `AccessControl.generation` of `#caller`. */
  #generation: number
  /** The caller and the mode with which the last `review` passed. */
  #reviewedCaller: Caller
  #reviewedMode: AccessControl['mode']
  /** The last name that `#caller` was allowed to publish under. Most clients use few names. */
  #allowedName: string | undefined
  #behindSinceMono: number | undefined
  #onClose: (() => void) | undefined
  #isClosed = false

  constructor(context: AccessContext, client: Client, principal: Principal | undefined) {
    const { mode, generation } = context.access
    // Only `enforce` records a user: a session with an owner refuses other users, and the mode `log` must refuse nothing.
    this.user = mode === 'enforce' ? (principal?.name ?? '') : ''
    this.#context = context
    this.#client = client
    this.#caller = principal
    this.#generation = generation
    this.#reviewedCaller = principal
    this.#reviewedMode = mode
  }

  get isSuspended(): boolean {
    return this.#context.access.isBehind || this.#isPaced
  }

  /** Whether the user has exceeded the rate of `WritePacer`. */
  get #isPaced(): boolean {
    const caller = this.#current()
    return caller instanceof Principal && this.#context.access.pacer.mustWait(caller)
  }

  pace(bytes: number): void {
    const { mode, pacer } = this.#context.access
    if (mode === 'enforce' && this.#caller instanceof Principal) pacer.charge(this.#caller, bytes)
  }

  check(method: string, needs: readonly Permission[]): AccessFault | undefined {
    return this.#fault(method, this.#refusal(needs))
  }

  /** As `check`, but caches the last allowed name, because it runs for each message. `needsOf` must depend only on the name. */
  checkPublish(
    method: string,
    name: string,
    needsOf: (name: string) => readonly Permission[],
  ): AccessFault | undefined {
    const caller = this.#current()
    if (name === this.#allowedName) return undefined
    const refusal = this.#refusal(needsOf(name))
    if (refusal === undefined && caller !== undefined) this.#allowedName = name
    return this.#fault(method, refusal)
  }

  /** Charges one message to the quotas. */
  charge(topic: string | undefined, bytes: number): AccessFault | undefined {
    const exceeded = this.#context.quotas.tryAdmit({
      user: this.#chargedUser,
      topic,
      messages: 1,
      bytes,
      connection: this,
    })
    return exceeded && { reason: 'quotaExceeded', text: exceeded.message }
  }

  /** See `Quotas.waitMs`. */
  quotaWaitMs(topic: string | undefined): number {
    return this.#context.quotas.waitMs({ user: this.#chargedUser, topic })
  }

  get #chargedUser(): string | undefined {
    const caller = this.#current()
    return caller instanceof AccessRefusal || this.#context.access.mode === 'off' ? undefined : caller?.name
  }

  /** Returns why the connection must end, if it must. Permissions are checked again only after the user or the mode has changed. */
  review(method: string, needs: () => readonly Permission[]): AccessFault | undefined {
    const { access } = this.#context
    const caller = this.#current()
    if (caller !== this.#reviewedCaller || access.mode !== this.#reviewedMode) {
      if (caller === undefined && access.mode === 'enforce') return RECONNECT
      const fault = this.check(method, needs())
      if (fault !== undefined) return fault
      this.#reviewedCaller = caller
      this.#reviewedMode = access.mode
    }
    if (!access.isBehind) return (this.#behindSinceMono = undefined)
    const nowMono = access.clock.mono()
    this.#behindSinceMono ??= nowMono
    return nowMono - this.#behindSinceMono >= CURRENT_WAIT_MS_MAX ? BEHIND : undefined
  }

  /** `Quotas` has at most one listener for a connection. */
  onClose(listener: () => void): void {
    if (this.#isClosed) listener()
    else this.#onClose = listener
  }

  close(): void {
    this.#isClosed = true
    this.#onClose?.()
    this.#onClose = undefined
  }

  /** The caller under the current users. A revocation is final. */
  #current(): Caller {
    const { access } = this.#context
    const { generation } = access
    const known = this.#caller
    if (generation === this.#generation) return known
    this.#generation = generation
    this.#allowedName = undefined
    if (known === undefined || known instanceof AccessRefusal) return known
    this.#caller = this.#client.hasSecret
      ? access.refresh(known)
      : access.principalOf(known.name, known.host, known)
    return this.#caller
  }

  /** In the mode `log`, a client that has not authenticated was audited once, when it connected. */
  #refusal(needs: readonly Permission[]): AccessRefusal | undefined {
    const { access } = this.#context
    const caller = this.#current()
    if (access.mode === 'off') return undefined
    if (caller === undefined)
      return access.mode === 'enforce' ? new AccessRefusal('unauthenticated', RECONNECT.text) : undefined
    return caller instanceof AccessRefusal ? caller : access.authorize(caller, needs)
  }

  #fault(method: string, refusal: AccessRefusal | undefined): AccessFault | undefined {
    if (refusal === undefined) return undefined
    const { audit, mode } = this.#context.access
    audit.refused({ address: this.#client.host, method }, refusal, mode === 'enforce')
    return mode === 'enforce' ? { reason: 'notAuthorized', text: refusal.message } : undefined
  }
}

/** Authenticates a connecting client, waiting if this member's users may be outdated. Refuses only in the mode `enforce`. */
export async function identifyClient(
  access: AccessControl,
  call: { readonly address: string; readonly method: string },
  identify: () => Principal | AccessRefusal,
): Promise<Caller> {
  if (access.mode === 'off') return undefined
  let caller = identify()
  if (access.isBehind && !(caller instanceof AccessRefusal)) {
    await access.untilCurrent(access.clock.mono() + CURRENT_WAIT_MS_MAX, new Aborter())
    caller = identify()
  }
  if (!(caller instanceof AccessRefusal)) caller = access.checkReady(caller) ?? caller
  if (!(caller instanceof AccessRefusal)) return caller
  const isEnforced = access.mode === 'enforce'
  access.audit.refused(call, caller, isEnforced)
  return isEnforced ? caller : undefined
}
