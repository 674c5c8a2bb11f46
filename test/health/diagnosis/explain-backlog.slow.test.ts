/** The diagnosis of a simulated broker's groups, and the remedies that it names. */
import type { Command } from 'commander'
import { afterEach, expect, test, vi } from 'vitest'
import { setKeeping } from '../../../src/broker/api/catalog.ts'
import { diagnoseMqtt } from '../../../src/health/diagnosis/diagnose-mqtt.ts'
import { type DiagnosisCalls, explainBacklog } from '../../../src/health/diagnosis/explain-backlog.ts'
import type { Finding } from '../../../src/health/diagnosis/finding.ts'
import { inspectGroup } from '../../../src/health/diagnosis/inspect-group.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { releaseMessage } from '../../../src/broker/consume/settle/release-message.ts'
import { skipMessage } from '../../../src/broker/consume/settle/skip-message.ts'
import { cliProgram } from '../../../src/cli/cli-program.ts'
import { groupRequest, message, requestKey, SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimDiskError } from '../../support/simulated/sim-disk.ts'

const GROUP = groupRequest('g', 'earliest', 0, 16)
const PLACE = { group: 'g', topic: 't', queueId: 0 }
let sim: SimBroker

afterEach(() => expect(sim?.broker.machine.faults() ?? []).toEqual([]))

/** Puts `count` messages into the first of two queues. */
async function start(fifo: boolean, count = 2): Promise<void> {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, 2))
  await sim.finish(sim.admin.createGroup({ ...GROUP, fifo }))
  await sim.run(2_000, 100)
  for (let at = 0; at < count; at++)
    await sim.finish(
      sim.broker.classic.send({ ...message('t', `m${at}`, '', sim.broker.storeTime()), queueId: 0 }),
    )
}

const client = (clientId = 'client', expression = '', protocol = 'grpc', topic = 't') => ({
  clientId,
  group: 'g',
  protocol,
  connectedMs: 60_000,
  subscriptions: [{ topic, expression }],
})
const stall = () => sim.run(31_000, 500)
const receive = (invisibleMs: number, messagesMax = 1) =>
  sim.finish(sim.receive({ messagesMax, invisibleMs }))
const skip = (offset: number, deadLetter = false) =>
  sim.finish(skipMessage(sim.broker, { ...PLACE, offset, deadLetter }))
const release = (offset: number) => sim.finish(releaseMessage(sim.broker, { ...PLACE, offset }))
const offersRelease = async (): Promise<boolean> =>
  (await why(client())).findings.some(({ commands }) =>
    commands.includes('group release g --topic t --queue 0 --offset 0'),
  )
const commit = (offset: number) =>
  sim.finish(sim.broker.classic.commitOffset({ ...PLACE, requestKey: requestKey(), offset }))
const causes = async (...clients: object[]) => (await why(...clients)).findings.map(({ cause }) => cause)

async function why(...clients: object[]) {
  const calls = {
    InspectGroup: () => inspectGroup(sim.broker, sim.admin, 'g'),
    List: async () => ({ clients, unreachable: [], omitted: [], refusals: [] }),
    BrowseMessages: async () => ({ messages: [] }),
  }
  const diagnosis = await sim.finish(explainBacklog(calls as unknown as DiagnosisCalls, 'g'))
  await parseCommands(diagnosis.findings)
  return diagnosis
}

/** Throws unless the CLI accepts each command. */
async function parseCommands(findings: readonly Finding[]): Promise<void> {
  const disarm = (command: Command): void => {
    command.exitOverride().commands.forEach(disarm)
    if (command.commands.length === 0) command.action(() => {})
  }
  for (const words of findings.flatMap(({ commands }) => commands.map((one) => one.split(' ')))) {
    const program = await cliProgram(words)
    disarm(program)
    await program.parseAsync(words, { from: 'user' })
  }
}

const BOTH = [false, true]
const KINDS = BOTH.flatMap((fifo) => BOTH.map((deadLetter) => ({ fifo, deadLetter })))

test.each(KINDS.flatMap((kind) => BOTH.map((isHeld) => ({ ...kind, isHeld }))))(
  'a failing message is named with its holder, and ends once: %o',
  async ({ fifo, deadLetter, isHeld }) => {
    await start(fifo)
    await receive(1_000)
    await sim.run(1_500, 100)
    await receive(1_000)
    if (!isHeld) await sim.run(1_500, 100)
    expect((await why(client())).findings).toMatchObject([
      { cause: 'failing', message: { offset: 0, attempts: 2, holder: 'client' } },
    ])
    await expect(skip(1)).rejects.toThrow('not in flight')
    expect([await skip(0, deadLetter), await skip(0, deadLetter)]).toEqual([true, false])
    expect(await why(client())).toMatchObject({ lag: 1, deadLetters: Number(deadLetter) })
    expect(await receive(1_000)).toMatchObject([{ receipt: { offset: 1 } }])
  },
)

test.each(KINDS)(
  'a classic consumer that locks a queue is moved past its message: %o',
  async ({ fifo, deadLetter }) => {
    await start(fifo)
    await sim.finish(
      sim.broker.classic.lock({ group: 'g', clientId: 'client', user: 'ann', queues: [PLACE] }),
    )
    await commit(0)
    await stall()
    await commit(0)
    expect(await causes(client('other'))).toEqual(['lock'])
    expect((await why(client(), client('other'))).findings).toMatchObject([
      { cause: 'held', message: { offset: 0, holder: 'client' } },
    ])
    expect(await offersRelease()).toBe(false)
    await expect(release(0)).rejects.toThrow('commits offsets')
    await expect(skip(1)).rejects.toThrow('committed offset, 0')
    expect([await skip(0, deadLetter), await skip(0, deadLetter)]).toEqual([true, false])
    expect(await why(client())).toMatchObject({ lag: 1, deadLetters: Number(deadLetter) })
  },
)

test.each(BOTH.flatMap((fifo) => [1, 2].map((attempt) => ({ fifo, attempt }))))(
  'a message whose response was lost is delivered again after the offered release: %o',
  async ({ fifo, attempt }) => {
    await start(fifo, 3)
    if (attempt === 2) await receive(1_000, 3).then(() => sim.run(1_500, 100))
    const lost = await sim.finish(sim.receive({ messagesMax: 3, invisibleMs: 60_000, autoRenew: true }))
    await sim.finish(sim.broker.operations.handedOver(lost.map(({ receipt }) => receipt)))
    expect(await offersRelease()).toBe(false)
    await stall()
    expect(await offersRelease()).toBe(true)
    const offsets = fifo ? [0, 1, 2] : [0]
    expect([await release(0), await release(0)]).toEqual([offsets.length, 0])
    const again = await receive(60_000, 3)
    expect(again.map(({ offset }) => offset)).toEqual(offsets)
    expect(again[0].attempt).toBe(attempt + 1)
    const receipts = [lost[0].receipt, again[0].receipt]
    const ack = sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts })
    expect([await sim.finish(ack), await release(0)]).toEqual([[false, true], 0])
  },
)

test('a release that a renewal overtakes is repeated', async () => {
  await start(false)
  const [{ receipt }] = await receive(60_000)
  const { log, operations } = sim.broker
  const propose = log.propose.bind(log)
  vi.spyOn(log, 'propose').mockImplementationOnce(async (command) => {
    await operations.changeInvisible({ requestKey: requestKey(), receipt, invisibleMs: 90_000 })
    return propose(command)
  })
  expect(await release(0)).toBe(1)
  expect(await receive(1_000)).toMatchObject([{ offset: 0, attempt: 2 }])
})

test('a release makes no dead letter, and passes no earlier message', async () => {
  await start(true, 3)
  const limitAttempts = (attempts: number) =>
    sim.finish(sim.admin.updateGroup({ ...groupRequest('g', 'earliest', 0, attempts), fifo: true }))
  await limitAttempts(1)
  await receive(600_000, 2)
  await stall()
  expect(await offersRelease()).toBe(false)
  await expect(release(0)).rejects.toThrow('last attempt')
  await expect(release(1)).rejects.toThrow('an earlier message')
  await expect(release(2)).rejects.toThrow('not in flight')
  await limitAttempts(2)
  expect(await release(0)).toBe(2)
  expect(await receive(1_000)).toMatchObject([{ offset: 0, attempt: 2 }])
})

test('a classic group keeps its message until the dead letter is stored', async () => {
  await start(false)
  await commit(0)
  // After a restart, the message is read from the disk.
  await sim.finish(sim.broker.close())
  sim = await SimBroker.start({ after: sim })
  await sim.run(2_000, 100)
  sim.disk.hook = ({ kind }) => {
    if (kind === 'read') throw new SimDiskError('EIO')
  }
  const isSkipped = await skip(0, true).catch(() => false)
  sim.disk.hook = undefined
  expect({ isSkipped, ...(await why(client())) }).toMatchObject({ isSkipped: false, lag: 2, deadLetters: 0 })
  expect(await skip(0, true)).toBe(true)
  expect(await why(client())).toMatchObject({ lag: 1, deadLetters: 1 })
})

test('each condition of a group and its consumers has its own cause', async () => {
  await start(false, 13)
  await receive(1_000)
  await skip(0)
  expect(await causes(client())).toEqual(['none'])
  await stall()
  expect(await causes()).toEqual(['no-consumer'])
  expect(await causes(client('a', '', 'grpc', 'other'))).toEqual(['no-consumer'])
  expect(await causes(client())).toEqual(['slow'])
  expect(await causes(client(), client('b', 'red'))).toEqual(['filter', 'slow'])
  expect(await causes(client('a', 'size > 1', 'amqp'))).toEqual(['filter'])
  await receive(600_000, 32)
  await stall()
  expect(await causes(client(), client('b'))).toEqual(['held', 'uneven', 'slow'])
  await sim.finish(sim.admin.updateGroup({ ...GROUP, paused: true }))
  await sim.finish(sim.admin.updateTopic({ name: 't', permission: 3 }))
  expect(await causes(client())).toEqual(['paused', 'unreadable', 'held'])
})

test('a group without a lag needs no consumer', async () => {
  await start(false, 0)
  expect(await causes()).toEqual(['none'])
})

test('the consumers of a paused group, which are refused, are not called absent', async () => {
  await start(false)
  await sim.finish(sim.admin.updateGroup({ ...GROUP, paused: true }))
  expect(await causes()).toEqual(['paused'])
})

test('a consumer is slow within seconds, but only if messages wait for it', async () => {
  await start(false)
  await receive(60_000)
  await sim.run(4_000, 500)
  expect(await causes(client())).toEqual(['slow'])
  await receive(60_000)
  expect(await causes(client())).toEqual(['none'])
})

test('a holder that no member lists may still be running', async () => {
  await start(false)
  await receive(60_000)
  expect((await why()).warnings).toEqual([expect.stringContaining('holds 1 of the messages')])
  expect((await why(client())).warnings).toEqual([])
})

test('a worker that has stated no subscription may read any topic', async () => {
  await start(false, 0)
  await receive(1_000)
  await sim.finish(sim.broker.classic.send({ ...message('t', 'm', '', sim.broker.storeTime()), queueId: 0 }))
  const worker = { ...client('b'), isSessionless: true, subscriptions: [] }
  expect(await causes(client('a', '', 'grpc', 'other'), worker)).toEqual(['none'])
})

test('the latest retry of a classic group is named with its attempt', async () => {
  await start(false, 0)
  const retry = {
    group: 'g',
    stored: Buffer.concat(message('t', 'bad').messages),
    reconsumeTimes: 3,
    maxReconsumeTimes: 16,
  }
  for (const delayMs of [0, 60_000])
    await sim.finish(sim.broker.classic.sendRetry({ ...retry, delayMs, requestKey: requestKey() }))
  expect((await why(client())).findings.map((one) => one.message)).toContainEqual(
    expect.objectContaining({ topic: '%RETRY%g', offset: 0, attempts: 4 }),
  )
})

test('a classic queue that moves but has the whole backlog is uneven', async () => {
  await start(false, 12)
  await stall()
  await commit(1)
  expect(await causes(client())).toEqual(['uneven', 'slow'])
})

test.each([
  ['no-consumer', false, ''],
  ['unreadable', true, 'no permission'],
  ['slow', true, ''],
])('an MQTT session can be %s', async (cause, connected, suspension) => {
  const subscriptions = [{ filter: 'a', suspension, backlog: 5, inFlight: 0 }]
  const findings = diagnoseMqtt(5, [{ session: { clientId: 'car', connected }, subscriptions } as never])
  expect(findings).toMatchObject([{ cause }])
  await parseCommands(findings)
})

test('the backlog of an MQTT share includes the messages that its members hold', async () => {
  const filter = '$share/fleet/s/#'
  const session = { clientId: 'w1', connected: true }
  const calls = {
    InspectGroup: () => Promise.reject(new BrokerError('GROUP_NOT_FOUND', 'no group')),
    ListFilters: async () => ({ filters: [{ filter, share: 'fleet', connected: 1, backlog: 8 }], next: '' }),
    ListSessions: async () => ({ sessions: [session], next: '' }),
    GetSession: async () => ({
      session,
      subscriptions: [filter, 'other'].map((one) => ({
        filter: one,
        suspension: '',
        backlog: 0,
        inFlight: 2,
      })),
    }),
  }
  const { lag, findings } = await explainBacklog(calls, 'fleet')
  expect(lag).toBe(10)
  expect(findings[0].text.en).toContain('has 2 unacknowledged messages of')
})

test('the other failing messages are counted, even without the clients and the message', async () => {
  await start(false, 3)
  await receive(1_000, 3)
  await sim.run(1_500, 100)
  await receive(1_000, 3)
  const calls = {
    InspectGroup: () => inspectGroup(sim.broker, sim.admin, 'g'),
    List: () => Promise.reject(new BrokerError('FORBIDDEN', 'no permission')),
    BrowseMessages: () => Promise.reject(new BrokerError('TOPIC_NOT_FOUND', 'deleted')),
  }
  const { findings, warnings } = await sim.finish(explainBacklog(calls as unknown as DiagnosisCalls, 'g'))
  expect(findings.find(({ cause }) => cause === 'failing')?.text.en).toContain('one of 3 failing messages')
  expect(warnings).toEqual(['the clients could not be listed: no permission'])
})

test.each(['g', 'missing'])('the latest refusal of each reason comes first, for group %s', async (group) => {
  await start(false)
  const refusal = { user: 'shop', address: '10.0.0.1', code: 'GROUP_NOT_FOUND', reason: 'no Create' }
  const refusals = [9_000, 2_000].map((ageMs) => ({ ...refusal, ageMs }))
  const calls = {
    InspectGroup: (request: { group: string }) => inspectGroup(sim.broker, sim.admin, request.group),
    List: async () => ({ clients: [], unreachable: [], omitted: [], refusals }),
    ListFilters: async () => ({ filters: [] }),
    GetSession: () => Promise.reject(new BrokerError('CLIENT_NOT_FOUND', 'none')),
  }
  const { findings } = await sim.finish(explainBacklog(calls as unknown as DiagnosisCalls, group))
  await parseCommands(findings)
  expect(findings[0].text.en).toBe('Consumer shop@10.0.0.1 was refused 2 s ago: no Create')
  expect(findings.map(({ cause }) => cause)).toEqual(['refused'])
})

test.each([
  { reader: 'an unordered receiver', fifo: false, messageType: 2, isWarned: true },
  { reader: 'a default receiver', fifo: false, messageType: 2, isWarned: false },
  { reader: 'a FIFO receiver', fifo: true, messageType: 2, isWarned: false },
  { reader: 'an unordered receiver', fifo: false, messageType: 1, isWarned: false },
  { reader: 'a classic consumer', fifo: false, messageType: 2, isWarned: false },
])('$reader of a topic of type $messageType is warned about order: $isWarned', async (kind) => {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', kind.messageType, 2))
  await sim.finish(
    sim.admin.createGroup({ ...GROUP, fifo: kind.fifo, unordered: kind.reader !== 'a default receiver' }),
  )
  await (kind.reader === 'a classic consumer' ? commit(0) : receive(10_000))
  expect(await causes(client())).toEqual([kind.isWarned ? 'unordered' : 'none'])
})

test('a group that classic consumers have taken over is no longer warned about order', async () => {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 2, 2))
  await sim.finish(sim.admin.createGroup({ ...GROUP, unordered: true }))
  await receive(10_000)
  expect(await causes(client())).toEqual(['unordered'])
  await sim.run(130_000, 1_000)
  await commit(0)
  expect(await causes(client())).toEqual(['none'])
})

test('a delivery limit is the cause once it is reached, with a warning if retention is faster', async () => {
  await start(false, 20)
  const update = (limits: object) => sim.finish(sim.admin.updateGroup({ ...GROUP, ...limits }))
  const texts = async () => (await why(client())).findings.map(({ cause, text }) => `${cause}: ${text.en}`)
  await update({ deliveryRateMax: 1 })
  expect(await causes(client())).not.toContain('throttled')
  await receive(60_000)
  expect(await texts()).toEqual([expect.stringMatching(/^throttled: .* 1 message per second.* needs 20 s/)])
  await sim.finish(sim.admin.updateTopic({ name: 't', retentionMs: 15_000 }))
  expect((await texts())[1]).toMatch(/retention deletes messages before .* 15 s/)
  await update({ deliveryRateMax: 0, inFlightMax: 1 })
  expect(await texts()).toEqual([expect.stringMatching(/^throttled: .* limit of 1 message in flight/)])
})

test('a slow rate predicts a loss by age only for a subscription that keeps nothing', async () => {
  await start(false, 20)
  await sim.finish(sim.admin.updateGroup({ ...GROUP, deliveryRateMax: 1 }))
  await receive(60_000)
  vi.spyOn(sim.broker.settings.retention, 'hours', 'get').mockReturnValue(15 / 3_600)
  const texts = async () => (await why(client())).findings.map(({ text }) => text.en).join()
  expect(await texts()).not.toContain('retention deletes')
  await sim.finish(setKeeping(sim.broker, GROUP.name, 't', false))
  expect(await texts()).toContain('retention deletes messages before')
  vi.spyOn(sim.broker.settings.retention, 'hours', 'get').mockReturnValue(1)
  expect(await texts()).not.toContain('retention deletes')
})
