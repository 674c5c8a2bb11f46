/** Sends that wait on the local disk while no broker runs, and their fate once one does. */
import { join } from 'node:path'
import { freePort } from '../../../../harness/ports.ts'
import type { Run } from '../run.ts'
import { collect, connectClient, DELIVERY_FIELDS, fieldsOf, MIB } from './client.ts'
import { createTopic } from './topics.ts'

export async function observeSpool(run: Run): Promise<void> {
  const nobody = `127.0.0.1:${await freePort()}`
  const spoolOf = (name: string, bytesMax?: number) => ({
    spool: { directory: join(run.directory, name), afterMs: 50, bytesMax },
  })

  const limits = await connectClient(run, nobody, spoolOf('limits'))
  await run.attempt('4 MiB without a broker', () => limits.send('orders', { body: new Uint8Array(4 * MIB) }))
  await run.attempt('5 MiB without a broker', () => limits.send('orders', { body: new Uint8Array(5 * MIB) }))
  await run.attempt('17 MiB without a broker', () =>
    limits.send('orders', { body: new Uint8Array(17 * MIB) }),
  )
  await run.attempt('an empty body without a broker', () => limits.send('orders', { body: '' }))
  await run.attempt('a bad topic name without a broker', () => limits.send('a b', { body: 'a' }))
  await run.attempt('a bad tag without a broker', () => limits.send('orders', { body: 'a', tag: 'a|b' }))
  await run.attempt(
    'a directory in use',
    async () => void (await connectClient(run, nobody, spoolOf('limits'))),
  )
  await run.attempt('an aborted flush', () => limits.spool?.flush({ signal: AbortSignal.abort() }))
  await limits.close()

  const small = await connectClient(run, nobody, spoolOf('small', MIB))
  await run.attempt('a full spool', () => small.send('orders', { body: new Uint8Array(2 * MIB) }))
  await small.close()

  const offline = await connectClient(run, nobody, spoolOf('kept'))
  await run.attempt('a send', () =>
    offline.send('orders', { body: 'first', tag: 'paid', properties: { region: 'eu' } }),
  )
  await run.attempt('a batch', () => offline.sendBatch('absent', [{ body: 'a', keys: ['k'] }, { body: 'b' }]))
  run.record('the status without a broker', offline.spool?.status())
  await offline.close()

  const { member } = await run.startBroker()
  await createTopic(member, 'orders')
  const online = await connectClient(run, member.endpoint, spoolOf('kept'))
  await run.attempt('a flush', () => online.spool?.flush())
  run.record('the status after the flush', online.spool?.status())
  const [message] = await online.consumer({ topic: 'orders', group: 'billing' }).receive()
  run.record('the delivered send', fieldsOf(message, DELIVERY_FIELDS))
  for (const rejected of online.spool ? await collect(online.spool.rejected()) : []) {
    const { code, topic, messages, file } = rejected
    run.record('the rejected send', { code, topic, messages, file: typeof file })
    await run.attempt('a discard', () => rejected.discard())
  }
  run.record('the status after the discard', online.spool?.status())
}
