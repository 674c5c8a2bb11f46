/** The backup procedures on real files, with a simulated broker behind a gRPC port. */
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { copyCommitted, saveRunning } from '../../../src/backup/backup-online.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { loadVerifiedMachine } from '../../../src/broker/api/state.ts'
import { parseBrokerConfig } from '../../../src/config/config-file.ts'
import { recoverTables } from '../../../src/dledger/tables/table-recovery.ts'
import { backUpGroups } from '../../../src/ops/backup/back-up-groups.ts'
import { openSource, openSources, writeBackup } from '../../../src/ops/backup/backup-io.ts'
import { pruneBackups } from '../../../src/ops/backup/prune-backups.ts'
import { restoreDirectory } from '../../../src/ops/backup/restore-directory.ts'
import { exportBackup, saveRunningMember, saveStoppedMember } from '../../../src/ops/backup/save-backup.ts'
import { verifyByRestoring } from '../../../src/ops/backup/verify-backup.ts'
import { withDirectory } from '../../../src/ops/member/offline-member.ts'
import { exportStep, historyStep, surveyStep } from '../../../src/ops/sites/member-steps.ts'
import { callsOf, codecOf } from '../../../src/rpc/protos.ts'
import { withGrpcErrors } from '../../../src/rpc/status.ts'
import { unaryMethod } from '../../../src/rpc/typed-service.ts'
import { serve } from '../../rpc/support/rpc-world.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'

const SEGMENT_BYTES = 64 * 1024 * 1024
const CLUSTER_ID = 'old.r1-0123abcd'
const PEERS = [1, 2, 7].map((id, at) => ({ id, role: 'voter', peer: `h${at + 1}:40911` }))
const SNAPSHOTS = callsOf('dledger.v1.Snapshots')
const shared = mkdtempSync(join(tmpdir(), 'dledger-backup-'))
/** A backup directory with one backup of each of the groups `a` and `b`, and a file with that of `a`. */
const [ROOT, FILE] = [join(shared, 'root'), join(shared, 'file')]
let sim: SimBroker

function ioOf(input = Buffer.alloc(0)) {
  const io = {
    notes: [] as string[],
    progress: [] as string[],
    output: [] as (Uint8Array | 'end')[],
    note: (text: string) => io.notes.push(text),
    startProgress: () => ({ update: (text: string) => io.progress.push(text), [Symbol.dispose]() {} }),
    openStandardInput: () => Readable.from([input]),
    openStandardOutput: () => ({
      write: async (chunk) => io.output.push(chunk),
      finish: async () => io.output.push('end'),
    }),
  }
  return io
}

/** A member of the groups `a` and `b`, which refuses to copy those in `refused`. */
async function member({ refused = '' } = {}) {
  const recorded: unknown[] = []
  const savedAs = (group: string) => {
    const { broker, log, clock } = sim
    return {
      freeze: () => broker.log.snapshots.freeze(),
      log,
      identity: { clusterId: CLUSTER_ID, group },
      members: () => PEERS,
      clock,
    }
  }
  const streaming = (name: string, run) => ({
    type: 'flow',
    path: SNAPSHOTS[name].path,
    handle: async (_, bytes, flow) => {
      const chunks: Uint8Array[] = []
      const request = codecOf('dledger.v1.CopyRequest').decode(bytes)
      await withGrpcErrors(sim.finish(run(request, async (some) => chunks.push(...some) > 0)))
      await flow.send(codecOf('dledger.v1.SnapshotPart').encode({ data: Buffer.concat(chunks) }))
    },
  })
  const server = await serve([
    streaming('Save', (_, write) => saveRunning(savedAs('a'), write)),
    streaming('Copy', async ({ group, after }, write) => {
      if (group === refused) throw new BrokerError('BUSY', 'not now')
      await copyCommitted(savedAs(group), after ?? undefined, () => sim.broker.now(), write)
    }),
    unaryMethod(SNAPSHOTS.ListGroups, async () => ({
      groups: [{ name: 'a' }, { name: 'b', endpoints: [address] }],
    })),
    unaryMethod(SNAPSHOTS.Record, async (_, request) => ({ recorded: recorded.push(request) > 0 })),
  ])
  const address = `127.0.0.1:${server.port}`
  return { address, recorded, [Symbol.asyncDispose]: () => server.close(0) }
}

async function backUp(root: string, request = {}, options = {}) {
  await using served = await member(options)
  const [io, events] = [ioOf(), [] as string[]]
  const listener = {
    added: ({ backup }) => events.push(`added ${backup.group}`),
    pruned: (group, { backups }) => events.push(`pruned ${backups} of ${group}`),
    failed: (group, error) => events.push(`${group}: ${error.message}`),
  }
  const results = await backUpGroups(
    { root, addresses: [served.address], brokerGroups: [], ...request },
    io,
    listener,
  )
  return { results, events, notes: io.notes }
}

function copyOfRoot(): string {
  const root = temporaryDirectory()
  cpSync(ROOT, root, { recursive: true })
  return root
}

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = []
  for await (const item of items) list.push(item)
  return list
}

beforeAll(async () => {
  sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES })
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.send('t', ['m'])
  await backUp(ROOT)
  await exportBackup(ROOT, FILE, { brokerGroup: 'a' }, ioOf())
})

// The procedures expect a process of their own: they make its files private, and each logger flushes at its exit.
beforeEach(() => {
  const [umask, listeners] = [process.umask(), process.listeners('exit')]
  return () => {
    process.umask(umask)
    for (const listener of process.listeners('exit'))
      if (!listeners.includes(listener)) process.off('exit', listener)
  }
})

afterAll(() => rmSync(shared, { recursive: true }))

describe('a backup of the cluster', () => {
  test('continues each group, and goes on after one that no member serves', async () => {
    const { results, events, notes } = await backUp(copyOfRoot(), {}, { refused: 'a' })
    expect(events).toEqual(['a: no member served the backup', 'added b'])
    expect(notes).toEqual([expect.stringMatching(/did not serve the backup: .*not now/)])
    expect(results).toMatchObject([{ failure: {} }, { added: { recorded: true, fullReason: undefined } }])
  })

  test('prunes the selected groups before and after the copy, and counts both', async () => {
    const root = copyOfRoot()
    const next = async (request: object) => (
      await sim.run(2_000, 500), backUp(root, { brokerGroups: ['b'], ...request })
    )
    await next({ isFull: true })
    const { results, events } = await next({ isFull: true, keepMs: 0 })
    expect(events).toEqual(['added b', 'pruned 2 of b'])
    const [{ added, pruned }] = results
    expect([added.pruned.backups, pruned.bytes > added.pruned.bytes]).toEqual([1, true])
    await next({})
    expect(await all(pruneBackups(root, { keepMs: 0 }))).toMatchObject([
      { group: 'a', pruned: { backups: 0 } },
      { group: 'b', pruned: { backups: 1 } },
    ])
  })

  test('refuses an unknown group, and blames no member for its storage', async () => {
    await expect(backUp(ROOT, { brokerGroups: ['c'] })).rejects.toThrow('no broker group "c", only a, b')
    const root = copyOfRoot()
    writeFileSync(join(root, 'key'), '0'.repeat(64))
    const encrypted = await backUp(root, { brokerGroups: ['a'], backupKeyFile: join(root, 'key') })
    expect(encrypted).toMatchObject({ events: [expect.stringContaining('is not encrypted')], notes: [] })
    expect((await backUp(FILE, { brokerGroups: ['a'] })).events).toEqual([
      expect.stringContaining('could not be written'),
    ])
  })
})

describe('a backup file', () => {
  test.each([false, true])('of a running member is recorded only on request (%s)', async (isRecorded) => {
    await using served = await member()
    const path = join(temporaryDirectory(), 'file')
    await saveRunningMember({ path, address: served.address, isRecorded }, ioOf())
    expect(served.recorded).toHaveLength(Number(isRecorded))
  })

  test('is private and verified, and replaces an unfinished one', async () => {
    const [directory, bytes, io] = [temporaryDirectory(), readFileSync(FILE), ioOf()]
    const [path, listeners] = [join(directory, 'file'), process.listenerCount('exit')]
    await expect(writeBackup(path, io, Readable.from([bytes.subarray(0, -1)]))).rejects.toMatchObject({
      code: 'DATA_DAMAGED',
    })
    expect(readdirSync(directory)).toEqual([])
    writeFileSync(`${path}.part`, 'old', { mode: 0o644 })
    await writeBackup(path, io, Readable.from([bytes]))
    expect([readdirSync(directory), statSync(path).mode & 0o777, readFileSync(path)]).toEqual([
      ['file'],
      0o600,
      bytes,
    ])
    expect(io.progress.slice(-2)).toEqual([
      expect.stringMatching(/^Saving: [1-9]/),
      expect.stringMatching(/^Verifying: [1-9]/),
    ])
    expect(process.listenerCount('exit')).toBe(listeners)
    expect(() => writeBackup('s3://b', io, Readable.from([]))).toThrow('give a file')
  })

  test('on standard output is finished only if it is whole', async () => {
    const [bytes, io] = [readFileSync(FILE), ioOf()]
    await expect(writeBackup('-', io, Readable.from([bytes.subarray(0, -1)]))).rejects.toThrow('backup')
    await writeBackup('-', io, Readable.from([bytes]))
    expect(io.output).toEqual([bytes.subarray(0, -1), bytes, 'end'])
  })
})

describe('a source', () => {
  test.each([
    [FILE, { backupKeyFile: 'k' }, 'applies to a backup directory'],
    [FILE, { time: 0 }, 'apply to a backup directory'],
    [join(shared, 'missing'), {}, 'could not be read'],
    [join(ROOT, 'a'), {}, 'has no backups'],
    [ROOT, { brokerGroup: 'c' }, 'only of a, b'],
    [ROOT, {}, 'choose one with --broker-group'],
    [ROOT, { brokerGroup: 'a', backup: 'x' }, 'has no backup x'],
  ])('is refused (%#)', async (path, options, reason) => {
    await expect(openSource(path, options, ioOf())).rejects.toThrow(reason)
  })

  test('is a point of each group, a file or standard input, and only a directory is exported', async () => {
    const io = ioOf(readFileSync(FILE))
    const groupsOf = async (path: string, defaultGroup?: string) =>
      Promise.all(
        (await openSources(path, {}, io, defaultGroup)).map(
          async ({ frames }) => (await all(frames('Reading')))[0].manifest.group,
        ),
      )
    expect([await groupsOf('-'), await groupsOf(ROOT), await groupsOf(ROOT, 'b')]).toEqual([
      ['a'],
      ['a', 'b'],
      ['b'],
    ])
    expect(io.progress.at(-1)).toMatch(/^Reading: 0/)
    await expect(exportBackup(FILE, '-', {}, io)).rejects.toThrow('is not a backup directory')
  })

  test('is verified by a restore that leaves nothing behind, and compared if it has a digest', async () => {
    const [scratch, events] = [temporaryDirectory(), ['SIGINT', 'SIGTERM']]
    const listeners = events.map((event) => process.listenerCount(event))
    const [[ofFile], [ofDirectory]] = [
      await all(verifyByRestoring(FILE, { scratch }, ioOf())),
      await all(verifyByRestoring(ROOT, { scratch, brokerGroup: 'a' }, ioOf())),
    ]
    expect(ofFile).toMatchObject({ group: 'a', clusterId: CLUSTER_ID, isCompared: false })
    expect(ofDirectory).toEqual({ ...ofFile, isCompared: true })
    expect([readdirSync(scratch), events.map((event) => process.listenerCount(event))]).toEqual([
      [],
      listeners,
    ])
  })
})

describe('a restore', () => {
  function restoring(id: number, keys = '') {
    const data = join(temporaryDirectory(), 'data')
    const members = [1, 2, 3].map((n) => `{id: ${n}, client: "h${n}:8081", peer: "h${n}:40911"}`).join()
    const config = parseBrokerConfig(
      `{group: a, id: ${id}, data: ${data}, ${keys} log: {segmentBytes: 64MiB}, members: [${members}]}`,
      'file',
    )
    const run = (clusterId?: string, path = ROOT) =>
      restoreDirectory(path, { config, configFile: 'file', clusterId }, ioOf())
    return { data, config, run }
  }

  test('needs a cluster id that is new, given in one way', async () => {
    for (const clusterId of [undefined, CLUSTER_ID, 'old']) {
      const { data, run } = restoring(1)
      await expect(run(clusterId)).rejects.toThrow('a restored group is a new cluster')
      expect(existsSync(join(data, 'identity.json'))).toBe(false)
    }
    await expect(restoring(1, 'bootstrap: x,').run('new')).rejects.toThrow('remove that key')
  })

  test('without secrets rebuilds lost tables from the restored state, not by replaying blanked commands', async () => {
    const { config } = restoring(1)
    const request = { config, configFile: 'file', clusterId: 'new', withoutSecrets: true }
    const { manifest } = await restoreDirectory(FILE, request, ioOf())
    const { machine } = await withDirectory(config, ({ disk, logger }) =>
      recoverTables({
        disk,
        logger,
        knownDamage: 'the tables are lost',
        open: async () => new SimKv(),
        destroy: async () => undefined,
        load: loadVerifiedMachine,
        hasPeers: () => true,
      }),
    )
    expect(machine.digests().applied).toEqual({ index: manifest.appliedIndex, digest: manifest.digest })
  })

  test('gives a member its saved id, and says how to correct the configuration', async () => {
    expect(await restoring(3, 'bootstrap: new,').run(undefined, FILE)).toMatchObject({
      identity: { clusterId: 'new', memberId: 7, members: [1, 2, 7] },
      steps: [expect.stringContaining('change "id: 3" to "id: 7"')],
      isFromDirectory: false,
    })
  })

  test('makes a member that can be surveyed and saved, but not restored again', async () => {
    const { config, run } = restoring(1)
    await expect(historyStep(config)).rejects.toThrow('contains no member data')
    const { manifest, steps, isFromDirectory } = await run('new')
    expect([steps, isFromDirectory]).toEqual([[], true])
    await expect(run('newer')).rejects.toThrow('already contains member data')
    const saved = await saveStoppedMember({ path: '-', config, allowIncomplete: false }, ioOf())
    expect(saved).toMatchObject({ clusterId: 'new', digest: manifest.digest })
    expect(await historyStep(config)).toEqual({ clusterId: 'new', version: 1, failovers: [] })
    const survey = await surveyStep(config)
    expect(survey).toMatchObject({ id: 1, appliedIndex: manifest.appliedIndex, defect: expect.any(String) })
    expect(Math.abs(survey.lastEntryTimeMs - manifest.savedAtMs)).toBeLessThan(60_000)
    await expect(exportStep(config, { version: 1, failovers: [] }, async () => {})).rejects.toThrow(
      'does not supersede cluster new',
    )
  })
})
