import { expect, test } from 'vitest'
import { PendingKeys } from '../../../src/broker/dedupe/pending-keys.ts'
import { MessageKey } from '../../../src/broker/machine/dedupe/message-key.ts'

const keyOf = (id: number): MessageKey => new MessageKey(id, 2, 3, 4, 1)

test('deleting a key leaves the older and the newer keys of its bucket', () => {
  const pending = new PendingKeys<number>()
  // Several keys for each bucket.
  const keys = Array.from({ length: 50_000 }, (_, id) => keyOf(id))
  for (const [id, key] of keys.entries()) pending.add(key, id)
  for (const [id, key] of keys.entries()) if (id % 2 === 1) pending.delete(key)
  const wrong = keys.filter((_, id) => pending.get(keyOf(id)) !== (id % 2 === 1 ? undefined : id))
  expect(wrong.length).toBe(0)
})
