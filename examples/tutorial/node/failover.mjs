/** Moves calls to the next member, because the library takes one address. One DNS name for all members needs only the retries. */
import { setTimeout as sleep } from 'node:timers/promises'

export class Failover {
  #addresses
  #create
  /** A client cannot shut down while its member is dead, so it is kept for that member's next turn. */
  #clients = new Map()

  /** `create` returns a producer or a consumer for one address. */
  constructor(addresses, create) {
    this.#addresses = [...addresses]
    this.#create = create
  }

  /** Repeats `call(client)` on the next member after an error. */
  async retrying(call) {
    for (let attempt = 1; ; attempt++) {
      const client = await this.client()
      try {
        return await call(client)
      } catch (error) {
        if (attempt === 90) throw error
        this.#moveOn(error)
        await sleep(1000)
      }
    }
  }

  /** Returns a started client. Throws if no member lets one start. */
  async client() {
    for (let attempt = 1; !this.#clients.has(this.#addresses[0]); attempt++) {
      const client = this.#create(this.#addresses[0])
      try {
        await client.startup()
        this.#clients.set(this.#addresses[0], client)
      } catch (error) {
        if (attempt === this.#addresses.length) throw error
        this.#moveOn(error)
      }
    }
    return this.#clients.get(this.#addresses[0])
  }

  async shutdown() {
    await Promise.allSettled([...this.#clients.values()].map((client) => client.shutdown()))
  }

  #moveOn(error) {
    this.#addresses.push(this.#addresses.shift())
    console.error(`retrying on ${this.#addresses[0]}: ${error}`)
  }
}
