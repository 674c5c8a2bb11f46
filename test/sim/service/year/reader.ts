/** The interface of a consumer in the year ring, and the drain that compares its deliveries with the oracle. */
import { assert } from '../../../../src/base/assert.ts'
import type { Group } from './group.ts'
import type { Account } from './oracle.ts'

const EMPTY_POLLS_MAX = 4
const BATCH = 32

export interface Reader {
  readonly account: Account
  /** Receives and acknowledges at most about `count` messages, and returns how many. */
  consume(count: number, waitMs: number): Promise<number>
  /** Receives messages and leaves them unacknowledged. */
  hold(count: number): Promise<void>
  /** Returns the held messages to the group. */
  letGo(): Promise<void>
}

export async function drain({ cluster }: Group, reader: Reader): Promise<void> {
  const { account } = reader
  cluster.note(`${account.name} drains ${account.owed.length} kept messages`)
  cluster.tally.add('reached: kept message drained', account.owed.length)
  await reader.letGo()
  for (let emptyPolls = 0; emptyPolls < EMPTY_POLLS_MAX;) {
    if ((await reader.consume(BATCH, emptyPolls * 300)) > 0) continue
    if (account.owed.length === 0) return
    emptyPolls++
  }
  const missing = account.owed.map(({ key }) => key)
  const facts = { group: account.name, topic: account.topic.name, count: missing.length, first: missing[0] }
  assert(missing.length === 0, 'a kept message is delivered', facts)
}
