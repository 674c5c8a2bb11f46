/** Lite topics: many light topics by name in one, each client with its own. */
import { type Case, must, mustBeOnce, until } from '../case.ts'

const MS_MAX = 120_000
const EACH = 20

export const LITE: Case = {
  name: 'lite',
  about: 'Each consumer receives exactly the lite topics that it subscribes to, in order.',
  needs: ['lite'],
  async run(setting) {
    const [topic, group] = [await setting.topic('lite'), await setting.group()]
    const producer = await setting.producer(topic)
    const one = await setting.lite(topic, group, ['a', 'b'])
    const two = await setting.lite(topic, group, ['c'])
    const bodies = (names: readonly string[]): string[] =>
      names.flatMap((name) => Array.from({ length: EACH }, (_, n) => `${name}-${n}`))
    for (let n = 0; n < EACH; n++) {
      for (const liteTopic of ['a', 'b', 'c', 'd']) {
        // The third of each is refused once, and holds up those behind it in its lite topic only.
        const properties = n === 2 ? { fail: '1' } : {}
        await setting.agent.send(producer, topic, `${liteTopic}-${n}`, { liteTopic, properties })
      }
    }
    const seen = (came: readonly { readonly body: string }[]): number =>
      new Set(came.map(({ body }) => body)).size
    await until(MS_MAX, () => seen(one) >= 2 * EACH && seen(two) >= EACH)
    const firsts = (came: typeof one): typeof one =>
      came.filter((message, n) => !isRepeat(came, message.body, n))
    mustBeOnce(firsts(one), bodies(['a', 'b']), 'the first')
    mustBeOnce(firsts(two), bodies(['c']), 'the second')
    must(
      one.every(({ body, liteTopic }) => body.startsWith(`${liteTopic ?? ''}-`)),
      'a message names another lite topic',
    )
    const refused = one.filter(({ body }) => body === 'a-2').length
    must(refused >= 2, 'what the listener refused did not come again')
  },
}

function isRepeat(came: readonly { readonly body: string }[], body: string, before: number): boolean {
  return came.slice(0, before).some((other) => other.body === body)
}
