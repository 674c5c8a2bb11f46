/** How a spooler asks for the broker's body limit, beside silent members and a client that closes. */
import { EventEmitter, once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { MIB } from '../../../src/base/units.ts'
import { prepareSend } from '../../../src/client/send/send.ts'
import { SpoolStore } from '../../../src/client/spool/spool-store.ts'
import { Spooler } from '../../../src/client/spool/spooler.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'
import { ADDRESSES, dropped, fakeGroup, OK } from '../fake-group.ts'

const RAISED_BYTES = 5 * MIB

/** The member at `answering` stores sends and has a raised limit. The others are silent until their call is aborted. */
async function start(answering: string | undefined) {
  const group = fakeGroup(async ({ address, name, options: { signal } }) => {
    if (address !== answering) {
      if (signal !== undefined) await once(signal, 'abort')
      throw dropped()
    }
    return name === 'Telemetry'
      ? [{ status: OK, settings: { publishing: { maxBodySize: RAISED_BYTES } } }]
      : { status: OK, entries: [{ messageId: 'id', offset: 0 }] }
  })
  onTestFinished(() => group.connection.close())
  const disk = new SimDisk()
  const store = await SpoolStore.open(disk, 100 * MIB)
  const spooler = new Spooler(group.connection, { store, directory: 'spool', afterMs: 3_000 })
  const send = (bytes: number) =>
    spooler.send(
      prepareSend('client', 'orders', [{ body: Buffer.alloc(bytes) }], () => 'id'),
      undefined,
    )
  return { ...group, disk, spooler, send }
}

test('the first answer about the limit cancels the questions to silent members', async () => {
  const client = await start(ADDRESSES[0])
  expect(await client.send(RAISED_BYTES)).toMatchObject([{ status: 'stored' }])
  const silent = client.calls.filter(({ address }) => address !== ADDRESSES[0])
  expect(silent.map(({ options }) => options.signal?.aborted)).toEqual([true, true])
})

test('a send whose client closes while the limit is asked for fails as closed, and is not refused', async () => {
  const client = await start(undefined)
  const sending = client.send(RAISED_BYTES)
  await client.connection.close()
  await expect(sending).rejects.toMatchObject({ code: 'CLOSED', outcome: 'none' })
})

test('a closed spooler has not stopped until the limit that it learnt is written', async () => {
  const client = await start(ADDRESSES[0])
  const events = new EventEmitter()
  const [writing, released] = [once(events, 'writing'), once(events, 'released')]
  client.disk.hook = async () => {
    events.emit('writing')
    await released
  }
  await client.send(1)
  await writing
  await client.connection.close()
  const stopped = client.spooler.stopped().then(() => client.disk.paths())
  await settle()
  events.emit('released')
  expect(await stopped).toEqual([`body-limit.${RAISED_BYTES}`])
})
