import { expect, test } from 'vitest'
import { type MergeableSend, sendMerged } from '../../../src/messaging/send/merged-send.ts'
import { sendBytes } from '../../frontends/grpc/support/facade-world.ts'
import { idOf, sendOf, storedOf } from './support/sends.ts'

function mergeable(...ids: string[]): MergeableSend {
  const payload = sendBytes(...ids.map((messageId) => ({ systemProperties: { messageId } })))
  return { request: sendOf(payload), count: ids.length, storingAttempts: 0, result: undefined }
}

test('each send of a merge gets exactly its own results', async () => {
  const sends = [mergeable('a'), mergeable('b', 'c')]
  await sendMerged(sends, async (request) => storedOf(request))
  const results = sends.map(({ request, result }) => result.map((one) => idOf(request, one) + one.offset))
  expect(results).toEqual([['a0'], ['b1', 'c2']])
})

test.each([2, 4])('%i results for three messages are not split', async (count) => {
  const sends = [mergeable('a'), mergeable('b', 'c')]
  const merging = sendMerged(sends, async (request) => Array(count).fill(storedOf(request)[0]))
  await expect(merging).rejects.toThrow('a result for each message')
  expect(sends.map(({ result }) => result)).toEqual([undefined, undefined])
})
