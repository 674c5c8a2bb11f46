/** The five sentences at the head of `src/ops/resend/resend.ts`. The oracle knows only what the clients wrote, and in which history. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { Prng } from '../../../src/base/prng.ts'
import { queueToken } from '../../../src/broker/classic/message-token.ts'
import { groupRequest, requestKey } from '../../support/simulated/sim-broker.ts'
import { copyOf, linesAfter } from '../../support/simulated/sim-resend.ts'
import { Site, SMALL, TOPICS } from './site.ts'

type Write = readonly [kind: string, body: string]

const NAMES = [...TOPICS, 'ledger']
const STORED_KINDS = NAMES.filter((name) => name !== 'copies')
const KINDS = [...STORED_KINDS, 'recalled', 'rolledBack']
const READ_TOPICS = ['plain', 'chosen', 'fifo', 'priority', 'committed', 'copies', 'mqtt']

const nameOf = (line: string): string | undefined => JSON.parse(line).topic ?? JSON.parse(line).ledger
const previews = (lines: readonly string[]): string[] => lines.map((line) => JSON.parse(line).preview)
const bodiesOf = (writes: readonly Write[], name: string): string[] =>
  writes.flatMap(([kind, body]) => (kind === (name === 'copies' ? 'forwarded' : name) ? body : []))
const exported = async (from: Site, to: Site, skipsDeleted = false): Promise<string[]> =>
  (await to.cluster.export({ ...copyOf(from.sim), skipsDeleted })).lines

/** One write of each kind, and `extra` of random kinds. */
async function writeSome(site: Site, prng: Prng, extra: number): Promise<Write[]> {
  const kinds = [
    ...KINDS,
    ...Array.from({ length: extra }, () => prng.pick([prng.pick(KINDS), 'plain', 'ledger'])),
  ]
  const writes = kinds.map((kind): Write => [kind, prng.pick(['a', 'b', 'c'])])
  for (const write of writes) await site.write(...write)
  await site.sim.run(1_000, 250)
  return writes
}

/** Ends the resend at one of its first writes, before or after the cluster has applied it. */
async function interrupted({ cluster }: Site, lines: readonly string[], prng: Prng): Promise<void> {
  const { intercept } = cluster
  let left = prng.uint32() % 6
  cluster.intercept = async (name, call) => {
    if (!name.startsWith('Resend') || left-- > 0) return call()
    if (prng.pick([true, false])) await call()
    throw new BrokerError('TIMEOUT', 'interrupted')
  }
  await cluster.resend(lines).catch((error) => expect(error.message).toBe('interrupted'))
  cluster.intercept = intercept
}

async function checkContract(seed: number): Promise<void> {
  const prng = new Prng(seed)
  const old = await Site.start()
  const shared = await writeSome(old, prng, 4)
  const recalledLater = [await old.send('delayed', 'a'), await old.send('delayed', 'b')]
  const fork = old.sim.log.lastIndex
  const active = await old.branch()
  await old.recall(recalledLater[0])
  await active.recall(recalledLater[1])
  for (const topic of READ_TOPICS) await old.addGroup(`of-${topic}`, topic, 1)
  await old.visitMqtt('device')
  await old.visitJms('durable')
  const early = await writeSome(old, prng, 12)
  const lagging = copyOf(old.sim)
  const lost = [...early, ...(await writeSome(old, prng, 24))]
  // One attempt is all that the group has, so these become dead letters.
  await old.receive('of-plain', 'plain')
  await (prng.pick([true, false]) ? old.fire() : old.sim.run(3_000, 500))
  const meanwhile = await writeSome(active, prng, 4)

  const files = [
    (await active.cluster.export(lagging)).lines,
    await exported(old, active),
    await exported(old, active, true),
    await linesAfter(copyOf(old.sim), fork),
  ]
  for (const [at, lines] of files.entries())
    for (const name of STORED_KINDS)
      expect(previews(lines.filter((line) => nameOf(line) === name)), name).toEqual(
        bodiesOf(at === 0 ? early : lost, name),
      )

  for (let n = 0; n < 4; n++) {
    const [lines, name] = [prng.pick(files), prng.pick(NAMES)]
    const pieces = [
      lines.slice(0, prng.uint32() % lines.length),
      lines.filter((line) => nameOf(line) === name),
      [...lines, ...prng.pick(files)],
    ]
    await interrupted(active, prng.pick(pieces), prng)
  }
  const whole = prng.pick(files.slice(1))
  const { length: count } = bodiesOf(lost, 'mqtt')
  expect(await active.cluster.resend(whole)).toMatchObject({
    heldBack: count,
    unserved: [
      { group: 'of-mqtt', isAbsent: false, count },
      { clientId: 'device', filter: 'mqtt/#', isAbsent: true, count },
    ],
  })
  await active.visitMqtt('device')
  expect(await active.cluster.resend(whole)).toMatchObject({ sent: count, heldBack: 0, unserved: [] })

  await active.fire()
  for (const name of NAMES)
    expect(await active.held(name), name).toEqual(bodiesOf([...shared, ...meanwhile, ...lost], name))
  for (const topic of READ_TOPICS)
    expect(await active.receive(`of-${topic}`, topic), topic).toEqual(bodiesOf(lost, topic))
  expect(await active.visitMqtt('device')).toEqual(bodiesOf(lost, 'mqtt'))
  expect(await active.visitJms('durable')).toEqual(bodiesOf(lost, 'jms'))

  for (const name of NAMES) await active.purge(name)
  const restarted = await active.branch()
  expect(await restarted.cluster.resend(files.flat())).toMatchObject({
    sent: 0,
    ledgerEntries: { appended: 0 },
  })
  expect(await exported(old, restarted, true)).toEqual([])
}

test('every lost message and entry returns once, in order, to every reader', async () => {
  await fc.assert(fc.property(fc.noBias(fc.nat()), checkContract), { numRuns: 6, endOnFailure: true })
}, 300_000)

test('two histories with the same cluster id, term, positions and bytes have different origins', async () => {
  const first = await Site.start()
  const [one, other, active] = [
    await first.branch({}, 5_000),
    await first.branch({}, 5_001),
    await first.branch({}, 5_002),
  ]
  for (const site of [one, other, active]) {
    await site.send('plain', 'a', 'client')
    await site.write('ledger', 'a')
    expect([site.sim.log.end, site.sim.broker.log.role.term]).toEqual([one.sim.log.end, 2])
  }
  for (const site of [one, other]) await active.cluster.resend(await exported(site, active))
  for (const name of ['plain', 'ledger']) expect(await active.held(name)).toEqual(['a', 'a', 'a'])
})

test('a member that has moved, fired and committed its messages gives the origins of one that has not', async () => {
  const old = await Site.start(SMALL, 200_000)
  for (const kind of ['delayed', 'ledger']) await old.write(kind, 'shared')
  const active = await old.branch()
  for (const kind of ['delayed', 'delayed', 'ledger']) await old.write(kind, 'lost')
  const half = await old.send('committed', 'lost')
  const originsNow = async () =>
    (await exported(old, active)).map((line) => JSON.stringify(JSON.parse(line).origin)).sort()
  const before = await originsNow()
  for (const _ of [1, 2]) await old.turnOver()
  await old.end(half, 'commit')
  await old.fire()
  expect([new Set(before).size, await originsNow()]).toEqual([4, before])
})

test('a fork that retention has deleted from the log of the cluster still ends the shared history', async () => {
  const old = await Site.start(SMALL)
  for (const kind of ['plain', 'ledger']) await old.write(kind, 'shared')
  const active = await old.branch({ foundedAt: old.sim.log.lastIndex })
  for (const kind of ['plain', 'ledger']) await old.write(kind, 'lost')
  await active.purge('ledger')
  await active.turnOver()
  expect(previews(await exported(old, active, true))).toEqual(['lost', 'lost'])
})

test('after a second disaster, the first file and the export of its copies store each origin once', async () => {
  const old = await Site.start()
  const [second, third] = [await old.branch(), await old.branch({}, 9_000)]
  for (const body of ['', '', 'a']) await old.write('ledger', body)
  for (const body of ['a', 'a']) await old.write('plain', body)
  const lines = await exported(old, second)
  await second.cluster.resend(lines)
  const copies = await exported(second, third)
  expect(await third.cluster.resend([...copies, ...lines])).toMatchObject({ sent: 2, present: 2 })
  expect(await third.held('ledger')).toEqual(['', '', 'a'])
  expect(await old.cluster.resend(copies)).toMatchObject({ sent: 0, ledgerEntries: { appended: 0 } })
})

test.each(['the lost history', 'the cluster'])(
  'a send that both histories stored stays recalled if %s recalled it',
  async (which) => {
    const old = await Site.start()
    const [fork, active] = [old.sim.log.lastIndex, await old.branch()]
    const sent = [await old.send('delayed', 'a', 'client'), await active.send('delayed', 'a', 'client')]
    await old.send('delayed', 'a', 'another client')
    await (which === 'the cluster' ? active.recall(sent[1]) : old.recall(sent[0]))
    expect(await active.cluster.resend(await linesAfter(copyOf(old.sim), fork))).toMatchObject({
      sent: 1,
      recalled: 1,
    })
    expect(await exported(old, active)).toEqual([])
    await active.fire()
    expect(await active.held('delayed')).toEqual(['a'])
  },
)

test.each(['before', 'after'])(
  'the file of a member that missed a recall can be sent %s that of another',
  async (order) => {
    const old = await Site.start()
    const active = await old.branch()
    const sent = await old.send('delayed', 'a')
    const files = [await exported(old, active)]
    await old.recall(sent)
    files.push(await exported(old, active))
    for (const lines of order === 'before' ? files : files.toReversed()) await active.cluster.resend(lines)
    expect([files.flat().length, active.sim.broker.machine.timers.count]).toEqual([2, 0])
  },
)

test('a message that its producer sent again after a recall is resent', async () => {
  const old = await Site.start({}, 600_000)
  const active = await old.branch()
  await old.recall(await old.send('delayed', 'a', 'client'))
  await old.sim.run(125_000, 1_000)
  await old.send('delayed', 'a', 'client')
  const lines = await exported(old, active)
  for (const _ of [1, 2]) await active.cluster.resend(lines)
  expect(active.sim.broker.machine.timers.count).toBe(1)
})

test.each(['before', 'after'])(
  'a transaction that was open at the fork is stored once if the cluster commits it %s the resend',
  async (order) => {
    const old = await Site.start()
    const half = await old.send('committed', 'a')
    const active = await old.branch()
    await old.end(half, 'commit')
    const lines = await exported(old, active)
    if (order === 'before') await active.end(half, 'commit')
    await active.cluster.resend(lines)
    expect(await active.held('committed')).toEqual(['a'])
    await active.end(half, 'commit')
    expect(await active.held('committed')).toEqual(['a'])
  },
)

test.each(['kept', 'purged'])(
  'equal dead letters and classic retries whose originals are %s all return',
  async (originals) => {
    const old = await Site.start()
    const active = await old.branch()
    for (const topic of ['plain', 'chosen']) await old.addGroup(topic, topic, 1)
    for (const topic of ['plain', 'plain', 'chosen', 'chosen']) await old.write(topic, 'a')
    await old.receive('plain', 'plain')
    for (const offset of [0, 1]) {
      const token = queueToken(old.sim.broker.machine.topic('chosen').queues[0], offset)
      const retry = { delayLevel: 1, delayLevelsMs: [3_600_000], maxReconsumeTimes: 9 }
      await old.sim.finish(
        old.sim.broker.classic.sendBack({ requestKey: requestKey(), group: 'chosen', token, ...retry }),
      )
    }
    await old.sim.run(5_000, 500)
    for (const topic of originals === 'purged' ? ['plain', 'chosen'] : []) await old.purge(topic)
    await active.cluster.resend(await exported(old, active))
    for (const topic of ['plain', 'chosen']) expect(await active.receive(topic, topic)).toEqual(['a', 'a'])
  },
)

test('a group that would start after the message is listed, and served once it has read its topic', async () => {
  const old = await Site.start()
  const active = await old.branch()
  await old.addGroup('late', 'plain')
  await old.write('plain', 'a')
  await active.sim.finish(active.sim.admin.createGroup(groupRequest('late', 'time', active.dueMs, 9)))
  const lines = await exported(old, active)
  expect(await active.cluster.resend(lines)).toMatchObject({
    heldBack: 1,
    unserved: [{ group: 'late', isAbsent: true, messages: [{ line: 1, topic: 'plain', messageId: 'ID' }] }],
  })
  await active.receive('late', 'plain')
  expect(await active.cluster.resend(lines)).toMatchObject({ sent: 1, heldBack: 0 })
  expect(await active.receive('late', 'plain')).toEqual(['a'])
})

test.each([
  ['data export', 'neither history'],
  ['data export', 'the lost history'],
  ['data export', 'both histories'],
  ['site return', 'neither history'],
  ['site return', 'the lost history'],
  ['site return', 'both histories'],
])(
  '%s serves or lists a newer reader of a shared delayed message that is due in %s',
  async (command, dueIn) => {
    const old = await Site.start()
    await old.addGroup('older', 'delayed')
    await old.sim.run(1_000, 250)
    await old.send('delayed', 'a')
    const recalled = await old.send('delayed', 'b')
    const [fork, active] = [old.sim.log.lastIndex, await old.branch()]
    const linesNow = () =>
      command === 'data export' ? exported(old, active) : linesAfter(copyOf(old.sim), fork)
    await old.write('rolledBack', 'c')
    expect(await linesNow()).toEqual([])
    await old.addGroup('newer', 'delayed')
    await active.recall(recalled)
    const isLate = dueIn === 'both histories'
    if (dueIn !== 'neither history') await old.fire()
    if (isLate) await active.fire()
    const lines = await linesNow()
    expect(await exported(old, active, true)).toEqual(await exported(old, active))
    for (const createdGroups of [['newer'], []]) {
      const result = await active.cluster.resend(lines)
      const unserved = isLate ? [{ group: 'newer', isShared: true, count: 1 }] : []
      expect(result).toMatchObject({ sent: 0, heldBack: 0, createdGroups, unserved })
    }
    await active.fire()
    expect(await active.held('delayed')).toEqual(['a'])
    if (!isLate) expect(await active.receive('newer', 'delayed')).toEqual(['a'])
  },
)

test.each(['before', 'after'])(
  'an MQTT client that returns %s a shared delayed message is due gets it, or stays listed',
  async (order) => {
    const old = await Site.start()
    await old.send('delayed', 'a', 'client', { originMqttTopic: 'delayed/1' })
    const active = await old.branch()
    await old.visitMqtt('device', 'delayed/#')
    const lines = await exported(old, active)
    if (order === 'after') await active.fire()
    await active.visitMqtt('device', 'delayed/#')
    const unserved = order === 'after' ? [{ clientId: 'device', isShared: true }] : []
    expect(await active.cluster.resend(lines)).toMatchObject({ unserved })
    await active.fire()
    expect(await active.cluster.resend(lines)).toMatchObject({ unserved })
  },
)

test('a group of lite topics that the cluster lacks gets its messages', async () => {
  const old = await Site.start()
  const active = await old.branch()
  const subscribe = ({ sim }: Site) =>
    sim.finish(
      sim.broker.lite.sync({
        group: 'lite',
        topic: 'lite',
        clientId: 'client',
        action: 'add',
        requestKey: requestKey(),
        version: 0,
        start: null,
        names: ['key'],
      }),
    )
  await old.addGroup('lite', 'lite')
  await subscribe(old)
  await old.write('lite', 'a')
  await active.cluster.resend(await exported(old, active))
  await subscribe(active)
  expect(await active.receive('lite', 'lite')).toEqual(['a'])
})

test('an operator can give up on an absent reader, and a shared subscription needs only one member', async () => {
  const old = await Site.start()
  const active = await old.branch()
  await old.visitMqtt('gone')
  await old.visitMqtt('worker', '$share/workers/mqtt/#')
  await old.write('mqtt', 'a')
  const lines = await exported(old, active)
  expect((await active.cluster.resend(lines)).unserved).toMatchObject([
    { isAbsent: true },
    { isAbsent: true },
  ])
  await active.visitMqtt('successor', '$share/workers/mqtt/#')
  expect(await active.cluster.resend(lines, { skipsAbsentReaders: true })).toMatchObject({
    sent: 1,
    heldBack: 0,
    unserved: [{ clientId: 'gone' }],
  })
  expect(await active.visitMqtt('successor', '$share/workers/mqtt/#')).toEqual(['a'])
})

test('the copies of a forward that the cluster has stopped are exported', async () => {
  const old = await Site.start()
  const active = await old.branch()
  await old.write('forwarded', 'a')
  await old.sim.run(2_000, 250)
  await active.propose({ type: 'stopForward', from: active.idOf('forwarded'), to: active.idOf('copies') })
  expect((await exported(old, active)).map(nameOf)).toEqual(['forwarded', 'copies'])
})
