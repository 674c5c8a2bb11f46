import { expect, test, vi } from 'vitest'
import { Activity } from '../../../src/base/tasks/activity.ts'
import { planMemory } from '../../../src/base/memory/memory-plan.ts'
import type { TopicId } from '../../../src/broker/machine/commands.ts'
import {
  BrokerMachine,
  encodeCommand,
  encodeSend,
  encodeSendToQueue,
  sentCount,
} from '../../../src/broker/machine/index.ts'
import { memoryWarnings } from '../../../src/config/config-checks.ts'
import { resolveBrokerConfig } from '../../../src/config/config-file.ts'
import { MEMORY_CALL, MemberMemory } from '../../../src/member/memory/member-memory.ts'
import { PROCESS_MEMORY } from '../../../src/member/memory/process-memory.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'

const MIB = 1024 * 1024
const FILE = 'id: 1\ndata: /data\nmembers: [{ id: 1, client: "a:1", peer: "a:2" }]\n'

function configOf(more: string, memoryLimitBytes?: number, env = {}) {
  return resolveBrokerConfig(FILE + more, '/member.yaml', { env, memoryLimitBytes }).config
}

test.each([
  ['', undefined, undefined, 384],
  ['', 512, 512, 64],
  ['memory: { limitBytes: 1GiB }', 512, 1024, 128],
  ['memory: { limitBytes: 0 }', 512, 0, 384],
  ['clients: { memoryBytes: 384MiB }', 512, 512, 384],
])(
  '"%s" under a cgroup limit of %s MiB gives a limit of %s and a client budget of %d',
  (more, cgroup, limit, clients) => {
    const config = configOf(more, cgroup && cgroup * MIB)
    expect(config.memory?.limitBytes).toBe(limit && limit * MIB)
    expect(config.clients.memoryBytes).toBe(clients * MIB)
  },
)

test('a client budget from the environment is explicit too', () => {
  const config = configOf('', 512 * MIB, { DLEDGER_CLIENTS_MEMORY_BYTES: '100MiB' })
  expect(config.clients.memoryBytes).toBe(100 * MIB)
})

test('a configured limit that is too small is refused; a detected one, or one above the cgroup, is a warning', () => {
  expect(() => configOf('memory: { limitBytes: 200MiB }')).toThrow(/memory.limitBytes.*at least 384 MiB/)
  expect(memoryWarnings(configOf('', 200 * MIB), 200 * MIB).join()).toMatch(/below the 384 MiB/)
  expect(memoryWarnings(configOf('memory: { limitBytes: 1GiB }'), 512 * MIB).join()).toMatch(
    /exceeds the cgroup/,
  )
  expect(memoryWarnings(configOf('', 512 * MIB), 512 * MIB)).toEqual([])
})

test('both kinds of send are counted, and nothing else', () => {
  const topicId = 7 as TopicId
  expect(sentCount(encodeSend(topicId, 3, [], 0))).toBe(3)
  expect(sentCount(encodeSendToQueue(topicId, 1, { count: 5, messages: [], bytes: 0 }))).toBe(5)
  expect(sentCount(encodeCommand({ type: 'ack', request: new Uint8Array(16), receipts: [] }))).toBe(0)
})

test('a limited leader sizes its machine, and reports its limit and refusals', () => {
  const machine = new BrokerMachine()
  const plan = planMemory(512 * MIB)
  const clock = new ManualClock()
  const memory = new MemberMemory({
    config: configOf('', plan.limitBytes),
    machine,
    process: PROCESS_MEMORY,
    peers: () => [],
    calls: testCalls(),
    capacityRose: () => undefined,
    activity: new Activity(clock),
    clock,
    logger: new QuietLogger(),
  })
  memory.group.start()
  expect(machine.memory.inFlightShared).toBe(plan.inFlightMessages)
  expect(machine.memory.dedupe.ring.blockSlotsMax).toBe(plan.dedupeBlockSlots)
  expect(memory.problems()).toEqual([])
  vi.spyOn(memory.guard, 'isExhausted', 'get').mockReturnValue(true)
  memory.group.admit()
  expect(memory.problems()).toEqual([expect.stringMatching(/near its memory limit \(1 since/)])
  const valueOf = (name: string) =>
    memory
      .metrics()
      .find((one) => one.name.endsWith(name))
      ?.samples.at(-1)?.value
  expect([valueOf('limit_bytes'), valueOf('rejections_total')]).toEqual([plan.limitBytes, 1])
})

test.each([
  { limitBytes: 5_000_000_000, isExhausted: true },
  { limitBytes: Number.POSITIVE_INFINITY, isExhausted: false },
])('a memory report is read back: %o', (report) => {
  expect(MEMORY_CALL.reply.decode(Buffer.concat(MEMORY_CALL.reply.encode(report)))).toEqual(report)
})
