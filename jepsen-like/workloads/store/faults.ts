/** Kills and pauses the replicas of a store, one at a time and independently of the faults of the members. */
import { GroupTimeout } from '../../../harness/group.ts'
import { sleep } from '../../../harness/wait.ts'
import type { Prng } from '../../../src/base/prng.ts'
import type { Ledger } from '../../../src/client/index.ts'
import type { History } from '../../history.ts'
import { HANG_MS } from '../../verdict.ts'
import type { StoreClients } from './clients.ts'
import { LEASE_MS } from './protocol.ts'
import type { ReplicaProcess } from './replica-process.ts'

const POLL_MS = 100
const REST_MS_MAX = 1_500
/** Each snapshot load delays trims for half a minute, so most rounds do not wait for one. */
const ROUNDS_PER_LONG_PAUSE = 4
/** After a restore, no candidate wins until the longest possible lease, a minute, has passed. */
const WAIT_MS_MAX = 60_000 + HANG_MS

export interface Store {
  readonly replicas: readonly ReplicaProcess[]
  readonly clients: StoreClients
  readonly ledger: Ledger
  readonly history: History
}

export class ReplicaFaults {
  readonly counts = { kills: 0, pauses: 0 }
  readonly #store: Store
  readonly #prng: Prng

  constructor(store: Store, prng: Prng) {
    this.#store = store
    this.#prng = prng
  }

  /** Hits a proposing replica with each fault. Rounds count from 1. Rejects with `GroupTimeout` if the store is stuck. */
  async round(number: number): Promise<void> {
    if (number % ROUNDS_PER_LONG_PAUSE === 1)
      await this.#inject('pause-beyond-trim', (replica, key) =>
        this.#pause(replica, key, () => this.#trimmed()),
      )
    await this.#inject('pause-before-proposal', (replica, key) => this.#pauseBeforeProposal(replica, key))
    await this.#inject('kill-replica', (replica, key) => this.#kill(replica, key))
    await this.#inject('pause-replica', (replica, key) => this.#pause(replica, key))
  }

  async #inject(name: string, fault: (replica: ReplicaProcess, key: string) => Promise<void>): Promise<void> {
    const { replicas, clients, history } = this.#store
    await sleep(this.#prng.below(REST_MS_MAX))
    const key = clients.activeKey()
    const replica = await this.#addAtAny(replicas, key)
    const { label } = replica.setting
    history.nemesis(name, 'begin', label)
    await fault(replica, key)
    history.nemesis(name, 'end', label)
    await until(`a read at ${label}`, () => replica.isReady && clients.read(replica, key))
    history.nemesis(name, 'healed', label)
  }

  /** A pause at a random moment would rarely fall between a writer's read and its proposal. */
  async #pauseBeforeProposal(replica: ReplicaProcess, key: string): Promise<void> {
    let isAnswered = false
    void this.#store.clients.add(replica, key, { hold: true }).then(() => (isAnswered = true))
    await until('the start of a held proposal', () => replica.isHolding || isAnswered)
    await this.#pause(replica, key)
    await until('the result of a held proposal', () => isAnswered)
  }

  async #pause(replica: ReplicaProcess, key: string, extend?: () => Promise<void>): Promise<void> {
    replica.pause()
    this.counts.pauses++
    await Promise.all([sleep(LEASE_MS), this.#overtake(replica, key)])
    await extend?.()
    // The replica receives this read while its state is still stale.
    void this.#store.clients.read(replica, key)
    replica.resume()
  }

  async #kill(replica: ReplicaProcess, key: string): Promise<void> {
    await replica.kill()
    this.counts.kills++
    await this.#overtake(replica, key)
    replica.start()
  }

  /** Waits until another replica has changed the key. With an election, that takes a handover. */
  async #overtake(absent: ReplicaProcess, key: string): Promise<void> {
    await this.#addAtAny(
      this.#store.replicas.filter((replica) => replica !== absent),
      key,
    )
  }

  /** Waits until a trim has deleted an entry that does not exist yet. */
  async #trimmed(): Promise<void> {
    let nextIndex: number | undefined
    await until('a trim', async () => {
      const status = await this.#store.ledger.status().catch(() => undefined)
      if (status === undefined) return false
      nextIndex ??= status.lastIndex + 1
      return status.firstIndex > nextIndex
    })
  }

  /** Returns the replica that acknowledged an addition. */
  #addAtAny(replicas: readonly ReplicaProcess[], key: string): Promise<ReplicaProcess> {
    return until('an acknowledged addition', async () => {
      const replica = replicas[this.#prng.below(replicas.length)]
      return replica?.mayPropose === true && (await this.#store.clients.add(replica, key)) && replica
    })
  }
}

/** Repeats `attempt` while it returns false. Rejects with `GroupTimeout`, also if an attempt hangs. */
export async function until<T>(what: string, attempt: () => T | false | Promise<T | false>): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(
      () => reject(new GroupTimeout(`timed out after ${WAIT_MS_MAX} ms waiting for ${what}`)),
      WAIT_MS_MAX,
    )
  })
  try {
    for (;;) {
      const result = await Promise.race([timeout, attempt()])
      if (result !== false) return result
      await sleep(POLL_MS)
    }
  } finally {
    clearTimeout(timer)
  }
}
