/** A backup has no secret key in clear. Its seal brings the secrets back, and its loss costs nothing else. */
import { randomUUID } from 'node:crypto'
import { createReadStream, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { beforeEach, expect, test } from 'vitest'
import { commandOf } from '../../src/admin/access/access-changes.ts'
import { BackupDirectory } from '../../src/backup/backup-directory.ts'
import { copyCommitted, saveRunning } from '../../src/backup/backup-online.ts'
import { choosePoint, framesAt } from '../../src/backup/backup-reader.ts'
import { replayBackup } from '../../src/backup/backup-replay.ts'
import { restoreBackup } from '../../src/backup/backup-restore.ts'
import { saveBackup } from '../../src/backup/backup-save.ts'
import { addBackup } from '../../src/backup/backup-writer.ts'
import { SealMemory } from '../../src/backup/seal-memory.ts'
import { unsealedFrames } from '../../src/backup/unsealing.ts'
import { isBlankSecret } from '../../src/base/access/blank-secret.ts'
import { Prng } from '../../src/base/prng.ts'
import { encodeCommand } from '../../src/broker/machine/index.ts'
import { NEWEST_LEVEL, SEALED_BACKUPS_LEVEL } from '../../src/broker/machine/levels.ts'
import { readBackup } from '../../src/dledger/snapshot/backup-frames.ts'
import { temporaryDirectory } from '../ops/sites/two-sites.ts'
import { ManualClock, QuietLogger } from '../support/simulated/manual-clock.ts'
import { bodyText, groupRequest, SimBroker, SMALL_LOG } from '../support/simulated/sim-broker.ts'
import { SimDisk } from '../support/simulated/sim-disk.ts'
import { SimKv } from '../support/simulated/sim-kv.ts'

const SEGMENT_BYTES = 1 << 17
const FIXTURE = join(import.meta.dirname, '../formats/sealed-1.dls')
const ADMIN = { accessKey: 'admin', secretKey: 'secret-of-the-admin' }
const IDENTITY = { clusterId: 'old', group: 'g', members: [1] }
/** Replaced, refused, previous and current ones. The last has the most bytes that a secret can have. */
const SECRETS = ['12345678', 'refused!', 'previous', 'current!', '密'.repeat(256)]
const NO_CHANGE = encodeCommand({ type: 'activate', level: NEWEST_LEVEL })

let sim: SimBroker
let sealMemory: SealMemory
/** What confirms a guessed secret: the request keys of the changes, and the digests after them. */
let witnesses: Uint8Array[]

beforeEach(() => start())

async function start(options = {}): Promise<void> {
  ;[sealMemory, witnesses] = [new SealMemory(), []]
  sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, ...options })
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 0)))
  await create('admin', ADMIN.secretKey, 'Super')
  await create('shop', '12345678')
  await create('shop', 'refused!')
  await rotate('shop', 'previous', 0)
  await rotate('shop', 'current!')
  await create('billing', SECRETS.at(-1))
  const entry = { resource: 'Topic:t', actions: ['Pub'], sourceIps: [], decision: 'Allow' }
  await change({ change: 'setPolicy', user: 'shop', entries: [entry] })
  await sim.send('t', ['one', 'two'])
}

async function change(request): Promise<void> {
  const command = commandOf({ requestId: randomUUID(), ...request })
  await sim.finish(sim.broker.log.propose(encodeCommand(command)))
  if ('secretKey' in request) witnesses.push(command.request, Buffer.from(digestOf(sim), 'hex'))
}

const create = (name, secretKey, type = 'Normal') =>
  change({ change: 'createUser', name, type, secretKey, disabled: false })
const rotate = (name, secretKey, graceMs?) =>
  change({ change: 'updateUser', name, type: '', secretKey, graceMs, retirePreviousSecret: false })
const digestOf = ({ broker }: SimBroker): string => broker.machine.digests().applied.digest
const usersOf = ({ broker }: SimBroker) => broker.machine.users.list()
const spare = () => ({
  disk: new SimDisk(),
  kv: new SimKv(),
  clock: new ManualClock(),
  logger: new QuietLogger(),
})
const framesOf = (bytes: Buffer) => readBackup(Readable.from([bytes]))

function member() {
  const { broker, log, clock } = sim
  return {
    freeze: () => broker.log.snapshots.freeze(),
    log,
    identity: IDENTITY,
    members: () => [],
    clock,
    sealMemory,
  }
}

async function collected(save): Promise<Buffer> {
  const chunks: Uint8Array[] = []
  await sim.finish(save(async (some) => chunks.push(Buffer.concat(some)) > 0))
  return Buffer.concat(chunks)
}

const saved = (levelKnown?: number) => collected((write) => saveRunning(member(), write, levelKnown))

async function savedAfterCrash(kv: SimKv | undefined): Promise<Buffer> {
  sim.crash(new Prng(1))
  const chunks: Uint8Array[] = []
  const folder = { disk: sim.disk, kv, identity: IDENTITY, clock: sim.clock, limits: SMALL_LOG }
  await saveBackup(folder, async (some) => void chunks.push(Buffer.concat(some)))
  return Buffer.concat(chunks)
}

async function backUp(path: string, levelKnown?: number) {
  await sim.run(1_000, 100)
  return addBackup(path, async function* (after) {
    const now = () => sim.broker.now()
    yield* framesOf(await collected((write) => copyCommitted(member(), after, now, write, levelKnown)))
  })
}

async function pointIn(path: string, choice = {}) {
  const directory = await BackupDirectory.read(path)
  const point = await choosePoint(directory, choice)
  return { frames: () => framesAt(directory, point), digest: point.last.digest }
}

/** Starts a broker on the restored backup. One with `rebuilds` has lost its tables, and applies the log from its start. */
async function restored(frames, choice, { rebuilds = false, ...options } = {}): Promise<SimBroker> {
  const folder = spare()
  const shape = { ...SMALL_LOG, segmentBytes: SEGMENT_BYTES }
  await restoreBackup(unsealedFrames(frames, choice), { ...folder, shape })
  const after = { ...folder, ...(rebuilds && { kv: new SimKv() }) }
  const started = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, after, ...options })
  await started.run(200, 100)
  return started
}

async function bodiesOf(from: SimBroker): Promise<string[]> {
  return (await from.finish(from.receive({ invisibleMs: 600_000 }))).map(bodyText)
}

function expectSealed(bytes: Buffer): void {
  const hidden = [ADMIN.secretKey, ...SECRETS, ...witnesses, digestOf(sim)]
  expect(hidden.filter((one) => bytes.includes(one))).toEqual([])
}

test.each([
  ['a running member', () => saved()],
  ['a running member, for the CLI of 1.2.0', () => saved(18)],
  ['a running member, for the CLI of 1.0.0', () => saved(0)],
  ['a crashed member without tables', () => savedAfterCrash(undefined)],
  [
    'a crashed member whose tables lack a rotation',
    async () => {
      await sim.run(2_000, 100)
      await sim.kv.sync()
      const stale = sim.kv.durable()
      await rotate('billing', 'current!', 0)
      return savedAfterCrash(stale)
    },
  ],
])('the file of %s has no secret, and restores with and without its seal', async (_, save) => {
  const bytes = await save()
  const users = usersOf(sim)
  expectSealed(bytes)
  await replayBackup(framesOf(bytes), { ...spare(), limits: SMALL_LOG }, undefined)
  for (const rebuilds of [false, true])
    expect(usersOf(await restored(framesOf(bytes), { holders: [ADMIN] }, { rebuilds }))).toEqual(users)

  const named: string[] = []
  const blank = await restored(framesOf(bytes), { onBlank: (names) => named.push(...names) })
  expect([named, await bodiesOf(blank)]).toEqual([
    ['admin', 'billing', 'shop'],
    ['one', 'two'],
  ])
  expect(usersOf(blank).map(({ entries }) => entries)).toEqual(users.map(({ entries }) => entries))
  const secrets = usersOf(blank).flatMap(({ secret, previousSecret }) => [
    secret,
    previousSecret?.secret ?? '',
  ])
  expect(secrets.filter((one) => !isBlankSecret(one))).toEqual([])
})

test('an opened backup has the state of its member', async () => {
  const frames = unsealedFrames(framesOf(await saved()), { holders: [ADMIN] })
  const { digest } = await replayBackup(frames, { ...spare(), limits: SMALL_LOG }, undefined)
  expect(digest).toBe(digestOf(sim))
})

test('a backup of a state with digest samples is sealed, and names no user once it is opened', async () => {
  while (sim.broker.machine.digests().samples.length < 2)
    await sim.finish(Promise.all(Array.from({ length: 100 }, () => sim.broker.log.propose(NO_CHANGE))))
  const bytes = await saved()
  expectSealed(bytes)
  const onBlank = (names) => expect.unreachable(`named ${names}`)
  expect(usersOf(await restored(framesOf(bytes), { holders: [ADMIN], onBlank }))).toEqual(usersOf(sim))
  expect(await bodiesOf(await restored(framesOf(bytes), {}))).toEqual(['one', 'two'])
})

test('only a valid secret of an enabled super user opens the seal', async () => {
  await create('former', 'replaced', 'Super')
  await rotate('former', 'disabled', 0)
  await change({
    change: 'updateUser',
    name: 'former',
    type: '',
    enabled: false,
    retirePreviousSecret: false,
  })
  await rotate('admin', 'next')
  for (const bytes of [await saved(), await savedAfterCrash(undefined)]) {
    const open = (accessKey, secretKey) =>
      unsealedFrames(framesOf(bytes), { holders: [{ accessKey, secretKey }] }).next()
    await open('admin', 'next')
    await open('admin', ADMIN.secretKey)
    for (const wrong of [
      ['admin', 'wrong'],
      ['shop', 'current!'],
      ['former', 'replaced'],
      ['former', 'disabled'],
    ])
      await expect(open(...wrong)).rejects.toThrow(/time of the backup: admin\. "snapshot.*--without-secrets/)
  }
})

test.each([NEWEST_LEVEL, 18, 0])(
  'each backup and time of a directory verifies without the seal, and restores with it: caller of level %i',
  async (levelKnown) => {
    const path = temporaryDirectory()
    const points = []
    const backUpAndNote = async () => {
      const added = await backUp(path, levelKnown)
      points.push([{ backup: added.backup.id }, usersOf(sim)])
      return added
    }
    await backUpAndNote()
    await sim.send('t', ['three'])
    const plain = await backUpAndNote()
    await sim.run(500, 100)
    await rotate('billing', 'previous', 0)
    points.push([{ time: sim.broker.machine.now }, usersOf(sim)])
    await sim.run(500, 100)
    await rotate('billing', 'current!', 0)
    const changed = await backUpAndNote()
    await sim.send('t', ['four'])
    await backUpAndNote()
    expect(
      [plain, changed].map(({ backup, fullReason }) => [backup.state.id === backup.id, fullReason]),
    ).toEqual([
      [false, undefined],
      [true, undefined],
    ])
    for (const name of readdirSync(path)) expectSealed(readFileSync(join(path, name)))
    for (const [choice, users] of points) {
      const { frames, digest } = await pointIn(path, choice)
      await replayBackup(frames(), { ...spare(), limits: SMALL_LOG }, digest)
      for (const rebuilds of [false, true])
        expect(usersOf(await restored(frames(), { holders: [ADMIN] }, { rebuilds }))).toEqual(users)
    }
  },
)

test('a group whose first segments are gone restores its secrets', async () => {
  await start({ retention: { hours: 1_000, bytes: 2 * SEGMENT_BYTES, awayBytes: 0 } })
  const path = temporaryDirectory()
  for (let round = 0; round < 6; round++) {
    for (let n = 0; n < 6; n++) await sim.send('t', [`${round} ${n}`.padEnd(16_000, 'x')])
    await rotate('billing', `secret ${round}`, 0)
    await sim.run(12_000, 500)
    await backUp(path)
  }
  expect(sim.log.base.index).toBeGreaterThan(0)
  const { frames, digest } = await pointIn(path)
  await replayBackup(frames(), { ...spare(), limits: SMALL_LOG }, digest)
  expect(usersOf(await restored(frames(), { holders: [ADMIN] }))).toEqual(usersOf(sim))
})

test('a chain from before the level ends with its activation, and still restores without credentials', async () => {
  let level = SEALED_BACKUPS_LEVEL - 1
  await start({ peerLevels: { peers: () => [2], levelOf: () => level } })
  const path = temporaryDirectory()
  const { backup } = await backUp(path)
  const older = readdirSync(path)
  level = NEWEST_LEVEL
  while (sim.broker.machine.level < level) await sim.run(1_000, 100)
  expect((await backUp(path)).fullReason).toContain('unsealed secret keys')
  for (const name of readdirSync(path).filter((one) => !older.includes(one)))
    expectSealed(readFileSync(join(path, name)))
  const { frames } = await pointIn(path, { backup: backup.id })
  expect(usersOf(await restored(frames(), { holders: [] }))).toEqual(usersOf(sim))
})

test.each(['admin', 'shop', 'root'])(
  'a group without secrets gives one to its first user only: %s',
  async (accessKey) => {
    const [bytes, firstUser] = [await saved(), () => ({ accessKey, secretKey: 'new' })]
    const started = await restored(framesOf(bytes), { onBlank() {} }, { firstUser })
    expect(usersOf(started).filter(({ secret }) => !isBlankSecret(secret))).toMatchObject([
      { name: accessKey, type: 'Super', secret: 'new', previousSecret: undefined },
    ])
    expect(usersOf(await restored(framesOf(bytes), { holders: [ADMIN] }, { firstUser }))).toEqual(
      usersOf(sim),
    )
  },
)

test('a blank secret cannot be set, and opens no later backup', async () => {
  await expect(create('other', ' \u3000')).rejects.toThrow('must not be blank')
  sim = await restored(framesOf(await saved()), { onBlank() {} })
  sealMemory = new SealMemory()
  const holders = [{ accessKey: 'admin', secretKey: usersOf(sim)[0].secret }]
  await expect(unsealedFrames(framesOf(await saved()), { holders }).next()).rejects.toThrow('nothing opens')
})

test('a later backup names the users who still have no secret', async () => {
  sim = await restored(framesOf(await saved()), {}, { firstUser: () => ADMIN })
  sealMemory = new SealMemory()
  await rotate('shop', 'renewed', 0)
  const named: string[] = []
  await restored(framesOf(await saved()), { holders: [ADMIN], onBlank: (names) => named.push(...names) })
  expect(named).toEqual(['billing'])
})

test('the first sealed file still opens', async () => {
  const started = await restored(
    readBackup(createReadStream(FIXTURE)),
    { holders: [ADMIN] },
    { rebuilds: true },
  )
  expect(usersOf(started).map(({ secret }) => secret)).toEqual([ADMIN.secretKey, SECRETS.at(-1), 'current!'])
  expect(await bodiesOf(started)).toEqual(['one', 'two'])
})
