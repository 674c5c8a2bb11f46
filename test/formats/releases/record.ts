/**
 * Records what the releases store: `node test/formats/releases/record.ts [LEVEL...]`. It builds each release of releases.json from
 * the git history, and runs it in namespaces with only loopback and the host name `localhost`. Needs Linux and root.
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { cliProgram } from '../../../harness/clients/cli.ts'
import { LedgerClient } from '../../../harness/clients/ledger-client.ts'
import { RawClient, type RawMessage } from '../../../harness/clients/raw-client.ts'
import { Group, GROUP_NAME } from '../../../harness/group.ts'
import { loopbackPlaces, type Member } from '../../../harness/member.ts'
import { exitOnSignals, programOf, projectFolder } from '../../../harness/processes.ts'
import { type Release, RELEASES } from '../../../harness/releases.ts'
import { eventually } from '../../../harness/wait.ts'
import { releaseBuild } from '../../../jepsen-like/builds/build.ts'
import { callMembers } from '../../../jepsen-like/clients/admin.ts'
import { ClassicClient } from '../../../jepsen-like/clients/classic.ts'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { DIGEST_EVERY_ENTRIES } from '../../../src/base/limits.ts'
import { HOUR_MS } from '../../../src/base/units.ts'
import type * as library from '../../../src/client/index.ts'
import { Code, MessageType } from '../../../src/rpc/generated/apache-enums.ts'
import {
  connectApplication,
  durableTopic,
  openConsumer,
  sendTexts,
} from '../../support/clients/amqp-application.ts'
import { connectDevice } from '../../support/clients/mqtt-device.ts'
import {
  AGE_MS,
  type Expected,
  fillSegment,
  pack,
  RETENTION_HOURS,
  SEGMENT_BYTES,
  segmentsIn,
  type Stored,
} from './fixture.ts'

/** The level of the first release with each feature. */
const SINCE = {
  checkpoints: 8,
  classic: 8,
  spool: 8,
  init: 8,
  mqtt: 14,
  amqp: 14,
  backupDirectory: 14,
  siteExport: 15,
  dataExport: 16,
}
const CLUSTER_ID = 'recorded'
const INSIDE = '--inside'
const CONSUMED = 10
const HELD = 3
const WAIT_MS_MAX = 180_000

class Recorder {
  readonly #release: Release
  readonly #group: Group
  readonly #out: string
  #aheadMs = 0
  #sentCount = 0

  private constructor(release: Release, group: Group) {
    this.#release = release
    this.#group = group
    this.#out = join(group.folder, 'fixture')
    mkdirSync(this.#out)
  }

  static async record(release: Release): Promise<void> {
    const { level } = release
    const folder = mkdtempSync(join(tmpdir(), 'dledger-record-'))
    writeFileSync(join(folder, 'ahead-ms'), '0')
    const places = await loopbackPlaces(3)
    const group = await Group.start({
      places,
      folder,
      program: programOf(releaseBuild(release.commit)),
      longElections: true,
      mqtt: level >= SINCE.mqtt,
      amqp: level >= SINCE.amqp,
      config: {
        bootstrap: CLUSTER_ID,
        log: { segmentBytes: SEGMENT_BYTES },
        retention: { hours: RETENTION_HOURS, graceHours: level >= SINCE.checkpoints ? 0 : undefined },
      },
      memberConfig: (id) =>
        level >= SINCE.classic ? { remoting: { listen: places[id - 1]?.endpoint, vip: false } } : {},
      nodeOptions: () => ['--import', clockModule(join(folder, 'ahead-ms'))],
    })
    await new Recorder(release, group).#record()
    await group.close()
    rmSync(folder, { recursive: true })
  }

  async #record(): Promise<void> {
    const leader = await this.#group.healthy()
    const client = new RawClient(leader.endpoint, 'recorder')
    for (const topic of ['orders', 'tails', 'filler']) await leader.admin.createTopic(topic, 1)
    const oldest = await this.#storeOldest(leader, client)
    // Without a checkpoint, tables can be rebuilt only from a log that has lost no segment.
    if (this.#has('checkpoints')) await this.#deleteFirstSegment(client)
    const orders = await this.#send(client, 'orders', numbered('order', 20))
    const consumers = await this.#consume(leader, client)
    const sessions = {
      ...(this.#has('mqtt') && { session: await leaveSession(leader) }),
      ...(this.#has('amqp') && { subscription: await leaveSubscription(leader) }),
    }
    this.#backUp(leader)
    const digest = await this.#reachDigest(leader, client, orders)
    const tails = await this.#send(client, 'tails', numbered('common', 3))
    const backedUp = tails.length
    this.#backUp(leader)
    this.#cli('snapshot', 'save', 'backup.dls', '-e', leader.endpoint)
    client.close()

    const { successor, late, undecided } = await this.#diverge(leader)
    tails.push(...late)
    const killedAtMs = Date.now() + this.#aheadMs
    for (const { id, dataFolder } of this.#group.members)
      copyMember(dataFolder, join(this.#out, `member-${id}`))
    let exported: Expected['exported']
    if (this.#has('dataExport')) {
      await this.#exportData(successor)
      exported = [...tails.map(({ id, body }) => ({ id, body })), ...undecided.map((body) => ({ body }))]
    } else if (this.#has('siteExport')) exported = await this.#exportAfterFailover()
    const expected: Expected = {
      clusterId: CLUSTER_ID,
      killedAtMs,
      digest,
      orders,
      tails,
      backedUp,
      undecided,
      ...oldest,
      ...consumers,
      ...sessions,
      ...(this.#has('spool') && { spooled: await this.#spool() }),
      ...(exported && { exported }),
    }
    if (this.#has('init'))
      this.#run(leader.program, 'init', '--hosts', 'a.test,b.test,c.test', '--out', 'deployment')
    writeFileSync(join(this.#out, 'expected.json'), JSON.stringify(expected))
    refuseTraces(this.#out, [this.#group.folder, projectFolder(), process.execPath, bootId()])
    pack(this.#release, this.#out)
  }

  /** Timers and ledger entries outlive the segment that they are written to. */
  async #storeOldest(
    leader: Member,
    client: RawClient,
  ): Promise<Pick<Expected, 'reminders' | 'dueMs' | 'journal'>> {
    await leader.admin.createTopic('reminders', 1, TOPIC_TYPES.DELAY)
    const seconds = Math.floor((Date.now() + 20 * HOUR_MS) / 1_000)
    const system = { messageType: MessageType.DELAY, deliveryTimestamp: { seconds, nanos: 0 } }
    const reminders = await this.#send(client, 'reminders', numbered('reminder', 5), system)
    const journal = numbered('entry', 5)
    const ledgers = new LedgerClient(leader.endpoint)
    await ledgers.create('journal')
    await ledgers.append({ ledger: 'journal', entries: journal.map((text) => Buffer.from(text)) })
    ledgers.close()
    return { reminders: reminders.map(({ id, body }) => ({ id, body })), dueMs: seconds * 1_000, journal }
  }

  async #deleteFirstSegment(client: RawClient): Promise<void> {
    const first = this.#group.members.map(({ dataFolder }) => segmentsIn(dataFolder)[0] ?? '')
    await fillSegment(client)
    this.#aheadMs = AGE_MS
    const file = join(this.#group.folder, 'ahead-ms')
    writeFileSync(`${file}.next`, String(this.#aheadMs))
    renameSync(`${file}.next`, file)
    await eventually(
      () => assert(!first.some((path) => existsSync(path)), 'retention deletes the first segment'),
      WAIT_MS_MAX,
    )
  }

  async #consume(
    leader: Member,
    client: RawClient,
  ): Promise<Pick<Expected, 'consumed' | 'receipts' | 'classicOffset'>> {
    const { messages } = await client.receive('orders', 'billing', {
      batchSize: CONSUMED + HELD,
      invisibleS: 3_600,
    })
    assert.equal(messages.length, CONSUMED + HELD)
    assert.equal((await client.ack('orders', 'billing', messages.slice(0, CONSUMED))).status?.code, Code.OK)
    const receipts = messages.slice(CONSUMED).map(({ systemProperties: system }) => ({
      messageId: system?.messageId ?? '',
      receiptHandle: system?.receiptHandle ?? '',
    }))
    if (!this.#has('classic')) return { consumed: CONSUMED, receipts }
    const classic = new ClassicClient('orders', 'pullers')
    await classic.commit(
      { brokerName: GROUP_NAME, queueId: 0, address: leader.endpoint, isWritable: true },
      7,
    )
    classic.close()
    return { consumed: CONSUMED, receipts, classicOffset: 7 }
  }

  /** Adds to `orders` until the members have kept a digest of everything that is stored so far. */
  async #reachDigest(leader: Member, client: RawClient, orders: Stored[]): Promise<Expected['digest']> {
    const { lastIndex } = await statusOf(leader)
    const index = Math.ceil(lastIndex / DIGEST_EVERY_ENTRIES) * DIGEST_EVERY_ENTRIES
    for (let next = lastIndex; next <= index; next++)
      orders.push(...(await this.#send(client, 'orders', [`order-${orders.length}`])))
    await this.#group.sameDigest()
    const sample = (await statusOf(leader)).digests.find((one) => one.index === index)
    assert(sample !== undefined, 'the leader has kept the digest')
    return { index, digest: sample.digest }
  }

  /** The first backup is full, and the second incremental. */
  #backUp({ endpoint }: Member): void {
    if (this.#has('backupDirectory')) this.#cli('snapshot', 'backup', 'backups', '-e', endpoint)
  }

  /**
   * Kills all members, and leaves three different logs. The first leader has sends that the next term overrules. Both other members
   * have the acknowledged sends of that term, and its leader has more.
   */
  async #diverge(leader: Member): Promise<{ successor: Member; late: Stored[]; undecided: string[] }> {
    await this.#group.healthy()
    await this.#killWithTail(leader, numbered('overruled', 2))
    for (const member of this.#group.others(leader)) member.start()
    const successor = await this.#group.leader()
    const client = new RawClient(successor.endpoint, 'recorder')
    const late = await this.#send(client, 'tails', numbered('late', 3))
    client.close()
    const undecided = numbered('undecided', 2)
    await this.#killWithTail(successor, undecided)
    return { successor, late, undecided }
  }

  async #killWithTail(leader: Member, bodies: readonly string[]): Promise<void> {
    const client = new RawClient(leader.endpoint, 'recorder')
    await client.route('tails')
    for (const member of this.#group.others(leader)) await member.signal('SIGSTOP')
    await assert.rejects(this.#send(client, 'tails', bodies, {}, 1_500))
    client.close()
    await this.#group.killAll()
    const holders = this.#group.members.filter(({ dataFolder }) =>
      segmentsIn(dataFolder).some((path) => readFileSync(path).includes(bodies[0] ?? '')),
    )
    assert.deepEqual(
      holders.map(({ id }) => id),
      [leader.id],
      'only the leader has the tail',
    )
  }

  /** The release's own client sends while all members are down. */
  async #spool(): Promise<NonNullable<Expected['spooled']>> {
    const entry = pathToFileURL(join(releaseBuild(this.#release.commit), 'dist/client/index.js'))
    const { connect } = (await import(entry.href)) as typeof library
    const directory = join(this.#group.folder, 'spool')
    const client = await connect({
      endpoints: this.#group.endpoints,
      spool: { directory, afterMs: 100 },
      onError: () => undefined,
    })
    const spooled = []
    for (const body of numbered('spooled', 3)) {
      const { status, messageId } = await client.send('spooled', {
        body,
        tag: 'tag',
        keys: ['key'],
        properties: { name: 'value' },
      })
      assert.equal(status, 'spooled')
      spooled.push({ id: messageId, body })
    }
    await client.close()
    cpSync(directory, join(this.#out, 'spool'), { recursive: true })
    return spooled
  }

  /** Exports everything that a killed member has, because the other cluster is empty. */
  async #exportData({ program, dataFolder }: Member): Promise<void> {
    const empty = await Group.start({ count: 1, program, config: { bootstrap: 'empty' } })
    this.#cli('data', 'export', dataFolder, '--output', 'export.jsonl', '-e', empty.member(1).endpoint)
    await empty.close()
  }

  /** Starts the group again, and exports the sends that a failover to a lagging member would lose. */
  async #exportAfterFailover(): Promise<NonNullable<Expected['exported']>> {
    const group = this.#group
    await group.startAll()
    const leader = await group.healthy()
    for (const { id } of group.members)
      await eventually(() => callMembers(leader.endpoint, 'Update', { id, site: 'west' }), WAIT_MS_MAX)
    await group.healthy()
    const lagging = group.member(leader.id === 1 ? 2 : 1)
    await lagging.signal('SIGKILL')
    const client = new RawClient(leader.endpoint, 'recorder')
    const lost = await this.#send(client, 'tails', numbered('exported', 3))
    client.close()
    await group.killAll()
    const [survey, plan] = [join(group.folder, 'survey.json'), join(group.folder, 'plan.json')]
    writeFileSync(survey, this.#cli('site', 'step', 'survey', '-c', lagging.configFile))
    writeFileSync(plan, this.#cli('site', 'step', 'plan', survey))
    writeFileSync(
      join(this.#out, 'export.jsonl'),
      this.#cli('site', 'step', 'export', plan, '-c', leader.configFile),
    )
    return lost.map(({ id, body }) => ({ id, body }))
  }

  /** The ids are consecutive, because random ones would not compress. */
  async #send(
    client: RawClient,
    topic: string,
    bodies: readonly string[],
    system: RawMessage['system'] = {},
    timeoutMs?: number,
  ): Promise<Stored[]> {
    const messages = bodies.map((body) => ({
      body,
      system,
      messageId: `01${String(++this.#sentCount).padStart(32, '0')}`,
    }))
    const { status, entries } = await client.send(topic, messages, timeoutMs)
    assert.equal(status?.code, Code.OK, status?.message)
    return entries.map(({ messageId, offset }, at) => ({ id: messageId, offset, body: bodies[at] ?? '' }))
  }

  #has(feature: keyof typeof SINCE): boolean {
    return this.#release.level >= SINCE[feature]
  }

  #cli(...args: readonly string[]): string {
    return this.#run(cliProgram(this.#group.member(1).program), ...args)
  }

  #run(program: string, ...args: readonly string[]): string {
    return execFileSync(process.execPath, [program, ...args], { cwd: this.#out, encoding: 'utf8' })
  }
}

async function leaveSession(leader: Member): Promise<string[]> {
  await leader.admin.createTopic('commands', 1)
  const device = await connectDevice(leader, 'lamp', { properties: { sessionExpiryInterval: 86_400 } })
  await device.subscribeAsync('commands/+', { qos: 1 })
  await device.endAsync()
  const texts = numbered('command', 4)
  const publisher = await connectDevice(leader, 'controller')
  for (const text of texts) await publisher.publishAsync('commands/lamp', text, { qos: 1 })
  await publisher.endAsync()
  return texts
}

async function leaveSubscription(leader: Member): Promise<string[]> {
  await leader.admin.createTopic('news', 1)
  const connection = await connectApplication(leader, 'application')
  await openConsumer(connection, 'news', durableTopic('news'))
  const texts = numbered('news', 4)
  await sendTexts(connection, 'news', ...texts)
  connection.close()
  await once(connection, 'connection_close')
  return texts
}

async function statusOf(member: Member) {
  const status = await member.admin.describeMember(WAIT_MS_MAX)
  assert(status !== undefined, 'the member answers')
  return status
}

/** The copy's lock names another boot than this machine's, and its ballast has zeros in place of random bytes. */
function copyMember(from: string, to: string): void {
  cpSync(from, to, { recursive: true })
  const ballast = join(to, 'ballast')
  if (existsSync(ballast)) writeFileSync(ballast, Buffer.alloc(readFileSync(ballast).byteLength))
  for (const name of readdirSync(to).filter((one) => /^lock\.\d/.test(one)))
    writeFileSync(
      join(to, name),
      readFileSync(join(to, name), 'utf8').replace(bootId(), bootId().replace(/\w/g, '0')),
    )
}

function bootId(): string {
  return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
}

function refuseTraces(directory: string, traces: readonly string[]): void {
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    const path = join(entry.parentPath, entry.name)
    const bytes = readFileSync(path)
    for (const trace of traces) assert(!bytes.includes(trace), `${path} names ${trace}`)
  }
}

function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => `${prefix}-${n}`)
}

/** The URL of a module that keeps the wall clock of its process ahead by the milliseconds in a file. */
function clockModule(file: string): string {
  const source = `
    import { readFileSync } from 'node:fs'
    const read = () => Number(readFileSync(${JSON.stringify(file)}, 'utf8'))
    const now = Date.now
    let aheadMs = read()
    setInterval(() => (aheadMs = read()), 50).unref()
    Date.now = () => now() + aheadMs`
  return `data:text/javascript,${encodeURIComponent(source)}`
}

exitOnSignals()
Group.waitMsMax = WAIT_MS_MAX
const args = process.argv.slice(2)
const levels = args.filter((arg) => arg !== INSIDE).map(Number)
for (const release of RELEASES.filter(({ level }) => levels.length === 0 || levels.includes(level))) {
  if (args.includes(INSIDE)) await Recorder.record(release)
  else {
    // The build comes first, because it installs packages.
    releaseBuild(release.commit)
    const script = 'hostname localhost && ip link set lo up && exec "$@"'
    const command = [process.execPath, import.meta.filename, INSIDE, String(release.level)]
    execFileSync('unshare', ['--uts', '--net', 'sh', '-c', script, 'sh', ...command], { stdio: 'inherit' })
  }
}
