/** More than a member can keep: it refuses at the door, holds a bounded amount, and stores exactly what it took. */
import { afterEach, expect, test } from 'vitest'
import { newMessageId, RawClient } from '../../../../harness/clients/raw-client.ts'
import { Group } from '../../../../harness/group.ts'
import { sleep } from '../../../../harness/wait.ts'
import { until } from '../../../../jepsen-like/workloads/official-client.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { MESSAGE_BODY_BYTES_MAX, REQUEST_BYTES_WAITING_MAX } from '../../../../src/base/limits.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'

const TOPIC = 'flood'
/** More than may wait. */
const SENDS = REQUEST_BYTES_WAITING_MAX / MESSAGE_BODY_BYTES_MAX + 8
const TIMEOUT_MS = 60_000
/** What may wait, and as much again for the process, its buffers and what it has not freed yet. */
const RESIDENT_BYTES_MAX = 2 * REQUEST_BYTES_WAITING_MAX + 128 * 1024 * 1024

let group: Group | undefined

afterEach(async () => {
  await group?.close()
  group = undefined
})

test('a leader without followers refuses a flood in bounded memory, and stores exactly what it did not refuse', async () => {
  group = await Group.start()
  const leader = await group.healthy()
  await leader.admin.createTopic(TOPIC)
  const followers = group.others(leader)
  for (const follower of followers) await follower.signal('SIGSTOP')

  const client = new RawClient(leader.endpoint)
  const body = Buffer.alloc(MESSAGE_BODY_BYTES_MAX, 'x')
  const codes = new Map<number, number>()
  const count = (code: number): number => codes.get(code) ?? 0
  // What came while the member sent its clients away is sent again, as official clients do.
  const send = async (): Promise<void> => {
    const messageId = newMessageId()
    for (;;) {
      try {
        const code = (await client.send(TOPIC, [{ body, messageId }], TIMEOUT_MS)).status?.code ?? 0
        codes.set(code, count(code) + 1)
        return
      } catch (error) {
        if (!isSentAway(error)) throw error
        await sleep(500)
      }
    }
  }
  const flood: Promise<void>[] = []
  for (let n = 0; n < SENDS; n++) {
    flood.push(send())
    await sleep(20)
  }
  await until('some are refused', 60_000, () => count(Code.TOO_MANY_REQUESTS) > 0)
  expect(count(Code.OK)).toBe(0)
  let residentBytes = 0
  await until('the leader tells its memory', 60_000, async () => {
    residentBytes = (await leader.admin.describeMember())?.memoryBytes ?? 0
    return residentBytes > 0
  })
  expect(residentBytes).toBeLessThan(RESIDENT_BYTES_MAX)

  for (const follower of followers) await follower.signal('SIGCONT')
  await Promise.all(flood)
  expect(new Set(codes.keys())).toEqual(new Set([Code.OK, Code.TOO_MANY_REQUESTS]))
  await group.healthy()
  const { summary } = await leader.admin.describeTopic(TOPIC)
  expect(summary.messageCount).toBe(count(Code.OK))
  console.log(`${count(Code.OK)} stored, ${count(Code.TOO_MANY_REQUESTS)} refused, ${residentBytes} resident`)
  client.close()
})

/** The stream was refused by a connection that ends: surely nothing of it was done. Nothing else may fail. */
function isSentAway(error: unknown): boolean {
  // The library words the same reset differently if it arrives while the body is being written.
  return (
    error instanceof BrokerError && /(Stream refused by server|NGHTTP2_REFUSED_STREAM)$/.test(error.message)
  )
}
