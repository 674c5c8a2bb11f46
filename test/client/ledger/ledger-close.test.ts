/** What a client leaves behind in an election or an upload when it closes or gives up. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { LedgerHandle } from '../../../src/client/ledger/ledger.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { type Call, fakeGroup } from '../fake-group.ts'

const GRANT = { token: 7, validMs: 8_000 }
const POSITION = { index: 1, appendedAtMs: 1 }
const CHUNK = Buffer.alloc(2 ** 20)
const never = (): Promise<never> => new Promise(() => {})

function start(answer: (call: Call) => unknown) {
  const group = fakeGroup(answer)
  const count = (name: string): number => group.calls.filter((call) => call.name === name).length
  return { ...group, count, ledger: new LedgerHandle(group.connection, 'l') }
}

test('a writer that closes resigns once, after its signal has aborted', async () => {
  const reasons: unknown[] = []
  const { ledger, connection, timers } = start(({ name }) => {
    if (name === 'Resign') reasons.push(writer.signal.reason)
    return GRANT
  })
  const writer = await ledger.lead()
  await connection.close()
  await writer.resign()
  expect([reasons, timers.timers]).toMatchObject([[{ code: 'CLOSED' }], 0])
})

test('a resignation that the close interrupts resolves when the close has withdrawn the writer', async () => {
  let isWithdrawn = false
  const { ledger, connection, reports } = start(({ name }) => {
    if (name !== 'Resign') return GRANT
    return connection.closed.aborted ? settle().then(() => (isWithdrawn = true)) : never()
  })
  const resigning = (await ledger.lead()).resign()
  void connection.close()
  await resigning
  expect([isWithdrawn, reports]).toEqual([true, []])
})

test.each(['close', 'abort', 'abort close'])(
  'a campaign that arrives after the resignation does not keep the candidate in the queue: %s',
  async (steps) => {
    let isQueued = false
    const { ledger, connection, count } = start(({ name }) => {
      if (name === 'Campaign') return never()
      isQueued = count('Resign') === 1
      return {}
    })
    const abort = new AbortController()
    const leading = ledger.lead({ signal: abort.signal }).catch((error) => error.code)
    await settle()
    if (steps.includes('abort')) abort.abort()
    if (steps.includes('close')) await connection.close()
    expect(await leading).toBe(steps === 'close' ? 'CLOSED' : 'CANCELLED')
    expect([count('Resign') > 0, isQueued]).toEqual([true, false])
  },
)

test('a close sends nothing for a writer that has resigned, or for a refused candidate', async () => {
  const { ledger, connection, count } = start(({ request }) => {
    if (request.label === 'refused') throw new BrokerError('LEDGER_NOT_FOUND', 'missing')
    return GRANT
  })
  await (await ledger.lead()).resign()
  await expect(ledger.lead({ label: 'refused' })).rejects.toMatchObject({ code: 'LEDGER_NOT_FOUND' })
  await connection.close()
  expect(count('Resign')).toBe(1)
})

test.each(['throw', 'abort', 'close'])('an upload is released once: %s', async (end) => {
  const { ledger, connection, calls } = start(() => ({}))
  const abort = new AbortController()
  async function* source() {
    yield* [CHUNK, CHUNK]
    if (end === 'throw') throw new Error('the source failed')
    await never()
  }
  const saving = ledger.saveSnapshot(POSITION, source(), { signal: abort.signal })
  if (end === 'throw') await expect(saving).rejects.toThrow('the source failed')
  await settle()
  if (end === 'abort') abort.abort()
  if (end === 'close') await connection.close()
  await settle()
  const released = { name: 'AbortSnapshot', request: { ledger: 'l', uploadId: calls[0].request.uploadId } }
  expect(calls).toMatchObject([{ name: 'SaveSnapshot' }, released])
  await connection.close()
  expect(calls).toHaveLength(2)
})

test('a broker that cannot release an upload does not change the error, and a saved snapshot is not released', async () => {
  const { ledger, connection, count, reports } = start(({ name, request }) => {
    if (name === 'AbortSnapshot') throw new BrokerError('NOT_IMPLEMENTED', 'no such method')
    if (request.offset > CHUNK.length) throw new BrokerError('LIMIT_REACHED', 'quota')
    return {}
  })
  await ledger.saveSnapshot(POSITION, Buffer.alloc(2 * CHUNK.length))
  const saving = ledger.saveSnapshot(POSITION, Buffer.alloc(3 * CHUNK.length))
  await expect(saving).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
  await connection.close()
  expect([count('AbortSnapshot'), reports]).toEqual([1, []])
})
