/** `produce --resend --create` against a server in this process, which stands for a cluster of three broker groups. */
import { readFileSync } from 'node:fs'
import { Readable } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { resend } from '../../../src/ops/topic-restore/resend.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import { unaryMethod } from '../../../src/rpc/typed-service.ts'
import { serve } from '../../rpc/support/rpc-world.ts'

const FIXTURE = new URL('../../formats/exported-messages-1.jsonl', import.meta.url)
const STATES = { a: 'active', b: 'active', c: 'draining' }

const method = (service: string, name: string, handle) =>
  unaryMethod(callsOf(`dledger.v1.${service}`)[name], async (_context, request) => handle(request))

/** Resends one line of each of these groups. Returns the number of messages in each group that then has the topic. */
async function resendFrom(groups: readonly string[]): Promise<Record<string, number>> {
  const held: Record<string, number> = {}
  const server = await serve([
    method('Cluster', 'List', () => ({
      groups: Object.entries(STATES).map(([name, state]) => ({ group: { name, state } })),
    })),
    method('Admin', 'DescribeTopic', ({ name, brokerGroups: [group] }) => {
      if (!(group in held)) throw new BrokerError('TOPIC_NOT_FOUND', 'no such topic')
      return { summary: { name, queueCount: 1 } }
    }),
    method('Admin', 'CreateTopic', ({ brokerGroups: [group] }) => {
      held[group] = 0
      return {}
    }),
    method('Storage', 'ScanTopic', () => ({})),
    method('Storage', 'RestoreMessages', ({ brokerGroups: [group], messages }) => {
      held[group] += messages.length
      return {}
    }),
  ])
  onTestFinished(() => server.close(0))
  const lines = readFileSync(FIXTURE, 'utf8').split('\n')
  const text = groups.map((group, at) => `${JSON.stringify({ ...JSON.parse(lines[at]), group })}\n`).join('')
  await resend(
    { path: 'lost', topic: undefined, addresses: [`127.0.0.1:${server.port}`], createsTopics: true },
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
  expect(await resendFrom(groups)).toEqual(held)
})
