/** `produce --resend --create` against a server in this process, which stands for a cluster of three broker groups. */
import { readFileSync } from 'node:fs'
import { Readable } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { parseExportedLine } from '../../../src/backup/exported-message.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { topicOf } from '../../../src/broker/api/messages.ts'
import { fingerprintOf } from '../../../src/broker/restore/restored-message.ts'
import { resend, type ResendRequest } from '../../../src/ops/topic-restore/resend.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import { unaryMethod } from '../../../src/rpc/typed-service.ts'
import { serve } from '../../rpc/support/rpc-world.ts'

const FIXTURE = new URL('../../formats/exported-messages-1.jsonl', import.meta.url)
const STATES = { a: 'active', b: 'active', c: 'draining' }

const method = (service: string, name: string, handle) =>
  unaryMethod(callsOf(`dledger.v1.${service}`)[name], async (_context, request) => handle(request))

/** Resends one line for each set of fields. Returns the number of messages in each group that then has the topic. */
async function resendLines(
  fields: readonly object[],
  request: Partial<ResendRequest> = {},
  otherTopics: Record<string, string[]> = {},
): Promise<Record<string, number>> {
  const held: Record<string, number> = {}
  const server = await serve([
    method('Cluster', 'List', () => ({
      groups: Object.entries(STATES).map(([name, state]) => ({ group: { name, state } })),
    })),
    method('Admin', 'DescribeTopic', ({ name, brokerGroups: [group] }) => {
      if (!(group in held || name in otherTopics)) throw new BrokerError('TOPIC_NOT_FOUND', 'no such topic')
      return { summary: { name, queueCount: 1 } }
    }),
    method('Admin', 'CreateTopic', ({ brokerGroups: [group] }) => {
      held[group] = 0
      return {}
    }),
    method('Storage', 'ScanTopic', ({ name }) => ({ fingerprints: otherTopics[name] })),
    method('Storage', 'RestoreMessages', ({ brokerGroups: [group], messages }) => {
      held[group] += messages.length
      return {}
    }),
  ])
  onTestFinished(() => server.close(0))
  const lines = readFileSync(FIXTURE, 'utf8').split('\n')
  const text = fields.map((own, at) => `${JSON.stringify({ ...JSON.parse(lines[at]), ...own })}\n`).join('')
  await resend(
    {
      path: 'lost',
      topic: undefined,
      addresses: [`127.0.0.1:${server.port}`],
      createsTopics: true,
      ...request,
    },
    {
      openInput: (name) => ({ name, stream: Readable.from([Buffer.from(text)]) }),
      startProgress: () => ({ update() {}, [Symbol.dispose]() {} }),
      note() {},
      onCoverage() {},
    },
  )
  return held
}

test.each([
  [['c', 'b'], { b: 2 }],
  [['c'], { a: 1 }],
  [['b', 'a'], { a: 1, b: 1 }],
])('the lines of the groups %j create their topic only where it is needed', async (groups, held) => {
  expect(await resendLines(groups.map((group) => ({ group })))).toEqual(held)
})

test('only the selected topic is resent, and one that the file lacks is refused', async () => {
  const lines = [
    { group: 'a', topic: 'x' },
    { group: 'b', topic: 'y' },
  ]
  expect(await resendLines(lines, { topic: 'y' })).toEqual({ b: 1 })
  await expect(resendLines(lines, { topic: 'z' })).rejects.toThrow('has no message of topic "z"')
})

test('consumed messages are left out only on request', async () => {
  const lines = [true, false].map((consumed) => ({ group: 'a', consumed }))
  expect(await resendLines(lines)).toEqual({ a: 2 })
  expect(await resendLines(lines, { skipsConsumed: true })).toEqual({ a: 1 })
})

test('a dead letter that its group has redriven since is not sent again', async () => {
  const { stored } = parseExportedLine(readFileSync(FIXTURE, 'utf8').split('\n')[0], 'a line')
  const redriven = { [`%RETRY%g+${topicOf(stored)}`]: [fingerprintOf(stored)] }
  const linesOf = (topic: string) => [1, 2].map(() => ({ group: 'a', topic }))
  expect(await resendLines(linesOf('%DLQ%g'), {}, redriven)).toEqual({ a: 1 })
  for (const topic of ['%DLQ%other', 'saving'])
    expect(await resendLines(linesOf(topic), {}, redriven)).toEqual({ a: 2 })
})
