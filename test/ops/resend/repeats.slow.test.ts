/** What a resend takes for done: in a re-created topic or ledger, beside a recall, and where no origins were recorded. */
import { expect, test } from 'vitest'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { cutSendRequest } from '../../../src/messaging/send/cut-message.ts'
import { storeMessages } from '../../../src/messaging/classic/message/store-message.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { classicSend } from '../../frontends/classic/message/classic-messages.ts'
import { requestKey } from '../../support/simulated/sim-broker.ts'
import { copyOf } from '../../support/simulated/sim-resend.ts'
import { sortedFileOf } from '../../support/sorted-file.ts'
import { Site } from './site.ts'

const exported = async (from: Site, to: Site): Promise<string[]> =>
  (await to.cluster.export(copyOf(from.sim))).lines

async function forked(): Promise<[old: Site, active: Site]> {
  const old = await Site.start()
  return [old, await old.branch()]
}

/** The lines as a history below level 17 gives them. */
async function exportedEarly(from: Site, to: Site): Promise<string[]> {
  return (await exported(from, to)).map((line) =>
    JSON.stringify({ ...JSON.parse(line), predatesOrigins: true }),
  )
}

/** Stores the lines as a resend below level 17 did, which left no record. */
async function resendUnrecorded({ cluster }: Site, lines: readonly string[]): Promise<void> {
  const file = await sortedFileOf(lines)
  for (const ledger of file.ledgers.keys())
    for await (const { body } of file.entriesOf(ledger))
      await cluster.call('Ledger', 'Append', { ledger, entries: [body] })
  for (const name of file.topics.keys()) {
    const session = { name, session: crypto.randomUUID() }
    await cluster.call('Storage', 'ScanTopic', session)
    const messages = await Array.fromAsync(file.messagesOf(name), ({ stored }) => stored)
    await cluster.call('Storage', 'RestoreMessages', {
      ...session,
      queueId: 0,
      liteTopic: '',
      messages,
      sequence: 1,
      isPending: true,
    })
  }
}

/** The lines as version 1.0.0 writes them. */
function withoutOrigins(lines: readonly string[]): string[] {
  return lines
    .map((line) => JSON.parse(line))
    .map((line) =>
      JSON.stringify({
        ...line,
        version: line.ledger ? 2 : 1,
        origin: undefined,
        predatesOrigins: undefined,
      }),
    )
}

/** With a born time, as a stock client sends. */
async function send({ sim }: Site, name: string, system: object, userProperties = {}) {
  const systemProperties = { messageType: 1, bodyEncoding: 1, bornTimestamp: { seconds: 1 }, ...system }
  const encoded = codecOf('apache.rocketmq.v2.SendMessageRequest').encode({
    messages: [{ topic: { name }, systemProperties, userProperties, body: Buffer.from('a') }],
  })
  return (
    await sim.finish(sim.broker.operations.send(cutSendRequest(encoded, 'client', sim.broker.now())))
  )[0]
}

test('a topic and a ledger that were deleted after a resend get their lines again', async () => {
  const [old, active] = await forked()
  for (const name of ['plain', 'ledger']) await old.write(name, 'a')
  const lines = await exported(old, active)
  await active.cluster.resend(lines)
  await active.propose({ type: 'deleteTopic', name: 'plain' })
  await active.cluster.call('Ledger', 'DeleteLedger', { name: 'ledger' })
  expect(await exported(old, active)).toEqual(lines)
  for (const _ of [1, 2]) await active.cluster.resend(lines, { createsTopics: true })
  for (const name of ['plain', 'ledger']) expect(await active.held(name)).toEqual(['a'])
})

test('a resent recall spares the messages that differ only in a property or a key', async () => {
  const old = await Site.start()
  const delay = {
    messageId: 'ID',
    messageType: TOPIC_TYPES.DELAY,
    deliveryTimestamp: { seconds: old.dueMs / 1_000 },
  }
  const first = await send(old, 'delayed', delay, { order: '1' })
  await send(old, 'delayed', delay, { order: '2' })
  await send(old, 'delayed', { ...delay, keys: ['key'] }, { order: '1' })
  const active = await old.branch()
  await old.recall(first)
  await active.cluster.resend(await exported(old, active))
  expect([old, active].map(({ sim }) => sim.broker.machine.timers.count)).toEqual([2, 2])
})

test('sends that were resent below level 17 are recognized', async () => {
  const [old, active] = await forked()
  for (const messageId of ['A', 'B']) await send(old, 'plain', { messageId })
  for (const _ of [1, 2]) await old.write('mqtt', 'a')
  await send(active, 'plain', { messageId: 'C' })
  await active.write('mqtt', 'a')
  const lines = await exportedEarly(old, active)
  await resendUnrecorded(active, lines)

  for (const file of [lines, withoutOrigins(lines), await exportedEarly(old, active)])
    expect(await active.cluster.resend(file)).toMatchObject({ sent: 0, present: 4 })
})

test.each(['jms', 'ledger'])('a repeat after the upgrade stores nothing twice in "%s"', async (name) => {
  const [old, active] = await forked()
  for (const body of ['a', 'b']) await old.write(name, body)
  const lines = await exportedEarly(old, active)
  await resendUnrecorded(active, lines.slice(0, 1))
  for (const file of [lines, withoutOrigins(lines), await exportedEarly(old, active)])
    await expect(active.cluster.resend(file)).rejects.toThrow('holds the content of line 1')
  await active.cluster.resend(lines.slice(1))
  expect(await active.held(name)).toEqual(['a', 'b'])
  await active.cluster.resend(lines, { allowsDuplicates: true })
  await active.cluster.resend(lines)
  expect(await active.held(name)).toEqual(['a', 'b', 'a'])
})

test('a line with an origin raises no doubt, although its file also has older lines', async () => {
  const [old, active] = await forked()
  for (const body of ['a', 'b']) await old.write('jms', body)
  const [early, lines] = [await exportedEarly(old, active), await exported(old, active)]
  await resendUnrecorded(active, early.slice(1))
  await expect(active.cluster.resend(early)).rejects.toThrow('holds the content of line 2')
  expect(await active.cluster.resend([early[0], lines[1]])).toMatchObject({ sent: 2 })
})

test('an older file that is first resent after the upgrade can be interrupted between equal lines', async () => {
  const [old, active] = await forked()
  for (const _ of [1, 2, 3]) await old.write('ledger', 'a')
  await old.write('jms', 'a')
  await active.write('ledger', 'a')
  const [message, ...entries] = withoutOrigins(await exportedEarly(old, active))
  await active.cluster.resend([message, ...entries.slice(0, 2)])
  for (const _ of [1, 2]) await active.cluster.resend([message, message, ...entries])
  expect([(await active.held('jms')).length, (await active.held('ledger')).length]).toEqual([2, 4])
})

test.each(['shared', 'resent'])(
  'in a file from below level 17, an equal message that was %s does not stand for a lost one',
  async (how) => {
    const sendClassic = ({ sim }: Site) => {
      const fields = { topic: 'plain', queueId: 0, requestKey: requestKey(), nowMs: sim.broker.storeTime() }
      return sim.finish(sim.broker.classic.send(storeMessages(classicSend({}, fields))))
    }
    const old = await Site.start()
    if (how === 'shared') await sendClassic(old)
    const active = await old.branch()
    for (const _ of how === 'shared' ? [1] : [1, 2]) await sendClassic(old)
    const lines = await exportedEarly(old, active)
    await resendUnrecorded(active, lines.slice(0, -1))
    for (const file of [lines, lines.slice(-1)])
      await expect(active.cluster.resend(file)).rejects.toThrow('--allow-duplicates')
    await active.cluster.resend(lines.slice(-1), { allowsDuplicates: true })
    expect(await active.held('plain')).toEqual(['body', 'body'])
  },
)

test.each(['a client', 'a forgotten resend'])(
  'in a file from below level 17, equal ledger entries of %s stop a resend before anything is stored',
  async (source) => {
    const old = await Site.start()
    await old.write('ledger', 'b')
    const earlier = await old.branch()
    await send(old, 'plain', { messageId: 'A' })
    for (const body of ['a', 'a', 'b']) await old.write('ledger', body)
    const lines = await exportedEarly(old, earlier)
    if (source === 'a client') for (const _ of [1, 2]) await earlier.write('ledger', 'a')
    else await resendUnrecorded(earlier, lines.slice(1, 3))
    const active = await earlier.branch()
    await expect(active.cluster.resend(lines)).rejects.toThrow('"ledger" holds the content of line 2')
    expect(await active.held('plain')).toEqual([])
    await active.cluster.resend(lines.toSpliced(1, 2))
    expect(await active.held('ledger')).toEqual(['b', 'a', 'a', 'b'])
  },
)

test.each(['purged', 'deleted'])(
  'an export brings back the shared messages and entries that the cluster has %s',
  async (how) => {
    const old = await Site.start()
    for (const kind of ['plain', 'plain', 'jms', 'fifo', 'forwarded', 'ledger', 'ledger'])
      await old.write(kind, 'a')
    await old.sim.run(2_000, 250)
    const active = await old.branch()
    expect(await exported(old, active)).toEqual([])
    await active.purge('copies')
    for (const name of ['plain', 'jms'])
      await (how === 'purged' ? active.purge(name) : active.propose({ type: 'deleteTopic', name }))
    await (how === 'purged'
      ? active.purge('ledger')
      : active.cluster.call('Ledger', 'DeleteLedger', { name: 'ledger' }))
    expect((await active.cluster.export({ ...copyOf(old.sim), skipsDeleted: true })).lines).toEqual([])
    for (const _ of [1, 2]) await active.cluster.resend(await exported(old, active), { createsTopics: true })
    for (const name of ['plain', 'ledger']) expect(await active.held(name), name).toEqual(['a', 'a'])
    for (const name of ['jms', 'fifo', 'copies']) expect(await active.held(name), name).toEqual(['a'])
  },
)
