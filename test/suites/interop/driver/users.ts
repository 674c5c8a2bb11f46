/** The users of a group that enforces access control, administered as its first super user. */
import { randomBytes } from 'node:crypto'
import { sleep } from '../../../../harness/wait.ts'
import type { Credentials } from '../../../../src/rpc/client-security.ts'
import { Caller } from '../../integration/calls/caller.ts'

const FIRST_USER_MS_MAX = 60_000

export interface Grant {
  readonly resource: string
  readonly actions: readonly string[]
}

/** All that a producer needs. */
export function publish(topic: string): Grant[] {
  return [{ resource: `Topic:${topic}`, actions: ['Pub'] }]
}

/** All that a consumer needs. */
export function subscribe(topic: string, group: string): Grant[] {
  return [`Topic:${topic}`, `Group:${group}`].map((resource) => ({ resource, actions: ['Sub'] }))
}

export function newCredentials(accessKey: string): Credentials {
  return { accessKey, secretKey: randomBytes(24).toString('base64url') }
}

/** Each change returns when every reachable member has applied it. */
export class Users {
  readonly superUser: Credentials
  readonly #caller: Caller

  constructor(endpoint: string, superUser: Credentials) {
    this.superUser = superUser
    this.#caller = new Caller(endpoint, 'operator', new Set(), superUser)
  }

  /** Waits until the group has stored its first user. Setting its type again changes nothing, but waits for all members. */
  async ready(): Promise<void> {
    const end = Date.now() + FIRST_USER_MS_MAX
    for (;;) {
      try {
        return await this.#change('UpdateUser', { name: this.superUser.accessKey, type: 'Super' })
      } catch (error) {
        if (Date.now() > end) throw error
        await sleep(200)
      }
    }
  }

  async create(name: string, entries: readonly Grant[]): Promise<Credentials> {
    const user = newCredentials(name)
    await this.#change('CreateUser', { name, secretKey: user.secretKey })
    await this.#change('SetPolicy', { user: name, entries })
    return user
  }

  /** Sets a new secret. The previous one stays valid until `retirePrevious`. */
  async rotate(name: string): Promise<Credentials> {
    const user = newCredentials(name)
    await this.#change('UpdateUser', { name, secretKey: user.secretKey })
    return user
  }

  retirePrevious(name: string): Promise<void> {
    return this.#change('UpdateUser', { name, retirePreviousSecret: true })
  }

  delete(name: string): Promise<void> {
    return this.#change('DeleteUser', { name })
  }

  close(): void {
    this.#caller.close()
  }

  async #change(method: string, request: object): Promise<void> {
    await this.#caller.ask(`dledger.v1.Access/${method}`, request)
  }
}
