/** The broker of `dledger/testing`, as a user's test drives it. */
import { WAIT } from '../../../../harness/wait.ts'
import { load } from '../builds.ts'
import type { Run } from '../run.ts'
import { connectClient, fieldsOf, MESSAGE_FIELDS, untyped } from './client.ts'

const BAD_OPTIONS: Readonly<Record<string, object>> = {
  'two members': { nodes: 2 },
  'an unknown option': { absent: true },
  'an unknown topic type': { topics: ['orders:ABSENT'] },
  'an unknown key': { set: { absent: 1 } },
  'an aborted signal': { signal: AbortSignal.abort() },
}

export async function observeTesting(run: Run): Promise<void> {
  const { startBroker } = load(run.build, 'dledger/testing')
  // This module also fails with errors that have no code.
  const attempt = async (name: string, call: () => Promise<unknown>): Promise<void> =>
    run.record(
      name,
      await call().then(
        (value) => ({ result: 'returned', value }),
        (error: Error & { code?: unknown }) => ({ result: error.name, code: error.code }),
      ),
    )
  for (const [name, options] of Object.entries(BAD_OPTIONS))
    await attempt(`start with ${name}`, async () => (await startBroker(options)).stop())

  await using broker = await startBroker({ topics: ['later:DELAY'], set: { 'retention.hours': 1 } })
  run.record('the broker', { ...broker })
  const client = await connectClient(run, broker.endpoints[0])
  const list = async (topic: string) =>
    (await broker.messages(topic)).map((message) =>
      fieldsOf(message, [...MESSAGE_FIELDS, 'messageGroup', 'deliverAt', 'isDue']),
    )
  await client.send('later', {
    body: 'call back',
    tag: 'call',
    keys: ['a'],
    properties: { region: 'eu' },
    delayMs: 3_600_000,
  })
  await attempt('a waiting message', () => list('later'))
  await attempt('the messages of an absent topic', () => list('absent'))
  await attempt('caughtUp of an absent group', () => broker.caughtUp('callers', { timeoutMs: 0 }))
  await attempt('makeDue', () => broker.makeDue())
  for await (const message of client.consumer({ topic: 'later', group: 'callers' })) {
    await message.ack()
    break
  }
  await attempt('caughtUp', () => broker.caughtUp('callers', { timeoutMs: WAIT.timeout }))
  await client.close()
  await attempt('leader', () => broker.leader())
  await attempt('isolate the only member', () => broker.isolate(1))
  await attempt('pause the only member', () => broker.pause('leader'))
  await attempt('kill an absent member', () => broker.kill(untyped(2)))
  await attempt('kill', () => broker.kill('leader'))
  await attempt('restart', () => broker.restart(1))
  await attempt('heal', () => broker.heal())
  await attempt('a consumed message after the restart', () => list('later'))
  await attempt('reset', () => broker.reset())
  await attempt('the messages after the reset', () => list('later'))
  await attempt('stop', () => broker.stop())
  await attempt('a call after stop', () => broker.leader())
}
