/** What the commands that end unconsumed messages print in a script, for given responses. */
import { PassThrough } from 'node:stream'
import { Command } from 'commander'
import { afterEach, expect, test, vi } from 'vitest'
import { BrokerError, type ErrorCode } from '../../../src/base/errors.ts'
import { addDrainCommands } from '../../../src/cli/cluster/drain-command.ts'
import { addConfigCommand } from '../../../src/cli/config/config-command.ts'
import { addGroupCommand } from '../../../src/cli/consumers/group-command.ts'
import { addLedgerCommand } from '../../../src/cli/ledger/ledger-command.ts'
import { addTransactionCommand } from '../../../src/cli/messages/transaction-command.ts'
import { addAmqpCommand } from '../../../src/cli/protocols/amqp-command.ts'
import { addMqttCommand } from '../../../src/cli/protocols/mqtt-command.ts'
import { addTopicCommand } from '../../../src/cli/topics/topic-command.ts'
import { FailoverClient } from '../../../src/client/tools/failover-client.ts'

afterEach(() => {
  vi.restoreAllMocks()
  process.exitCode = undefined
})

const COUNTS = { messages: 2, delayedMessages: 0, openTransactions: 0 }
const RESPONSES: Readonly<Record<string, object | ErrorCode>> = {
  DescribeTopic: { summary: { messageCount: 2, destination: 1 }, groups: [] },
  PurgeTopic: { ...COUNTS, heldMessages: 7, unconsumedMessages: 7 },
  DescribeGroup: { summary: { lag: 5, inFlight: 1 }, queues: [] },
  InspectGroup: { delayedRetries: 2, deadLetters: 0 },
  PreviewReset: { queues: [{ queueId: 0, offset: 9, skipped: 7, redelivered: 3 }] },
  ResetOffsets: { queues: [] },
  Change: { unreachable: [] },
  List: { settings: [] },
  DeleteGroup: { warnings: [] },
  ListTopics: { topics: [] },
  ListForwards: { forwards: [{ from: 't', to: 'u', waiting: 7 }] },
  ListSubscriptions: { subscriptions: [{ id: 3, backlog: 4, inFlight: 3 }], next: '' },
  GetSession: { session: { backlog: 4, inFlight: 3 }, subscriptions: [] },
}

/** Returns the output and, between its lines, the name of each call that is no dry run. */
async function run(line: string, responses: typeof RESPONSES = {}): Promise<string> {
  let events = ''
  const record = (text: string | Uint8Array): boolean => Boolean((events += String(text)))
  vi.spyOn(FailoverClient.prototype, 'call').mockImplementation(async (name, request) => {
    const response = { ...RESPONSES, ...responses }[name] ?? {}
    if (typeof response === 'string') throw new BrokerError(response, response)
    if ((request as { dryRun?: boolean }).dryRun !== true) record(`<${name}>`)
    return response
  })
  for (const stream of [process.stdout, process.stderr]) vi.spyOn(stream, 'write').mockImplementation(record)
  const program = new Command()
  for (const add of [addTopicCommand, addGroupCommand, addAmqpCommand, addMqttCommand]) add(program)
  for (const add of [addLedgerCommand, addTransactionCommand, addConfigCommand]) add(program)
  addDrainCommands(program.command('cluster'))
  await program.parseAsync(line.split(' '), { from: 'user' })
  return events
}

test.each([
  ['topic delete t --yes', /9 messages \(7 unconsumed\)[^]*<DeleteTopic>/],
  ['topic purge t --yes', /9 messages \(7 unconsumed\)[^]*<PurgeTopic>/],
  ['topic forward t u --stop --yes', /7 messages of t will not be copied to u[^]*<StopForward>/],
  ['group delete g --yes', /7 unconsumed messages[^]*<DeleteGroup>/],
  ['group reset g --topic t --latest --yes', /skips 7 unconsumed[^]*again 3 older[^]*<ResetOffsets>/],
  ['amqp queue delete t --yes', /9 messages \(7 unconsumed\)[^]*<DeleteTopic>/],
  ['amqp subscription delete 3 --yes', /7 unconsumed messages[^]*<DeleteSubscription>/],
  ['mqtt session delete c --yes', /7 unacknowledged messages[^]*<DeleteSession>/],
])('%s gives the count before it acts, and with --json prints only JSON', async (line, expected) => {
  expect(await run(line)).toMatch(expected)
  const json = (await run(`${line} --json`)).replaceAll(/<\w+>/g, '')
  expect(JSON.parse(json)).toMatchObject({ unconsumedMessages: 7 })
})

test('a member that does not count unconsumed messages is not taken to have none', async () => {
  expect(await run('topic purge t --dry-run', { PurgeTopic: COUNTS })).toContain(
    'unconsumed ones not counted',
  )
})

test('the dry run of a reset has the counts of the leader', async () => {
  const line = 'group reset g --topic t --latest --dry-run'
  expect(await run(line)).toMatch(/^<PreviewReset>[^<]*skips 7 unconsumed[^<]*again 3 older[^<]*$/)
})

test('a group is described with its balance', async () => {
  const ended = { acknowledged: 4, filtered: 0, deadLettered: 1, expired: 0, skipped: 2, lost: 0 }
  const balance = { entered: 12, waiting: 3, inFlight: 2, ...ended }
  expect(await run('group describe g', { DescribeGroup: { queues: [], losses: null, balance } })).toContain(
    'Balance: 12 messages entered = 3 waiting + 2 in flight + 4 acknowledged + 1 dead-lettered + 2 skipped on request.',
  )
})

const NOTHING = { ...COUNTS, messages: 0, heldMessages: 0, unconsumedMessages: 0 }
const EFFECT = { owner: 'topic', topic: 't', overrunBytes: 0, releasedMessages: 0, uncoveredMessages: 0 }
const keeping = (effect: object) => ({
  Preview: { warnings: [], unread: [], keeping: [{ ...EFFECT, ...effect }] },
})
const ledger = (entries: number, snapshot: object | null = null) => ({
  Status: { firstIndex: 5, entries, snapshot },
})
const browsed = (...messages: object[]) => ({ ...keeping({}), BrowseMessages: { messages, next: [] } })

test.each<[string, string, typeof RESPONSES]>([
  ['topic delete t', 'DeleteTopic', {}],
  ['topic delete t', 'DeleteTopic', { PurgeTopic: { ...NOTHING, delayedMessages: 1 } }],
  ['topic delete t', 'DeleteTopic', { PurgeTopic: { ...NOTHING, openTransactions: 1 } }],
  ['topic delete t', 'DeleteTopic', { PurgeTopic: 'NOT_IMPLEMENTED' }],
  ['topic update t --retention 1h', 'UpdateTopic', browsed({})],
  ['topic update t --retention 1h', 'UpdateTopic', { ...keeping({}), BrowseMessages: 'BUSY' }],
  ['topic update t --no-keep-unconsumed', 'UpdateTopic', keeping({ releasedMessages: 1 })],
  ['topic update t --no-keep-unconsumed', 'UpdateTopic', { Preview: 'FORBIDDEN' }],
  ['topic forward t u --stop', 'StopForward', {}],
  ['group delete g', 'DeleteGroup', {}],
  ['group delete g', 'DeleteGroup', { DescribeGroup: 'FORBIDDEN' }],
  ['group reset g --topic t --latest', 'ResetOffsets', {}],
  ['group skip g --topic t --queue 0 --offset 1', 'SkipMessage', {}],
  ['group end-filter g --topic t --filter 0a1b2c3d', 'EndFilter', {}],
  ['ledger trim l 6', 'Trim', ledger(2)],
  ['ledger delete l', 'DeleteLedger', ledger(2)],
  ['ledger delete l', 'DeleteLedger', ledger(0, { index: 4 })],
  ['transaction rollback x', 'End', {}],
  ['config set retention.hours=90d', 'Change', keeping({ releasedMessages: 1 })],
])('a script needs --yes for "%s" (%s) with %j', async (line, call, responses) => {
  for (const flags of ['', ' --json']) {
    await expect(run(line + flags, responses)).rejects.toThrow('add --yes')
    const { calls } = vi.spyOn(FailoverClient.prototype, 'call').mock
    expect(calls.map(([name]) => name)).not.toContain(call)
  }
  expect(await run(`${line} --yes`, responses)).toContain(`<${call}>`)
})

test.each<[string, string, typeof RESPONSES]>([
  ['topic delete t', 'DeleteTopic', { PurgeTopic: NOTHING }],
  ['topic update t --retention 90d', 'UpdateTopic', browsed()],
  ['topic update t --keep-unconsumed', 'UpdateTopic', { Preview: 'FORBIDDEN' }],
  ['topic forward u t --stop', 'StopForward', {}],
  ['group delete g', 'DeleteGroup', { DescribeGroup: { summary: { lag: 0 }, queues: [] }, InspectGroup: {} }],
  ['group reset g --topic t --earliest', 'ResetOffsets', { PreviewReset: { queues: [] } }],
  ['group skip g --topic t --queue 0 --offset 1 --dead-letter', 'SkipMessage', {}],
  ['ledger trim l 5', 'Trim', ledger(2)],
  ['ledger delete l', 'DeleteLedger', ledger(0)],
  ['config set retention.hours=90d', 'Change', keeping({ overrunBytes: 1 })],
])('a script needs no --yes for "%s" (%s) with %j', async (line, call, responses) => {
  expect(await run(line, responses)).toContain(`<${call}>`)
})

test('a preview that fails or lacks a broker group does not count as one without a loss', async () => {
  await expect(run('group delete g', { DescribeGroup: 'NO_LEADER' })).rejects.toThrow('NO_LEADER')
  const coverage = { brokerGroups: ['a'], missing: [{ brokerGroup: 'b', error: 'down' }], warnings: [] }
  const partial = { PreviewReset: { queues: [], coverage } }
  await expect(run('group reset g --topic t --latest', partial)).rejects.toThrow('add --yes')
})

test('a script that may delete but not describe still deletes', async () => {
  expect(await run('group delete g --yes', { DescribeGroup: 'FORBIDDEN' })).toMatch(
    /cannot be shown[^]*<DeleteGroup>/,
  )
})

test.each(['t', 'u'])('the deletion of topic %s names the forward that it stops', async (topic) => {
  expect(await run(`topic delete ${topic} --yes`)).toMatch(
    /1 forward: t to u \(7 not copied\)[^]*<DeleteTopic>/,
  )
})

test('a topic that keeps unconsumed messages is described with the forwards that consume them', async () => {
  const DescribeTopic = { summary: { messageType: 1, keepUnconsumed: true }, groups: [], queues: [] }
  expect(await run('topic describe t', { DescribeTopic })).toContain('Forwarded to u.')
  expect(await run('topic describe u', { DescribeTopic })).not.toContain('Forwarded')
})

test.each(['topic purge t', 'amqp queue delete t', 'amqp subscription delete 3', 'mqtt session delete c'])(
  '%s acts only if the answer at the terminal is yes',
  async (line) => {
    const actsAfter = async (answer: string): Promise<boolean> => {
      const keyboard = Object.assign(new PassThrough(), { isTTY: true }).end(answer)
      vi.spyOn(process, 'stdin', 'get').mockReturnValue(keyboard as never)
      return /<(Delete|Purge)/.test(await run(line))
    }
    expect([await actsAfter('y\n'), await actsAfter('n\n')]).toEqual([true, false])
  },
)

test('a drain names the topics that keep messages, and the remedy', async () => {
  const kept = [{ topic: 'orders', messages: 7, untilMs: 0, untilConsumed: true }]
  const counts = { messages: 0, timers: 0, transactions: 0, deadLetters: 0, forwards: 0, keptMessages: 7 }
  const backlog = { ...counts, largest: [], kept, uncountedTopics: [] }
  expect(await run('cluster drain b --no-wait', { Drain: { changes: [], drained: false, backlog } })).toMatch(
    /b holds 7 kept messages.\n  topic orders keeps 7 messages until consumed\n.*topic purge TOPIC --broker-groups b/,
  )
})

test('a shorter retention time needs consent at the terminal, and a longer one does not', async () => {
  const keyboard = Object.assign(new PassThrough(), { isTTY: true }).end('n\n')
  vi.spyOn(process, 'stdin', 'get').mockReturnValue(keyboard as never)
  const screen = Object.assign(new PassThrough(), { isTTY: true })
  for (const name of ['stdout', 'stderr'] as const)
    vi.spyOn(process, name, 'get').mockReturnValue(screen as never)
  const responses = {
    DescribeTopic: { summary: { messageCount: 2, retentionMs: 7_200_000 } },
    ...browsed({}),
  }
  const declined = await run('topic update t --retention 1h', responses)
  expect(declined).toMatch(/2 messages.*will be deleted, consumed or not/)
  expect(declined).not.toContain('<UpdateTopic>')
  expect(await run('topic update t --retention 3h', responses)).toContain('<UpdateTopic>')
})
