/** Requests that access control must refuse. */
import { pause } from '../../../driver/case.ts'
import { publish } from '../../../driver/users.ts'
import { mustEqual, mustFail, mustReceive, QUIET_MS } from '../checks.ts'
import type { Case } from '../scenario.ts'

/** How the libraries report response code 16. */
const NO_PERMISSION = /CODE: 16\b/

export const SECURITY: readonly Case[] = [
  {
    name: 'refused',
    about:
      'Sends with a wrong secret or without Pub fail and store nothing, and a consumer without Sub receives nothing.',
    needs: ['messaging', 'acl'],
    when: 'auth',
    async run(s) {
      const [topic, other] = await Promise.all([s.topic(), s.topic()])
      const writer = await s.cluster.users?.create(s.name('u'), publish(topic))
      const impostor = await s.producer(topic, { ...writer, secretKey: 'not-the-secret' })
      await mustFail(impostor.send('forged'), NO_PERMISSION, 'a send with a wrong secret')
      await mustFail(
        (await s.producer(other, { ...writer })).send('stray'),
        NO_PERMISSION,
        'a send without Pub',
      )
      const intruder = await s.consumer(topic, { ...writer })
      await (await s.producer(topic, { ...writer })).send('allowed')
      await mustReceive(await s.consumer(topic), ['allowed'])
      await pause(QUIET_MS)
      mustEqual(intruder.received.length, 0, 'messages received without Sub')
    },
  },
]
