/**
 * What many queues cost: the same load over 8 queues and over 10,048, in one group of three, in turns. Messages are sent,
 * then received and acknowledged, and then all of that happens together. That last one compares something else, too: of one
 * topic each answer is full, and of 157 topics, whose receivers always wait, each has what came since the one before.
 */
import { adminOf } from '../../harness/clients/admin.ts'
import { Group } from '../../harness/group.ts'
import { writeFigures } from '../support/figures.ts'
import { withOptions } from '../support/options.ts'
import { median, printFigures, printTable, short, sum } from '../support/report.ts'
import { runFlow } from '../load/run-flow.ts'
import { runLoad } from '../load/run-load.ts'
import { topicNames } from '../load/topic-names.ts'

const QUEUES_PER_TOPIC = 64
const TOPICS = 157
/** One for each topic at least. */
const RECEIVERS = 160

interface Subject {
  readonly name: string
  readonly topic: string
  readonly topics: number
  readonly sent: number[]
  readonly consumed: number[]
  readonly together: number[]
  /** CPU microseconds a message of all nodes, for each. */
  readonly sentCpu: number[]
  readonly consumedCpu: number[]
  readonly togetherCpu: number[]
  /** Median end-to-end latency in milliseconds. */
  readonly togetherP50: number[]
}

await withOptions({ seconds: 5, rounds: 3 }, async ({ folder, seconds, warm, rounds, out }) => {
  const cluster = await Group.start({ count: 3, folder })
  const { endpoint: address } = await cluster.healthy()
  await cluster.createTopic('few')
  for (const name of topicNames('many', TOPICS)) await adminOf(address).createTopic(name, QUEUES_PER_TOPIC)
  const rates = () => ({ sent: [], consumed: [], together: [] })
  const runs = () => ({ ...rates(), sentCpu: [], consumedCpu: [], togetherCpu: [], togetherP50: [] })
  const few: Subject = { name: '8 queues', topic: 'few', topics: 1, ...runs() }
  const count = TOPICS * QUEUES_PER_TOPIC
  const many: Subject = { name: `${count} queues`, topic: 'many', topics: TOPICS, ...runs() }
  const pids = cluster.pids
  for (let round = 0; round <= rounds; round += 1) {
    for (const subject of round % 2 === 1 ? [few, many] : [many, few]) {
      const { topic, topics } = subject
      const plan = { addresses: [address], topic, topics, seconds, warmSeconds: warm }
      const { load, cpuMicrosPerMessage: sentCpu } = await runLoad(plan, pids)
      const drain = Math.floor(load.calls * 0.95)
      const drained = await runFlow({ address, topic, topics, receivers: RECEIVERS, drain }, pids)
      const consumed = drained.flow.ackedPerSecond
      const flowPlan = { address, topic, topics, receivers: RECEIVERS, warm, seconds }
      const { flow, cpuMicrosPerMessage: togetherCpu } = await runFlow(flowPlan, pids)
      const trouble = load.failed + flow.failed > 0 ? `, FAILED: ${load.lastError}${flow.lastError}` : ''
      console.log(
        `  ${subject.name}: sent ${load.messagesPerSecond}/s, consumed ${consumed}/s, together ${flow.ackedPerSecond}/s${trouble}`,
      )
      // The first round warms up.
      if (round === 0) continue
      subject.sent.push(load.messagesPerSecond)
      subject.consumed.push(consumed)
      subject.together.push(flow.ackedPerSecond)
      subject.sentCpu.push(sum(sentCpu))
      subject.consumedCpu.push(sum(drained.cpuMicrosPerMessage))
      subject.togetherCpu.push(sum(togetherCpu))
      subject.togetherP50.push(flow.latencyMs.p50)
    }
  }
  await cluster.close()
  printTable(
    [
      '1 KiB messages, three nodes',
      'sent/s',
      'CPU us',
      'consumed/s',
      'CPU us',
      'together/s',
      'CPU us',
      'p50 ms',
    ],
    [few, many].map(({ name, sent, sentCpu, consumed, consumedCpu, together, togetherCpu, togetherP50 }) => [
      name,
      ...[sent, sentCpu, consumed, consumedCpu, together, togetherCpu, togetherP50].map((values) =>
        short(median(values)),
      ),
    ]),
  )
  const ratio = (of: (subject: Subject) => readonly number[]): number => median(of(many)) / median(of(few))
  const figures = {
    sendRatio: ratio(({ sent }) => sent),
    receiveRatio: ratio(({ consumed }) => consumed),
    bothRatio: ratio(({ together }) => together),
    fewLatencyMs: median(few.togetherP50),
    manyLatencyMs: median(many.togetherP50),
  }
  printFigures({
    [`send rate with ${count} queues, relative to 8`]: figures.sendRatio,
    'receive and acknowledge, relative to 8': figures.receiveRatio,
    'send, receive and acknowledge concurrently, relative to 8': figures.bothRatio,
  })
  writeFigures(out, 'queues', figures)
})
