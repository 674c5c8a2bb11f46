/** Compares the balance of each consumer group on every member with what its clients did. */
import { assert, broken } from '../../../../src/base/assert.ts'
import { ClassicReader } from './classic-reader.ts'
import type { Group } from './group.ts'
import type { Reader } from './reader.ts'

export async function checkBalances(group: Group, readers: Iterable<Reader>): Promise<void> {
  await group.converge()
  for (const reader of readers) checkBalance(group, reader)
}

function checkBalance({ brokers }: Group, reader: Reader): void {
  const { name, counts, mayLose, hasUnknownPast, owed } = reader.account
  const all = brokers.map(({ machine }) => machine.balance(machine.group(name)?.id ?? 0))
  const balance = all[0] ?? broken('a group has a balance', { name })
  const facts = { name, balance, counts, owed: owed.length }
  const { entered, waiting, inFlight, acknowledged, filtered, deadLettered, expired, skipped, lost } = balance
  const ended = acknowledged + filtered + deadLettered + expired + skipped + lost
  assert(new Set(all.map((one) => JSON.stringify(one))).size === 1, 'all members have the same balance', {
    all,
  })
  assert(entered === waiting + inFlight + ended, 'a balance sums up', facts)
  assert(waiting + inFlight >= owed.length, 'a balance has every kept message as waiting or in flight', facts)
  assert(entered >= counts.entered, 'a balance counts every message that entered', facts)
  assert(hasUnknownPast || entered === counts.entered, 'a balance counts only messages that entered', facts)
  assert(acknowledged >= counts.acknowledged, 'a balance counts every acknowledgement', facts)
  // A committed offset does not say which of the messages before it had expired.
  const isExact = !(reader instanceof ClassicReader)
  assert(!isExact || acknowledged === counts.acknowledged, 'a balance counts only acknowledgements', facts)
  assert(deadLettered === counts.deadLettered, 'a balance counts the dead letters', facts)
  assert(filtered === 0, 'a group without a filter has no filtered messages', facts)
  assert(hasUnknownPast || expired <= counts.mortal, 'only messages with a time to live expire', facts)
  assert(skipped <= counts.announced, 'a group skips no more than commands announced', facts)
  assert(mayLose || lost === 0, 'a group that has only kept messages loses none', facts)
}
