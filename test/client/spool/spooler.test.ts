/** Spooling and resending, against members in memory and the simulated disk. */
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { MESSAGE_BODY_BYTES_MAX } from '../../../src/base/limits.ts'
import type { RejectedSend } from '../../../src/client/api/client-api.ts'
import { prepareSend } from '../../../src/client/send/send.ts'
import { RESENDS_MAX } from '../../../src/client/spool/resender.ts'
import { BLOCK_BYTES, SpoolStore } from '../../../src/client/spool/spool-store.ts'
import { Spooler } from '../../../src/client/spool/spooler.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import type { SendMessageRequest } from '../../../src/rpc/generated/apache-service.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { SimDisk, SimDiskError } from '../../support/simulated/sim-disk.ts'
import { dropped, fakeGroup, OK } from '../fake-group.ts'
import { until } from '../../support/simulated/stepped-clock.ts'

/** A client whose broker starts out down, refuses the id `bad`, and does not deduplicate. */
async function start(disk: SimDisk, clientId = 'first', bytesMax = 10_000 * BLOCK_BYTES, initial = {}) {
  const broker = {
    isUp: false,
    refusal: 0,
    busyAddress: '',
    deniedPrefix: '-',
    denial: Code.UNAUTHORIZED as number,
    /** The broker answers a denied topic only once this has resolved. */
    answering: Promise.resolve() as Promise<unknown>,
    refusalsLeft: Infinity,
    stored: [] as string[],
    requests: 0,
    bodyBytesMax: MESSAGE_BODY_BYTES_MAX,
    ...initial,
  }
  const group = fakeGroup(({ address, name, request, options }) => {
    if (!broker.isUp) throw dropped()
    if (name === 'Telemetry')
      return [{ status: OK, settings: { publishing: { maxBodySize: broker.bodyBytesMax } } }]
    broker.requests++
    if (address === broker.busyAddress) return { status: { code: Code.TOO_MANY_REQUESTS, message: 'busy' } }
    if (broker.refusal !== 0) return { status: { code: broker.refusal, message: 'refused' } }
    const { messages } = request as SendMessageRequest
    if (messages[0]?.topic?.name?.startsWith(broker.deniedPrefix) === true && broker.refusalsLeft-- > 0) {
      group.clock.now += 400
      return broker.answering.then(() => ({ status: { code: broker.denial, message: 'denied' } }))
    }
    const ids = messages.map((message) => message.systemProperties?.messageId)
    if (ids.includes('bad')) return { status: { code: 40_004, message: 'illegal tag' } }
    broker.stored.push(...ids.map((id) => `${options.metadata?.['x-mq-client-id']}/${id}`))
    return { status: OK, entries: ids.map((messageId) => ({ messageId, offset: 0 })) }
  })
  const store = await SpoolStore.open(disk, bytesMax)
  const spooler = new Spooler(group.connection, { store, directory: 'spool', afterMs: 3_000 })
  const send = async (id: string, topic = 'orders', bytes = id.length): Promise<string | undefined> =>
    (
      await spooler.send(
        prepareSend(clientId, topic, [{ body: id.padEnd(bytes) }], () => id),
        undefined,
      )
    )[0]?.status
  const sendInGroups = async (...messages: [messageId: string, messageGroup: string][]) => {
    const batch = messages.map(([messageId, messageGroup]) => ({ body: 'm', messageId, messageGroup }))
    const prepared = prepareSend(clientId, 'orders', batch, () => '')
    return (await spooler.send(prepared, undefined))[0]?.status
  }
  const close = (): Promise<void> => {
    void group.connection.close()
    return spooler.stopped()
  }
  const rejected = async (): Promise<RejectedSend[]> => {
    const all: RejectedSend[] = []
    for await (const one of spooler.rejected()) all.push(one)
    return all
  }
  const recover = (): Promise<void> => {
    broker.isUp = true
    return spooler.flush()
  }
  onTestFinished(close)
  return { ...group, broker, spooler, send, sendInGroups, close, rejected, recover }
}

test('a send never overtakes the backlog, and goes directly once the spool is empty', async () => {
  const client = await start(new SimDisk())
  expect(await client.send('1')).toBe('spooled')
  client.broker.isUp = true
  expect(await client.send('2')).toBe('spooled')
  await client.spooler.flush()
  expect(await client.send('3')).toBe('stored')
  expect(client.broker.stored).toEqual(['first/1', 'first/2', 'first/3'])
  expect(client.spooler.status()).toMatchObject({ pending: 0, bytes: 0 })
})

test('a send is not spooled ahead of an earlier one of its message group that still tries the broker', async () => {
  const answering = Promise.withResolvers<void>()
  const client = await start(new SimDisk(), 'first', undefined, {
    isUp: true,
    deniedPrefix: 'orders',
    denial: Code.HA_NOT_AVAILABLE,
    refusalsLeft: 1,
    answering: answering.promise,
  })
  const first = client.sendInGroups(['a1', 'a'])
  await until(() => client.broker.refusalsLeft === 0)
  client.broker.isUp = false
  expect(await client.send('other', 'invoices')).toBe('spooled')
  const second = client.sendInGroups(['a2', 'a'])
  answering.resolve()
  expect(await Promise.all([first, second])).toEqual(['spooled', 'spooled'])
  await client.recover()
  expect(client.broker.stored.filter((id) => id !== 'first/other')).toEqual(['first/a1', 'first/a2'])
})

test('spooled sends stay pending while the credentials are refused', async () => {
  const client = await start(new SimDisk())
  expect(await client.send('1')).toBe('spooled')
  Object.assign(client.broker, { isUp: true, refusal: Code.UNAUTHORIZED })
  await until(() => client.reports.some(({ code }) => code === 'UNAUTHENTICATED'))
  expect(client.spooler.status()).toMatchObject({ pending: 1, rejected: 0 })
  client.broker.refusal = 0
  await client.spooler.flush()
  expect(client.broker.stored).toEqual(['first/1'])
})

const DENIALS = [
  ['without permission', Code.UNAUTHORIZED, 'UNAUTHENTICATED'],
  ['at its quota', Code.TOO_MANY_REQUESTS, 'BUSY'],
  ['whose broker group is down', Code.HA_NOT_AVAILABLE, 'UNAVAILABLE'],
  ['that needs a newer broker', Code.NOT_IMPLEMENTED, 'NOT_IMPLEMENTED'],
] as const

test.each(DENIALS)(
  'a topic %s keeps its sends in order, and blocks no other topic',
  async (_, denial, code) => {
    const client = await start(new SimDisk())
    const ids = Array.from({ length: 200 }, (_, i) => `denied${i}`)
    for (const id of ids) await client.send(id, 'denied')
    await client.send('behind')
    Object.assign(client.broker, { isUp: true, deniedPrefix: 'denied', denial })
    await until(() => client.broker.stored.length === 1)
    await client.send('last', 'denied')
    await client.send('later')
    await until(() => client.broker.stored.length === 2)
    expect(client.broker.stored).toEqual(['first/behind', 'first/later'])
    await until(() => client.reports.at(-1)?.code === code)

    client.broker.deniedPrefix = '-'
    await client.spooler.flush()
    expect(client.broker.stored.slice(2)).toEqual([...ids, 'last'].map((id) => `first/${id}`))
    expect(client.spooler.status()).toMatchObject({ pending: 0, rejected: 0 })
  },
)

test.each(DENIALS)('a topic %s that has filled the spool refuses no other topic', async (_, denial) => {
  const client = await start(new SimDisk(), 'first', BLOCK_BYTES)
  await client.send('1', 'denied')
  Object.assign(client.broker, { isUp: true, deniedPrefix: 'denied', denial })
  await expect(client.send('2', 'denied')).rejects.toMatchObject({ code: 'SPOOL_FULL' })
  expect(await client.send('3')).toBe('stored')
})

test('beside a topic at its quota, other topics bypass the spool, also after a restart', async () => {
  const disk = new SimDisk()
  for (const clientId of ['first', 'second'.repeat(1_000), 'third']) {
    const client = await start(disk, clientId)
    Object.assign(client.broker, { isUp: true, deniedPrefix: 'full', denial: Code.TOO_MANY_REQUESTS })
    expect(await client.send(clientId.slice(0, 1), 'full')).toBe('spooled')
    await until(() => client.reports.at(-1)?.code === 'BUSY')
    expect(await client.send('other')).toBe('stored')
    await client.close()
  }
  const last = await start(disk)
  await last.recover()
  expect(last.broker.stored.map((id) => id.at(-1))).toEqual(['f', 's', 't'])
})

test('during an outage, the first send to another topic does not wait for the broker', async () => {
  const client = await start(new SimDisk())
  await client.send('1')
  client.broker.isUp = true
  expect(await client.send('2', 'other')).toBe('spooled')
  await client.spooler.flush()
  expect(await client.send('3', 'other')).toBe('stored')
})

test('topics whose retries hang hold few calls, and leave room for a new backlog', async () => {
  const client = await start(new SimDisk())
  for (let i = 0; i < 20; i++) await client.send(`m${i}`, `denied${i}`)
  await until(() => client.reports.length > 60)
  const answering = once(client.connection.closed, 'abort')
  Object.assign(client.broker, { isUp: true, deniedPrefix: 'denied', answering })
  await until(() => client.broker.requests === RESENDS_MAX)
  expect(await client.send('behind')).toBe('spooled')
  await until(() => client.broker.stored.length === 1)
  expect(client.broker.requests).toBe(RESENDS_MAX + 1)
})

test('a busy topic is retried with one send a pause, each time at the next member', async () => {
  const client = await start(new SimDisk())
  Object.assign(client.broker, { isUp: true, refusal: Code.TOO_MANY_REQUESTS })
  for (const id of ['1', '2', '3']) await client.send(id)
  await until(() => client.reports.length > 0)
  client.calls.length = client.reports.length = 0
  await until(() => client.reports.length >= 4)
  expect(client.calls.length).toBeLessThanOrEqual(client.reports.length + 1)
  expect(new Set(client.calls.map(({ address }) => address)).size).toBe(3)
  for (const { request } of client.calls) expect((request as SendMessageRequest).messages).toHaveLength(1)
})

test('the retries of a busy topic do not move other calls to another member, which may be silent', async () => {
  const client = await start(new SimDisk())
  Object.assign(client.broker, { isUp: true, deniedPrefix: 'full', denial: Code.TOO_MANY_REQUESTS })
  await client.send('1', 'full')
  const addresses = new Set<string>()
  while (client.reports.length < 6) {
    addresses.add(await client.connection.run({}, async (_, __, address) => address))
    await settle()
  }
  expect(addresses.size).toBe(1)
})

test('a backlog leaves a busy member after one refusal', async () => {
  const disk = new SimDisk()
  const first = await start(disk)
  for (const id of ['1', '2', '3']) await first.send(id)
  await first.close()
  const client = await start(disk)
  client.broker.busyAddress = await client.connection.run({}, async (_, __, address) => address)
  await client.recover()
  expect(client.broker.stored).toEqual(['first/1', 'first/2', 'first/3'])
  expect(client.reports.map(({ code }) => code)).toEqual(['BUSY'])
})

test('a send that was unreadable at the start is set aside, and not stored out of order', async () => {
  const disk = new SimDisk()
  const first = await start(disk)
  for (const id of ['1', '2', '3']) await first.send(id)
  await first.close()
  let reads = 0
  disk.hook = ({ kind }) => {
    if (kind === 'read' && ++reads === 2) throw new SimDiskError('EIO')
  }
  const client = await start(disk)
  await client.recover()
  expect(client.broker.stored).toEqual(['first/1', 'first/3'])
  expect(await client.rejected()).toMatchObject([{ code: 'SPOOL_DAMAGED', messages: [{ messageId: '2' }] }])
})

test('no send overtakes a refused one if the permission is granted during the suspension', async () => {
  const client = await start(new SimDisk())
  const ids = Array.from({ length: 200 }, (_, i) => `m${i}`)
  for (const id of ids) await client.send(id, 'denied')
  Object.assign(client.broker, { deniedPrefix: 'denied', refusalsLeft: 1 })
  await client.recover()
  expect(client.broker.stored).toEqual(ids.map((id) => `first/${id}`))
})

test('a send passes refused topics whose refusals take longer than their suspension', async () => {
  const client = await start(new SimDisk())
  for (let i = 0; i < 5 * 64; i++) await client.send(`m${i}`, `denied${Math.floor(i / 64)}`)
  await client.send('behind')
  Object.assign(client.broker, { isUp: true, deniedPrefix: 'denied' })
  await until(() => client.broker.stored.length > 0)
  expect(client.broker.stored).toEqual(['first/behind'])
})

test('after a restart, sends keep their order and the client id that deduplicates them', async () => {
  const disk = new SimDisk()
  const first = await start(disk)
  await first.send('1')
  await first.send('2')
  await first.close()
  await expect(first.send('late')).rejects.toMatchObject({ code: 'CLOSED', outcome: 'none' })
  await expect(first.spooler.flush()).rejects.toMatchObject({ code: 'CLOSED' })
  const second = await start(disk, 'second')
  await second.send('3')
  await second.recover()
  expect(second.broker.stored).toEqual(['first/1', 'first/2', 'second/3'])
})

test('a backlog of alternating topics is resent in batches, in order within each topic', async () => {
  const client = await start(new SimDisk())
  const ids = Array.from({ length: 200 }, (_, i) => `${i % 2 === 0 ? 'a' : 'b'}${i}`)
  for (const id of ids) await client.send(id, id.slice(0, 1))
  await client.recover()
  for (const topic of ['a', 'b']) {
    const expected = ids.filter((id) => id.startsWith(topic)).map((id) => `first/${id}`)
    expect(client.broker.stored.filter((id) => id.startsWith(`first/${topic}`))).toEqual(expected)
  }
  expect(client.broker.requests).toBeLessThan(12)
})

test('a refused send is reported and kept, and blocks nothing', async () => {
  const disk = new SimDisk()
  const client = await start(disk)
  for (const id of ['1', '2', 'bad', '3']) await client.send(id)
  await client.recover()
  expect(client.broker.stored).toEqual(['first/1', 'first/2', 'first/3'])
  expect(client.reports.at(-1)?.message).toMatch(/spool\/0+3\.BAD_REQUEST\.rejected: illegal tag/)
  await expect(client.send('bad')).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  await client.close()

  const [rejected, ...others] = await (await start(disk)).rejected()
  const messages = [{ messageId: 'bad', body: Buffer.from('bad') }]
  expect([rejected, ...others]).toMatchObject([{ code: 'BAD_REQUEST', topic: 'orders', messages }])
  await rejected?.discard()
  expect(disk.paths()).toEqual([])
})

test('a corrupt or missing file is reported, and blocks nothing', async () => {
  const disk = new SimDisk()
  const client = await start(disk)
  for (const id of ['1', '2', '3', '4']) await client.send(id)
  const [, second = '', third = ''] = disk.paths()
  disk.edit(second, (bytes) => bytes.subarray(0, -1))
  disk.lose(third)
  await client.recover()
  expect(client.broker.stored).toEqual(['first/1', 'first/4'])
  expect(client.reports.filter(({ code }) => code === 'SPOOL_DAMAGED')).toHaveLength(2)
  expect((await client.rejected()).map(({ code }) => code)).toEqual(['SPOOL_DAMAGED', 'SPOOL_DAMAGED'])
})

test('a rejected send holds up its message group until it is discarded, also after a restart', async () => {
  const disk = new SimDisk()
  const first = await start(disk)
  await first.sendInGroups(['a1', 'a'])
  await first.sendInGroups(['bad', 'a'])
  await first.sendInGroups(['b1', 'b'])
  await first.sendInGroups(['a3', 'a'], ['c1', 'c'])
  await first.sendInGroups(['c2', 'c'])
  await first.sendInGroups(['b2', 'b'])
  await first.recover()
  expect(first.broker.stored).toEqual(['first/a1', 'first/b1', 'first/b2'])
  expect(first.spooler.status()).toMatchObject({ pending: 2, rejected: 1 })
  expect(first.reports.at(-1)?.message).toContain('its message group waits')
  await first.close()

  const second = await start(disk, 'first', undefined, { isUp: true })
  expect(second.reports).toMatchObject([{ message: expect.stringContaining('1 message group') }])
  expect(await second.sendInGroups(['a4', 'a'])).toBe('spooled')
  await second.spooler.flush()
  expect(second.broker.stored).toEqual([])
  await (await second.rejected())[0]?.discard()
  await second.spooler.flush()
  expect(second.broker.stored).toEqual(['first/a3', 'first/c1', 'first/c2', 'first/a4'])
  expect(await second.sendInGroups(['a5', 'a'])).toBe('stored')
})

test('only a repeat of the rejected send passes it, so a message group keeps its order', async () => {
  const client = await start(new SimDisk())
  await client.sendInGroups(['1', 'a'])
  client.broker.refusal = Code.TOPIC_NOT_FOUND
  await client.recover()
  client.broker.refusal = 0
  expect(await client.sendInGroups(['2', 'a'])).toBe('spooled')
  expect(await client.sendInGroups(['1', 'a'])).toBe('stored')
  await (await client.rejected())[0]?.discard()
  await client.spooler.flush()
  expect(client.broker.stored).toEqual(['first/1', 'first/2'])
})

test('a corrupt send holds up the later sends of its message group, and not the earlier ones', async () => {
  const disk = new SimDisk()
  const client = await start(disk)
  for (const id of ['1', '2', '3']) await client.sendInGroups([id, 'a'])
  await client.sendInGroups(['4', 'b'])
  await client.close()
  disk.edit(disk.paths()[1] ?? '', (bytes) => bytes.subarray(0, -1))
  const later = await start(disk, 'first', undefined, { isUp: true })
  await later.recover()
  expect(later.broker.stored).toEqual(['first/1', 'first/4'])
})

test('a file that cannot be deleted is not sent again', async () => {
  const disk = new SimDisk()
  const client = await start(disk)
  await client.send('1')
  let failures = 3
  disk.hook = ({ kind }) => {
    if (kind === 'remove' && failures-- > 0) throw new SimDiskError('EROFS')
  }
  await client.recover()
  expect(client.broker.stored).toEqual(['first/1'])
  expect(client.reports.filter(({ code }) => code === 'SPOOL_FAILED')).toHaveLength(3)
})

test('a full spool keeps the unknown outcome of the attempts before it', async () => {
  const client = await start(new SimDisk(), 'first', BLOCK_BYTES)
  const results = await Promise.allSettled([client.send('1'), client.send('2')])
  expect(results.filter(({ status }) => status === 'rejected')).toMatchObject([
    { reason: { code: 'SPOOL_FULL', outcome: 'unknown' } },
  ])
  await expect(client.send('3')).rejects.toMatchObject({ code: 'SPOOL_FULL', outcome: 'none' })
})

const LARGE = 5 * 2 ** 20

test('a body above the default limit is refused during an outage, without a wait, and nothing is spooled', async () => {
  const client = await start(new SimDisk())
  await expect(client.send('large', 'orders', LARGE)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    outcome: 'none',
    message: expect.stringContaining('messages.bodyBytesMax'),
  })
  expect(client.clock.now).toBe(0)
  expect(client.spooler.status()).toMatchObject({ pending: 0, rejected: 0 })
  expect(await client.send('largest', 'orders', MESSAGE_BODY_BYTES_MAX)).toBe('spooled')
})

test('a body above the limit is refused instead of queueing behind the backlog of its topic', async () => {
  const client = await start(new SimDisk())
  Object.assign(client.broker, { isUp: true, refusal: Code.TOO_MANY_REQUESTS, bodyBytesMax: LARGE })
  expect(await client.send('1')).toBe('spooled')
  await expect(client.send('2', 'orders', LARGE + 1)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect(await client.send('3', 'orders', LARGE)).toBe('spooled')
})

test('a raised limit that was learnt with a small send applies during an outage, and after a restart', async () => {
  const disk = new SimDisk()
  const first = await start(disk)
  await settle()
  first.clock.now += 1_000
  Object.assign(first.broker, { isUp: true, bodyBytesMax: LARGE })
  expect(await first.send('small')).toBe('stored')
  await settle()
  first.broker.isUp = false
  expect(await first.send('1', 'orders', LARGE)).toBe('spooled')
  await first.close()
  const second = await start(disk, 'second')
  expect(await second.send('2', 'orders', LARGE)).toBe('spooled')
  await expect(second.send('3', 'orders', LARGE + 1)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
})

test('a limit that is raised applies at once, and one that is lowered within a minute, also after a restart', async () => {
  const disk = new SimDisk()
  const client = await start(disk)
  client.broker.isUp = true
  await client.send('1')
  await settle()
  client.broker.bodyBytesMax = LARGE
  expect(await client.send('2', 'orders', LARGE)).toBe('stored')
  client.broker.bodyBytesMax = MESSAGE_BODY_BYTES_MAX
  await client.send('3')
  client.clock.now += 60_000
  await client.send('4')
  await settle()
  client.broker.isUp = false
  await expect(client.send('5', 'orders', LARGE)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  await client.close()
  expect(await disk.list('.')).toEqual([])
})

test('a send that is aborted while the limit is asked for is cancelled, not refused', async () => {
  const client = await start(new SimDisk())
  const send = prepareSend('first', 'orders', [{ body: Buffer.alloc(LARGE) }], () => 'id')
  await expect(client.spooler.send(send, AbortSignal.abort())).rejects.toMatchObject({ code: 'CANCELLED' })
})

test('a client that starts while the broker is up knows the limit before its first send', async () => {
  const client = await start(new SimDisk(), 'first', undefined, { isUp: true, bodyBytesMax: LARGE })
  await settle()
  client.broker.isUp = false
  expect(await client.send('1', 'orders', LARGE)).toBe('spooled')
})

test('a body above the limit of the member that answers is offered to the broker group of its topic, and never spooled', async () => {
  const client = await start(new SimDisk(), 'first', undefined, { isUp: true })
  expect(await client.send('1', 'orders', LARGE)).toBe('stored')
  client.broker.refusal = Code.PROXY_TIMEOUT
  await expect(client.send('2', 'orders', LARGE)).rejects.toMatchObject({
    code: 'UNAVAILABLE',
    outcome: 'unknown',
  })
  expect(client.spooler.status().pending).toBe(0)
})
