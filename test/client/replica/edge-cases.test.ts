/** The bounds of a replica's batches, and changes that race with its start or its snapshots. */
import { expect, onTestFinished, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { LEDGER_SNAPSHOT_CHUNK_BYTES_MAX } from '../../../src/base/limits.ts'
import { encodeHeader } from '../../../src/client/replica/formats.ts'
import { SessionTable } from '../../../src/client/replica/sessions.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { FakeLedger } from '../fake-ledger.ts'

const LIST = {
  initial: (): unknown[] => [],
  apply: (list: unknown[], command: unknown) => list.push(command),
  save: (list: unknown[]) => JSON.stringify(list),
  load: (bytes: Uint8Array): unknown[] => JSON.parse(bytes.toString()),
}

function connect(fake = new FakeLedger()) {
  const client = fake.client()
  onTestFinished(() => client.connection.close())
  return { ...client, fake }
}

test('a proposal that is cancelled before it is sent appends no entry', async () => {
  const { fake, ledger } = connect()
  const replica = await ledger.replicate(LIST)
  const abort = new AbortController()
  const proposing = replica.propose('a', { signal: abort.signal })
  abort.abort()
  await expect(proposing).rejects.toMatchObject({ code: 'CANCELLED' })
  await settle()
  await replica.propose('b')
  expect(fake.entries).toHaveLength(1)
})

test('commands share an entry up to a sixteenth of the size limit', async () => {
  const { fake, ledger } = connect()
  fake.retention.bytesMax = 16 * 200
  const replica = await ledger.replicate({ ...LIST, apply: (_list, _command, { index }) => index })
  // With its quotes and a comma, the command has 100 bytes.
  const command = 'x'.repeat(97)
  expect(await Promise.all([command, command, 0].map((one) => replica.propose(one)))).toEqual([1, 1, 2])
})

test('a replica loads the newer snapshot if the first is replaced during its download', async () => {
  const { fake, ledger, link } = connect()
  const header = Buffer.from(encodeHeader(new SessionTable().header())).toString()
  const save = async (state: string): Promise<void> => {
    await ledger.append(['entry'])
    await ledger.saveSnapshot(fake.entries.at(-1), header + state)
  }
  await save('["old"]'.padEnd(LEDGER_SNAPSHOT_CHUNK_BYTES_MAX))
  link.carry = async ({ name, request }, run) => {
    if (name === 'LoadSnapshot' && request.offset > 0) await save('["new"]')
    return run()
  }
  expect(await (await ledger.replicate(LIST)).read()).toEqual(['new'])
})

test('a replica that frees a full ledger does not save the state of a failed apply', async () => {
  const { fake, ledger, link, reports } = connect()
  const other = await connect(fake).ledger.replicate(LIST)
  const apply = (list: unknown[], command: unknown): void => {
    list.push(command)
    if (command === 'bad') throw new Error('half applied')
  }
  const replica = await ledger.replicate({ ...LIST, apply })
  await replica.propose('first')
  await expect.poll(() => fake.snapshots.length).toBe(1)
  await replica.propose('good')
  link.carry = async ({ name }, run) => {
    if (name === 'Append') throw new BrokerError('LIMIT_REACHED', 'full')
    if (name === 'Status') await Promise.allSettled([other.propose('bad'), replica.stopped])
    return run()
  }
  await expect(replica.propose('refused')).rejects.toMatchObject({ code: 'HANDLER_FAILED' })
  await replica.close()
  expect([fake.snapshots, fake.firstIndex]).toMatchObject([[{ index: 1 }], 1])
  expect(reports.at(-1)?.message).toContain('could not snapshot')
})
