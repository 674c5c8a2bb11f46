/** Both clients leave a member that neither answers nor fails, without giving up its answer. */
import { describe, expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { BACKUP_AFTER_MS } from '../../../src/client/calls/backup-attempt.ts'
import { Connection } from '../../../src/client/calls/connection.ts'
import { AddressBook, parseEndpoints } from '../../../src/client/calls/endpoints.ts'
import { GroupConsumer } from '../../../src/client/consume/consumer.ts'
import { FailoverClient } from '../../../src/client/tools/failover-client.ts'
import { prepareSend } from '../../../src/client/send/send.ts'
import { transmit } from '../../../src/client/send/transmit.ts'
import { BACKUP_HEADER } from '../../../src/rpc/backup-header.ts'
import type { MessagingServiceCalls } from '../../../src/rpc/generated/apache-service.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { ADDRESSES, dropped, fakeGroup, OK, refused } from '../fake-group.ts'

const [A, B] = ADDRESSES
const STORED = { status: OK, entries: [{ messageId: 'M1', offset: 4 }] }

/** A group whose calls stay pending until `end` gives the n-th its answer or error. */
function heldGroup() {
  const held: ((result: object) => void)[] = []
  const group = fakeGroup(
    () =>
      new Promise((resolve, reject) =>
        held.push((result) => (result instanceof Error ? reject : resolve)(result)),
      ),
  )
  return {
    ...group,
    asked: () => group.calls.map(({ address }) => address),
    end: (n: number, result: object) => {
      held[n]?.(result)
      return settle()
    },
  }
}

type Send = () => Promise<unknown>

function exported({ connection }: ReturnType<typeof heldGroup>): Send {
  return () =>
    transmit(
      connection,
      prepareSend('producer', 'orders', [{ body: 'x' }], () => 'M1'),
      {},
    )
}

function ofCli({ connection, timers }: ReturnType<typeof heldGroup>): Send {
  const open = (address: string) => {
    const channels = connection.options.open(address)
    return { ...channels.messaging, close: () => channels.close(), [Symbol.asyncDispose]: async () => {} }
  }
  const client = new FailoverClient<MessagingServiceCalls>(ADDRESSES, '', open, timers)
  return () => client.call('SendMessage', {}, { timeoutMs: 10_000, allowsBackup: true })
}

describe.each([
  ['the exported client', exported],
  ['the CLI', ofCli],
])('%s', (_, senderOf) => {
  async function unanswered() {
    const group = heldGroup()
    const send = senderOf(group)
    const result = send().catch((error: unknown) => error)
    await settle()
    group.timers.advance(BACKUP_AFTER_MS)
    return { ...group, send, result }
  }

  test.each([0, 1])('stays with attempt %i if it answers first, and cancels the other', async (winner) => {
    const { asked, calls, end, send, result } = await unanswered()
    expect(calls[1]?.request).toEqual(calls[0]?.request)
    await end(winner, STORED)
    expect(await result).not.toBeInstanceOf(Error)
    expect(calls[1 - winner]?.options.signal?.aborted).toBe(true)
    await end(1 - winner, STORED)
    void send()
    await settle()
    expect(asked()).toEqual([A, B, ADDRESSES[winner]])
  })

  test.each([0, 1])('waits for the other attempt if attempt %i fails', async (loser) => {
    const { asked, end, result } = await unanswered()
    await end(loser, dropped())
    await end(1 - loser, STORED)
    expect(await result).not.toBeInstanceOf(Error)
    expect(asked()).toEqual([A, B])
  })

  test.each([
    ['unknown', dropped()],
    ['none', refused()],
  ])('reports a refusal with the outcome %s of the backup', async (outcome, error) => {
    const { end, result } = await unanswered()
    await end(0, new BrokerError('FORBIDDEN', 'no'))
    await end(1, error)
    expect(await result).toMatchObject({ code: 'FORBIDDEN', outcome })
  })

  test('makes one backup for a send, and closes a connection that timed out', async () => {
    const { asked, closed, end, timers } = await unanswered()
    await end(0, new BrokerError('TIMEOUT', 'late', { outcome: 'unknown' }))
    await end(1, dropped())
    timers.advance(10 * BACKUP_AFTER_MS)
    expect([asked(), closed[0]]).toEqual([[A, B, B], A])
  })

  test('marks only the backup attempt', async () => {
    const marks = (await unanswered()).calls.map(({ options }) => options.metadata?.[BACKUP_HEADER])
    expect(marks).toEqual([undefined, '1'])
  })

  test('leaves no timer after a timely answer', async () => {
    const group = heldGroup()
    await Promise.all([senderOf(group)(), settle().then(() => group.end(0, STORED))])
    expect(group.timers.timers).toBe(0)
  })
})

test('a receive has no backup, whose cancellation would release the messages of both attempts', () => {
  const { asked, connection, timers } = heldGroup()
  void new GroupConsumer(connection, { topic: 't', group: 'g' }).receive({ waitMs: 0 })
  timers.advance(10 * BACKUP_AFTER_MS)
  expect(asked()).toEqual([A])
})

test('a client with one address makes no backup', async () => {
  const group = heldGroup()
  const connection = new Connection({ ...group.connection.options, book: new AddressBook(parseEndpoints(A)) })
  const result = exported({ ...group, connection })()
  await settle()
  group.timers.advance(BACKUP_AFTER_MS)
  await group.end(0, STORED)
  expect(await result).toMatchObject([{ status: 'stored' }])
  expect(group.asked()).toEqual([A])
})
