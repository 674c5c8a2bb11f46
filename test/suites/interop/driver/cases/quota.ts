/** A send that exceeds a quota. */
import { type Case, must } from '../case.ts'

/** Under a quota of one byte per second, this body leaves a member in debt for longer than the case runs. */
const BODY = 'x'.repeat(2_000)
/** Each member that the client reaches accepts one message first. */
const SENDS_MAX = 12

export const QUOTA: Case = {
  name: 'quota',
  about: 'A send over a quota fails with an error that names it, and the producer works once it is lifted.',
  needs: [],
  async run(setting) {
    const topic = await setting.topic()
    const producer = await setting.producer(topic)
    const send = (body: string): Promise<unknown> => setting.agent.send(producer, topic, body)
    const { accepted, error } = await exceedQuota(topic, (change) => setting.changeSetting(change), send)
    must((await setting.messageCount(topic)) === accepted, 'a refused message was stored')
    setting.note(error.replaceAll(/\s+/g, ' ').slice(0, 200))
  },
}

/**
 * Limits the topic, sends until the library reports the quota, lifts it and sends again. Returns the number of accepted
 * sends and the library's error.
 */
export async function exceedQuota(
  topic: string,
  changeSetting: (change: object) => Promise<unknown>,
  send: (body: string) => Promise<unknown>,
): Promise<{ accepted: number; error: string }> {
  const key = { scope: 'topic', name: topic, key: 'quota.bytesPerSecond' }
  await changeSetting({ ...key, value: 1 })
  let [accepted, error] = [0, '']
  while (error === '' && accepted < SENDS_MAX) {
    error = await send(BODY).then(() => '', String)
    if (error === '') accepted++
  }
  must(
    error.includes('is limited to 1 bytes per second') && error.includes(topic),
    `expected a refusal that names the quota, got: ${error || 'none'}`,
  )
  await changeSetting(key)
  await send('after')
  return { accepted: accepted + 1, error }
}
