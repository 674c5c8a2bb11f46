/** Calls that cross from the clients' broker group to another one. */
import { groupName } from '../../../../../harness/joined-groups.ts'
import { type Case, must, mustBeOnce, pause, until } from '../case.ts'
import { numbered } from './basic.ts'

const [ENTRY, REMOTE] = [groupName(0), groupName(1)]
const RECEIVE_MS_MAX = 120_000
const CHECK_MS_MAX = 120_000
/** Long enough for the consumer to be waiting in a long poll again. */
const IDLE_MS = 400
/** Less than half of the shortest long poll, so a delivery that waits for the next poll exceeds it. */
const LATE_MS_MAX = 2_000
const PROMPT_SAMPLES = 5

export const SPREAD: Case = {
  name: 'spread',
  about: 'Both groups store a part of a topic, and one consumer receives all of it.',
  needs: [],
  async run(setting) {
    const [topic, group] = [await setting.topic('normal', [ENTRY, REMOTE]), await setting.group()]
    const producer = await setting.producer(topic)
    const bodies = numbered('m', 60)
    for (const body of bodies) await setting.agent.send(producer, topic, body)
    const counts = [await setting.messageCount(topic, [ENTRY]), await setting.messageCount(topic, [REMOTE])]
    must(
      counts.every((count) => count > 0 && count < bodies.length),
      `the groups hold ${counts.join(' and ')} messages`,
    )
    const consumer = await setting.simple(topic, group)
    mustBeOnce(await setting.take(consumer, bodies.length, RECEIVE_MS_MAX), bodies, 'received')
    setting.note(counts.join(' + '))
  },
}

export const PROMPT: Case = {
  name: 'prompt',
  about: 'A waiting consumer receives a message from either group without waiting for its long poll to end.',
  needs: [],
  async run(setting) {
    const [topic, group] = [await setting.topic('normal', [ENTRY, REMOTE]), await setting.group()]
    const producer = await setting.producer(topic)
    const came = await setting.consume(topic, group)
    const deliver = async (body: string): Promise<number> => {
      await setting.agent.send(producer, topic, body)
      const sentAt = Date.now()
      const arrival = (): number | undefined => came.find((message) => message.body === body)?.at
      must(await until(RECEIVE_MS_MAX, () => arrival() !== undefined), `${body} did not arrive`)
      return (arrival() ?? 0) - sentAt
    }
    // The first delivery includes the start of the consumer.
    await deliver('first')
    const [entryMs, remoteMs]: [number[], number[]] = [[], []]
    // The message id selects the group, so sends continue until each group has had enough measured ones.
    for (let n = 0; Math.min(entryMs.length, remoteMs.length) < PROMPT_SAMPLES; n++) {
      must(n < 60, 'one group received almost no messages')
      const before = await setting.messageCount(topic, [REMOTE])
      await pause(IDLE_MS)
      const ms = await deliver(`m-${n}`)
      const delaysMs = (await setting.messageCount(topic, [REMOTE])) > before ? remoteMs : entryMs
      delaysMs.push(ms)
    }
    // A stall of the host delays one message, but a missing wake-up delays most messages of a group.
    for (const delaysMs of [entryMs, remoteMs]) {
      const late = delaysMs.filter((ms) => ms > LATE_MS_MAX)
      must(late.length < delaysMs.length / 2, `the messages of one group took ${delaysMs.join(', ')} ms`)
    }
    const delayMs = Math.max(0, ...entryMs, ...remoteMs)
    setting.mustBeTimely(delayMs <= LATE_MS_MAX, `a message arrived ${delayMs} ms after its send returned`)
    setting.note(`at most ${delayMs} ms after the send`)
  },
}

export const CHECK_BACK: Case = {
  name: 'check-back',
  about: 'A group resolves open transactions by asking a producer that is connected to the other group.',
  needs: [],
  async run(setting) {
    const resolve = async (resolution: 'commit' | 'rollback', expected: readonly string[]): Promise<void> => {
      const [topic, group] = [await setting.topic('transaction', [REMOTE]), await setting.group()]
      const producer = await setting.producer(topic, resolution)
      const checks: string[] = []
      setting.agent.on(producer, ({ body }) => checks.push(body))
      const came = await setting.consume(topic, group)
      await setting.agent.ask('transaction', { producer, topic, body: 'open', end: 'none' })
      must(await until(CHECK_MS_MAX, () => checks.includes('open')), 'the producer was not asked')
      await until(RECEIVE_MS_MAX, () => came.length >= expected.length)
      await pause(LATE_MS_MAX)
      mustBeOnce(came, expected, resolution)
    }
    await Promise.all([resolve('commit', ['open']), resolve('rollback', [])])
  },
}
