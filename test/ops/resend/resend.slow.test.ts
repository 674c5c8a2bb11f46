/** Which lines of a file are sent, to which broker groups, and the files and rows of earlier versions. */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { machineOf } from '../../../src/broker/load-machine.ts'
import { resentKey } from '../../../src/broker/machine/resend/resend-commands.ts'
import { targetOf } from '../../../src/broker/restore/origin.ts'
import { resend } from '../../../src/ops/resend/resend.ts'
import { Readable } from 'node:stream'
import { NEVER, World } from '../../cluster/growth/world.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimCluster } from '../../support/simulated/sim-resend.ts'

const fixture = (name: string): string =>
  readFileSync(new URL(`../../formats/${name}`, import.meta.url), 'utf8')
const linesOf = (version: number | string): string[] =>
  fixture(`exported-messages-${version}.jsonl`).trimEnd().split('\n')
const changed = (...fields: object[]): string[] =>
  fields.map((own, at) => JSON.stringify({ ...JSON.parse(linesOf(1)[at]), ...own }))
const empty = async (): Promise<SimCluster> => new SimCluster({ a: await SimBroker.start() })
const CREATE = { createsTopics: true }

test.each([
  [
    ['c', 'b'],
    [undefined, 2, undefined],
  ],
  [['c'], [1, undefined, undefined]],
  [
    ['b', 'a'],
    [1, 1, undefined],
  ],
])('the lines of the groups %j create their topic only where it is needed', async (groups, held) => {
  const world = await World.start('a', 'b', 'c')
  await world.record('a', 'b', 'c')
  await world.finish(
    world.at('a').admin.drain({ group: 'c', cancel: false, fenceMs: 200, dryRun: false }, NEVER),
  )
  const sims = { a: world.at('a').sim, b: world.at('b').sim, c: world.at('c').sim }
  await new SimCluster(sims).resend(changed(...groups.map((group) => ({ group }))), CREATE)
  expect(
    Object.values(sims).map(
      ({ broker: { machine } }) => machine.queue(machine.topic('rescued')?.queues[0])?.nextOffset,
    ),
  ).toEqual(held)
})

test('only the selected topic is resent, and one that the file lacks is refused', async () => {
  const lines = changed({ topic: 'x' }, { topic: 'y' })
  expect(await (await empty()).resend(lines, { ...CREATE, topic: 'y' })).toMatchObject({ sent: 1 })
  const openInput = (name: string) => ({ name, stream: Readable.from([Buffer.from(lines.join('\n'))]) })
  await expect(resend({ path: 'lost', topic: 'z', addresses: [] }, { openInput })).rejects.toThrow(
    'has no message of topic "z"',
  )
})

test('consumed messages are left out only on request', async () => {
  const [cluster, lines] = [await empty(), changed({ consumed: true }, { consumed: false })]
  expect(await cluster.resend(lines, { ...CREATE, skipsConsumed: true })).toMatchObject({
    sent: 1,
    skipped: 1,
  })
  expect(await cluster.resend(lines)).toMatchObject({ sent: 1, present: 1 })
})

test('equal lines of version 1 are different messages, and each is stored once', async () => {
  const [cluster, lines] = [await empty(), [...linesOf(1), linesOf(1)[0]]]
  expect(await cluster.resend(lines, CREATE)).toMatchObject({ sent: 6, undecided: 1 })
  expect(await cluster.resend(lines)).toMatchObject({ sent: 0, present: 6 })
})

test('a file of version 3 brings its messages, entries, readers and recalls', async () => {
  expect(await (await empty()).resend(linesOf(3), CREATE)).toMatchObject({
    sent: 3,
    recalled: 1,
    heldBack: 1,
    ledgerEntries: { appended: 2 },
    createdGroups: ['readers'],
    unserved: [{ clientId: 'device' }],
  })
})

test('a shared line of version 3 prepares its readers, and is not stored', async () => {
  expect(await (await empty()).resend(linesOf('3-shared'), CREATE)).toMatchObject({
    sent: 0,
    present: 1,
    createdGroups: ['newer'],
    unserved: [{ clientId: 'device', isShared: true }],
  })
})

test('a relayed line of version 3 and its original wait for their readers, and are stored once', async () => {
  const [cluster, lines] = [await empty(), linesOf('3-relayed')]
  expect(await cluster.resend(lines, CREATE)).toMatchObject({ heldBack: 2 })
  expect(await cluster.resend(lines, { skipsAbsentReaders: true })).toMatchObject({ sent: 1, present: 1 })
})

test('the rows of level 17 hold the origins and the recall of that file', async () => {
  async function* rows() {
    yield JSON.parse(fixture('origins-1.json')).map((row) => row.map((hex) => Buffer.from(hex, 'hex')))
  }
  const { machine, ledgers } = await machineOf(rows())
  const unknown = linesOf(3)
    .map((line) => JSON.parse(line))
    .filter(({ topic, ledger, origin, recalled }) =>
      recalled
        ? !machine.recalled.has(recalled)
        : !machine.resent.has(
            resentKey(targetOf(topic ? machine.topic(topic) : ledgers.ledger(ledger)), origin),
          ),
    )
  expect(unknown.map(({ topic }) => topic)).toEqual(['delayed', 'mqtt'])
})

test('malformed settings of a group are refused, and nothing is sent', async () => {
  const cluster = await empty()
  const lines = changed({ owedTo: [{ group: 'g', topic: 'rescued', settings: 'AAAA' }] })
  await expect(cluster.resend(lines, CREATE)).rejects.toThrow('settings of consumer group g are malformed')
  expect(await cluster.resend(changed({}))).toMatchObject({ sent: 1 })
})

test.each(['position', 'check', 'transaction'])('a %s beyond 53 bits is refused', async (field) => {
  const cluster = await empty()
  await cluster.resend(changed({}), CREATE)
  const items = [{ bytes: Buffer.from(JSON.parse(linesOf(1)[0]).stored, 'base64'), [field]: 2 ** 53 }]
  await expect(cluster.call('Storage', 'Resend', { name: 'rescued', items })).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  })
})
