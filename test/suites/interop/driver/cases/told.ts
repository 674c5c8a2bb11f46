/** What a push consumer is told while it runs: another back-off of its group, a message to try. */
import { Code } from '../../../../../src/rpc/generated/apache-enums.ts'
import type { Received } from '../agent.ts'
import { type Case, must, pause, until } from '../case.ts'

/** Neither is what a library does by itself. */
const FIRST_DELAY_MS = 120_000
const CHANGED_DELAY_MS = 3_000
/** How long a change may take to reach a consumer. */
const CHANGE_MS_MAX = 1_000
const LATE_MS_MAX = 2_000
const RECEIVE_MS_MAX = 30_000

export const BACK_OFF: Case = {
  name: 'back-off',
  about: 'A change to the back-off of a group takes effect immediately in a running push consumer.',
  needs: ['push'],
  async run(setting) {
    const [topic, group] = [await setting.topic(), await setting.group({ backoffDelaysMs: [FIRST_DELAY_MS] })]
    const producer = await setting.producer(topic)
    const came = await setting.push(topic, group)
    await setting.changeGroup(group, { backoffDelaysMs: [CHANGED_DELAY_MS] })
    await pause(CHANGE_MS_MAX + setting.slackMs)
    await setting.agent.send(producer, topic, 'refused', { properties: { fail: '1' } })
    await until(RECEIVE_MS_MAX, () => came.length >= 2)
    const [first, second] = came
    must(first !== undefined, 'the message did not come')
    must(second !== undefined, 'it did not come again')
    const gap = (second?.at ?? 0) - (first?.at ?? 0)
    must(gap > CHANGED_DELAY_MS - 500, `it came again after ${gap} ms`)
    setting.mustBeTimely(gap < CHANGED_DELAY_MS + LATE_MS_MAX, `it came again after ${gap} ms`)
    setting.note(`after ${gap} ms`)
  },
}

export const VERIFY: Case = {
  name: 'verify',
  about: 'An operator can make a push consumer process a message again, and gets the result.',
  needs: ['push', 'verify'],
  async run(setting) {
    const [topic, group] = [await setting.topic(), await setting.group()]
    const producer = await setting.producer(topic)
    const came = await setting.push(topic, group)
    const times = (body: string): number => came.filter((one: Received) => one.body === body).length
    const good = await setting.agent.send(producer, topic, 'good')
    const bad = await setting.agent.send(producer, topic, 'bad', { properties: { fail: '99' } })
    await until(RECEIVE_MS_MAX, () => times('good') === 1 && times('bad') >= 1)
    const taken = await setting.verify(group, topic, good.id)
    const refused = await setting.verify(group, topic, bad.id)
    must(taken === Code.OK, `of a message that it takes it says ${taken}`)
    must(refused === Code.FAILED_TO_CONSUME_MESSAGE, `of a message that it refuses it says ${refused}`)
    await until(RECEIVE_MS_MAX, () => times('good') >= 2)
    must(times('good') === 2, `the listener had the message ${times('good')} times`)
  },
}
