/** Credentials: what each library does when it is refused, and that rotation and time zones do not affect it. */
import { type Case, must, mustBeOnce, pause, type Setting, until } from '../case.ts'
import { publish, subscribe } from '../users.ts'

/** POSIX inverts the sign: these are UTC+14 and UTC-12, the two ends of civil time. */
const ZONES = ['Etc/GMT-14', 'Etc/GMT+12']
const DELIVERY_MS_MAX = 40_000
/** The libraries word their errors differently, but each passes on the code or its name. */
const UNAUTHORIZED = /40100|unauthorized/i

export const WRONG_SECRET: Case = {
  name: 'wrong-secret',
  about: 'A producer with a wrong secret gets an error, and nothing is stored.',
  needs: [],
  async run(setting) {
    const topic = await setting.topic()
    const user = await setting.users.create(setting.name('u'), publish(topic))
    const name = setting.name('p')
    const attempt = async (): Promise<void> => {
      await setting.start('producer', { name, topics: [topic], ...user, secretKey: 'not-the-secret' })
      await setting.agent.send(name, topic, 'refused')
    }
    // The Python library writes the status of a failed route query only to its log.
    await mustBeRefused(
      setting,
      attempt,
      setting.language.name === 'python' ? /failed to fetch topic/ : UNAUTHORIZED,
    )
    must((await setting.messageCount(topic)) === 0, 'the message was stored')
    const right = setting.name('p')
    await setting.start('producer', { name: right, topics: [topic], ...user })
    await setting.agent.send(right, topic, 'allowed')
  },
}

export const NO_PERMISSION: Case = {
  name: 'no-permission',
  about: 'A send to a topic without Pub is refused, and the producer can still send to its own topic.',
  needs: [],
  async run(setting) {
    const [topic, readable, group] = [await setting.topic(), await setting.topic(), await setting.group()]
    // Sub lets the route query pass, so that the send itself is refused.
    const user = await setting.users.create(setting.name('u'), [
      ...publish(topic),
      ...subscribe(readable, group),
    ])
    const name = setting.name('p')
    await setting.start('producer', { name, topics: [topic], ...user })
    await mustBeRefused(setting, () => setting.agent.send(name, readable, 'refused'))
    must((await setting.messageCount(readable)) === 0, 'the message was stored')
    await setting.agent.send(name, topic, 'allowed')
    must((await setting.messageCount(topic)) === 1, 'the permitted message was not stored')
  },
}

export const REVOCATION: Case = {
  name: 'revocation',
  about: 'A running consumer receives nothing after its user is deleted, and the group loses no message.',
  needs: [],
  async run(setting) {
    const [topic, group] = [await setting.topic(), await setting.group()]
    const producer = await setting.producer(topic)
    const revoked = await setting.consume(topic, group)
    const consumer = setting.lastUser.accessKey
    await setting.agent.send(producer, topic, 'before')
    must(await until(DELIVERY_MS_MAX, () => revoked.length > 0), 'nothing arrived before the revocation')
    must(
      (await setting.untilConsumed(group, DELIVERY_MS_MAX)) === 0,
      'the first message was not acknowledged',
    )
    const isListed = (await setting.clientIds()).some((id) => id.startsWith(`${consumer}/`))
    must(isListed, 'no client id starts with the name of the user')
    await setting.users.delete(consumer)
    await setting.agent.send(producer, topic, 'after')
    await pause(1_000)
    const taken = await setting.take(await setting.simple(topic, group), 1, DELIVERY_MS_MAX)
    mustBeOnce(taken, ['after'], 'the other consumer')
    mustBeOnce(revoked, ['before'], 'the revoked consumer')
  },
}

export const ROTATION: Case = {
  name: 'rotation',
  about: 'No send fails while a secret is rotated, and the old secret is refused once it is retired.',
  needs: [],
  async run(setting) {
    const [topic, group] = [await setting.topic(), await setting.group()]
    const came = await setting.consume(topic, group)
    const old = await setting.producer(topic)
    const { accessKey } = setting.lastUser
    const renewed = setting.name('p')
    const bodies: string[] = []
    const sendDuring = async (producer: string, change: Promise<unknown>): Promise<void> => {
      let isDone = false
      const send = async (): Promise<void> => {
        for (let after = 0; after < 5; after += isDone ? 1 : 0) {
          bodies.push(`m${bodies.length}`)
          await setting.agent.send(producer, topic, bodies.at(-1) ?? '')
          await pause(20)
        }
      }
      await Promise.all([send(), change.finally(() => (isDone = true))])
    }
    const rotate = async (): Promise<void> => {
      const user = await setting.users.rotate(accessKey)
      await setting.start('producer', { name: renewed, topics: [topic], ...user })
    }
    await sendDuring(old, rotate())
    await sendDuring(renewed, setting.users.retirePrevious(accessKey))
    await mustBeRefused(setting, () => setting.agent.send(old, topic, 'retired'))
    await until(DELIVERY_MS_MAX, () => came.length >= bodies.length)
    mustBeOnce(came, bodies, 'the consumer')
  },
}

export const TIME_ZONES: Case = {
  name: 'time-zones',
  about: 'Clients in UTC+14 and UTC-12 authenticate, although some label their local time as UTC.',
  needs: [],
  async run(setting) {
    for (const zone of ZONES) {
      await setting.withEnvironment({ TZ: zone }, async (zoned) => {
        const [topic, group] = [await zoned.topic(), await zoned.group()]
        await zoned.agent.send(await zoned.producer(topic), topic, zone)
        mustBeOnce(await zoned.take(await zoned.simple(topic, group), 1, DELIVERY_MS_MAX), [zone], zone)
      })
    }
  },
}

async function mustBeRefused(
  setting: Setting,
  attempt: () => Promise<unknown>,
  expected = UNAUTHORIZED,
): Promise<void> {
  const error = await attempt().then(
    () => 'it succeeded',
    (thrown: Error) => thrown.message,
  )
  must(expected.test(error), `expected ${expected}, got: ${error}`)
  setting.note(error.replaceAll(/\s+/g, ' ').slice(0, 120))
}
