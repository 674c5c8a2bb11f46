/**
 * Relays a transaction check to a producer that is connected to any broker group of the cluster.
 *
 *   request   u8 1 if the producer must be authenticated, text16 topic, text16 transaction id, the stored half message
 *   response  u8 1 if a producer was asked
 */
import { Reader, Writer } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import { withGroup } from '../../base/cluster/group-handle.ts'
import type { CheckRelay } from '../../broker/transaction/transaction-checker.ts'
import type { GroupLinks } from './api.ts'

/** The kind of `GroupLinks.call`. */
const CHECK_CALL = 41
/** The other leader may first wait 2 s for one of its members. */
const TIMEOUT_MS = 3_000

export interface ClusterCheckRelayOptions {
  readonly links: Pick<GroupLinks, 'ownGroup' | 'directory' | 'isAvailable' | 'call' | 'answer'>
  /** Reaches the producers on the members of the own group. */
  readonly local: CheckRelay
  /** Whether this member enforces access control. */
  readonly isEnforcing: () => boolean
}

/** One for each member. It also relays the checks of the other groups. */
export class ClusterCheckRelay implements CheckRelay {
  readonly #options: ClusterCheckRelayOptions
  #turn = 0

  constructor(options: ClusterCheckRelayOptions) {
    this.#options = options
    options.links.answer(CHECK_CALL, async (_group, request) => {
      const reader = new Reader(request)
      // A check contains the message, and a group that does not enforce would hand it to any client.
      const isAllowed = reader.uint8() === 0 || options.isEnforcing()
      const asked =
        isAllowed && (await options.local.check(reader.text16(), reader.text16(), reader.take(reader.left)))
      return [Uint8Array.of(asked ? 1 : 0)]
    })
  }

  /** Each check starts at another group, so that a producer that cannot decide does not get all of them. */
  async check(topic: string, transactionId: string, stored: Uint8Array): Promise<boolean> {
    const { links, local } = this.#options
    const groups = [...links.directory.groups.keys()]
    if (groups.length === 0) return local.check(topic, transactionId, stored)
    const id = withGroup(transactionId, links.ownGroup)
    const first = this.#turn++ % groups.length
    for (const group of [...groups.slice(first), ...groups.slice(0, first)]) {
      if (await this.#checkAt(group, topic, id, stored)) return true
    }
    return false
  }

  /** False also for a group that cannot be reached: others may have producers. */
  async #checkAt(group: string, topic: string, id: string, stored: Uint8Array): Promise<boolean> {
    const { links, local, isEnforcing } = this.#options
    if (group === links.ownGroup) return local.check(topic, id, stored)
    if (!links.isAvailable(group)) return false
    const head = new Writer(128)
      .uint8(isEnforcing() ? 1 : 0)
      .text16(topic)
      .text16(id)
    try {
      const answer = await links.call(group, CHECK_CALL, [head.done(), stored], { timeoutMs: TIMEOUT_MS })
      return answer[0] === 1
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      return false
    }
  }
}
