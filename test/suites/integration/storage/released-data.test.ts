/** This build opens what each release stored, from the archives in test/formats/releases. Its clock starts when the release was killed. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { EventContext } from 'rhea'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { call, query } from '../../../../harness/clients/classic-calls.ts'
import { runCli } from '../../../../harness/clients/cli.ts'
import { LedgerClient } from '../../../../harness/clients/ledger-client.ts'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import type { Member } from '../../../../harness/member.ts'
import { type Release, RELEASES } from '../../../../harness/releases.ts'
import { connect } from '../../../../src/client/index.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { certificatesAfter, neededSecrets } from '../../../../src/ops/deploy/certificates.ts'
import { openDeployment } from '../../../../src/ops/deploy/open-deployment.ts'
import { configurationFiles } from '../../../../src/ops/deployment/host-files.ts'
import { MEMBER_CONFIG_PATH } from '../../../../src/ops/deployment/host-set.ts'
import { intentOf } from '../../../../src/ops/situation/admit.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import {
  AGE_MS,
  type Expected,
  fillSegment,
  RETENTION_HOURS,
  SEGMENT_BYTES,
  segmentsIn,
  type Stored,
  storedOf,
  unpack,
} from '../../../formats/releases/fixture.ts'
import { DeploymentModel } from '../../../ops/deploy/deployment-model.ts'
import {
  connectApplication,
  durableTopic,
  openConsumer,
  sendTexts,
} from '../../../support/clients/amqp-application.ts'
import { connectDevice } from '../../../support/clients/mqtt-device.ts'
import { resumingSession } from '../../upgrade/protocols.ts'
import { ClockedGroup, POLL } from '../clocked-group.ts'

const OUTAGE_MS = 60_000
const KEYS = { log: { segmentBytes: SEGMENT_BYTES }, retention: { hours: RETENTION_HOURS } }
/** The level of the first release with each feature. */
const SINCE = { spool: 8, init: 8, backupDirectory: 14, export: 15 }

describe.for(RELEASES)('$version at level $level', (release) => {
  test('killed members lose nothing, delete old data and admit a new member', async () => {
    const { folder, expected } = open(release)
    await using group = await ClockedGroup.configure(folder, 3, expected.clusterId, KEYS)
    // Recorded and rebuilt tables must stay equal.
    deleteTables(group.members[0])
    const leader = await startKilled(group, expected)
    await turnLogOver(group, leader)
    const { queues } = await leader.admin.describeTopic('orders')
    // The release's classic consumer group is still owed the messages behind its offset.
    expect(queues).toMatchObject([{ minOffset: expected.classicOffset ?? expected.orders.length }])
    await group.grow(await group.converge())
    await checkLongLived(group, await group.converge(), expected)
    await group.converge()
  })

  test('killed members lose nothing if all tables are deleted', async () => {
    const { folder, expected } = open(release)
    await using group = await ClockedGroup.configure(folder, 3, expected.clusterId, KEYS)
    for (const member of group.members) deleteTables(member)
    await checkLongLived(group, await startKilled(group, expected), expected)
    await group.converge()
  })

  const backups = release.level >= SINCE.backupDirectory ? ['backup.dls', 'backups'] : ['backup.dls']
  test.for(backups)('%s restores everything that preceded it', async (name) => {
    const { folder, expected } = open(release)
    await using group = await ClockedGroup.configure(folder, 1, 'restored', KEYS)
    const [{ dataFolder, configFile }] = group.members
    rmSync(dataFolder, { recursive: true })
    await runCli(['snapshot', 'restore', join(folder, name), '-c', configFile])
    const leader = await group.start(expected.killedAtMs + OUTAGE_MS)
    expect((await leader.admin.describeMember())?.digests).toContainEqual(expected.digest)
    expect(await read(leader, 'tails')).toEqual(expected.tails.slice(0, expected.backedUp))
    await checkState(leader, expected)
    await checkLongLived(group, leader, expected)
  })

  if (release.level >= SINCE.spool)
    test('the client sends the spool', async () => {
      const { folder, expected } = open(release)
      await using group = await emptyGroup(folder)
      const leader = await group.start(expected.killedAtMs + OUTAGE_MS)
      await leader.admin.createTopic('spooled', 1)
      await using client = await connect({
        endpoints: leader.endpoint,
        spool: { directory: join(folder, 'spool') },
      })
      await client.spool?.flush()
      using reader = rawClient(leader)
      const { messages } = await reader.receive('spooled', 'readers', { waitMs: 20_000 })
      expect(messages.map(storedOf)).toMatchObject(expected.spooled)
      for (const message of messages)
        expect(message).toMatchObject({
          systemProperties: { tag: 'tag', keys: ['key'] },
          userProperties: { name: 'value' },
        })
    })

  if (release.level >= SINCE.export)
    test('the export is resent', async () => {
      const { folder, expected } = open(release)
      await using group = await emptyGroup(folder)
      const leader = await group.start(expected.killedAtMs + OUTAGE_MS)
      await leader.admin.createTopic('tails', 1)
      await runCli([
        'produce',
        '--resend',
        join(folder, 'export.jsonl'),
        '--create',
        '--skip-absent-readers',
        '-e',
        leader.endpoint,
      ])
      expect(await read(leader, 'tails')).toMatchObject(expected.exported)
    })

  if (release.level >= SINCE.init)
    test('the deployment directory describes the same members, and its CA issues their certificates', async () => {
      const { folder, expected } = open(release)
      const directory = join(folder, 'deployment')
      const ca = new X509Certificate(readFileSync(join(directory, 'ca.crt')))
      const agent = { observe: async (_: unknown, host: string) => installedHost(join(directory, host)) }
      const { deployment, security } = await openDeployment(
        intentOf('deploy', { directory }),
        { directory },
        { agent, operator: { note: () => undefined } },
      )
      const [set] = deployment.sets
      expect(set.hosts).toHaveLength(3)
      for (const host of set.hosts) {
        const facts = installedHost(join(directory, host))
        const { group, id, data, members } = parse(facts.files.get(MEMBER_CONFIG_PATH))
        const config = configurationFiles(set, host).find(({ path }) => path === MEMBER_CONFIG_PATH)
        expect(parse(config.text)).toMatchObject({ group, id, data, members })
        const written = await neededSecrets(set, host, facts, {
          directory,
          tlsNames: [],
          administrator: security?.credentials,
          replacesFirstUser: true,
          metricsSecret: 'secret-of-the-metrics-user',
          renewsAll: true,
          nowMs: expected.killedAtMs,
          revoked: new Set(),
        })
        const issued = certificatesAfter(set, { ...facts, files: new Map() }, written)
        expect(issued.map((one) => one.verify(ca.publicKey) && one.checkHost(host))).toEqual([host, host])
      }
    })
})

function open(release: Release): { folder: string; expected: Expected } {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-released-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return { folder, expected: unpack(release, folder) }
}

function emptyGroup(folder: string): Promise<ClockedGroup> {
  return ClockedGroup.configure(mkdtempSync(join(folder, 'empty-')), 1, 'new', {})
}

function deleteTables({ dataFolder }: Member): void {
  rmSync(join(dataFolder, 'tables'), { recursive: true })
}

/** Starts the recorded members, checks their digests, the surviving tail and the state, and returns the leader. */
async function startKilled(group: ClockedGroup, expected: Expected): Promise<Member> {
  const leader = await group.start(expected.killedAtMs + OUTAGE_MS)
  for (const { admin } of group.members)
    expect((await admin.describeMember())?.digests).toContainEqual(expected.digest)
  const tails = await read(leader, 'tails')
  const rest = tails.splice(expected.tails.length).map(({ body }) => body)
  expect(tails).toEqual(expected.tails)
  expect([[], expected.undecided]).toContainEqual(rest)
  await checkState(leader, expected)
  // Only here do the receipts hold, because a restore founds another cluster.
  const held = expected.receipts.map((systemProperties) => ({ systemProperties }))
  using client = rawClient(leader)
  expect((await client.ack('orders', 'billing', held)).status?.code).toBe(Code.OK)
  expect((await leader.admin.describeGroup('billing')).summary).toMatchObject({ lag: 0, inFlight: 0 })
  return leader
}

/** Checks the messages, the consumers' positions and the sessions. */
async function checkState(leader: Member, expected: Expected): Promise<void> {
  const { orders, consumed, receipts, classicOffset, session, subscription } = expected
  expect(await read(leader, 'orders')).toEqual(orders)
  expect(await read(leader, 'orders', 'billing')).toEqual(orders.slice(consumed + receipts.length))
  expect((await leader.admin.describeGroup('billing')).summary.inFlight).toBe(receipts.length)
  if (classicOffset !== undefined) expect(await storedOffset(leader)).toBe(classicOffset)
  if (session !== undefined) await checkSession(leader, session)
  if (subscription !== undefined) await checkSubscription(leader, subscription)
}

/** Checks what retention keeps: the ledger, and the timers, which fire when they are due and no earlier. */
async function checkLongLived(
  group: ClockedGroup,
  leader: Member,
  { journal, reminders, dueMs }: Expected,
): Promise<void> {
  const ledgers = new LedgerClient(leader.endpoint)
  const entries = await ledgers.readAll({ ledger: 'journal' }).finally(() => ledgers.close())
  expect(entries.map(({ index, body }) => [index, body.toString()])).toEqual(
    journal.map((text, at) => [at + 1, text]),
  )
  expect(await leader.admin.storedMessages('reminders')).toBe(0)
  group.clock.wallOffsetMs += dueMs - group.clock.wall()
  await group.hurry(async () => expect(await leader.admin.storedMessages('reminders')).toBe(reminders.length))
  expect(await read(leader, 'reminders')).toMatchObject(reminders)
}

/** Waits until retention has deleted every segment that the release wrote. */
async function turnLogOver(group: ClockedGroup, leader: Member): Promise<void> {
  const segments = group.members.flatMap(({ dataFolder }) => segmentsIn(dataFolder))
  using client = rawClient(leader)
  await fillSegment(client)
  group.clock.wallOffsetMs += AGE_MS
  await group.hurry(async () => {
    await query(leader.endpoint, { code: RequestCode.DELETE_EXPIRED_COMMITLOG })
    expect(segments.filter((path) => existsSync(path))).toEqual([])
  })
}

/** Receives and acknowledges all messages that the group has not received yet. A new group starts at the oldest message. */
async function read(leader: Member, topic: string, group = 'readers'): Promise<Stored[]> {
  const count = await leader.admin.storedMessages(topic)
  using client = rawClient(leader)
  const all: Stored[] = []
  while (all.at(-1)?.offset !== count - 1) {
    const { code, messages } = await client.receive(topic, group, {
      batchSize: 1_024,
      waitMs: 20_000,
      invisibleS: 600,
    })
    expect(code, `the receive of ${topic} after ${all.length} messages`).toBe(Code.OK)
    all.push(...messages.map(storedOf))
    expect((await client.ack(topic, group, messages)).status?.code).toBe(Code.OK)
  }
  return all
}

async function storedOffset({ endpoint }: Member): Promise<number> {
  const fields = { consumerGroup: 'pullers', topic: 'orders', queueId: 0 }
  return Number((await call(endpoint, { code: RequestCode.QUERY_CONSUMER_OFFSET, fields })).fields['offset'])
}

/** The later message shows that the subscription is kept, and that the backlog has ended. */
async function checkSession(leader: Member, backlog: readonly string[]): Promise<void> {
  const publisher = await connectDevice(leader, 'controller')
  await publisher.publishAsync('commands/lamp', 'later', { qos: 1 })
  await publisher.endAsync()
  const texts: string[] = []
  const device = await connectDevice(
    leader,
    'lamp',
    resumingSession((text) => texts.push(text)),
  )
  await expect.poll(() => texts.at(-1), POLL).toBe('later')
  await device.endAsync()
  expect(texts).toEqual([...backlog, 'later'])
}

async function checkSubscription(leader: Member, backlog: readonly string[]): Promise<void> {
  const connection = await connectApplication(leader, 'application')
  await sendTexts(connection, 'news', 'later')
  const texts: unknown[] = []
  const receiver = await openConsumer(connection, 'news', durableTopic('news'), 100)
  receiver.on('message', ({ message }: EventContext) => texts.push(message?.body))
  await expect.poll(() => texts.at(-1), POLL).toBe('later')
  connection.close()
  await once(connection, 'connection_close')
  expect(texts).toEqual([...backlog, 'later'])
}

/** A host on which the `install.sh` in `directory` has run. */
function installedHost(directory: string) {
  const host = new DeploymentModel().host('host')
  const script = readFileSync(join(directory, 'install.sh'), 'utf8')
  for (const [, name, path] of script.matchAll(/^install -m .* (\S+) (\S+)$/gm))
    host.files.set(path, readFileSync(join(directory, name), 'utf8'))
  return host
}

function rawClient({ endpoint }: Member): RawClient & Disposable {
  const client = new RawClient(endpoint)
  return Object.assign(client, { [Symbol.dispose]: () => client.close() })
}
