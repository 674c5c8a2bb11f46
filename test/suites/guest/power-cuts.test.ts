/**
 * Power cuts on a real kernel (test/suites/guest/README.md). A member on ext4 and one on XFS share each boot and each
 * cut. Boots are the main cost, so each test continues on the guest that the previous one left running.
 */
import { once } from 'node:events'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type FileSystem, Guest } from './guest.ts'
import { GuestMember, SEGMENT_BYTES, type Volume } from './guest-member.ts'
import { ENTRY_BYTES, Workload, type Writes } from './workload.ts'

interface Subject {
  readonly member: GuestMember
  readonly workload: Workload
}

/** How many writes every member acknowledges, at least, between a boot and the cut. */
const LOAD = { messages: 200, entries: 4 }

/** The kernel writes back data and commits journals only when a program syncs. */
const NO_WRITEBACK = 'vm.dirty_writeback_centisecs=0 fs.xfs.xfssyncd_centisecs=720000'
/** The kernel writes back all the time, so unsynced files reach the disk in no particular order. */
const EAGER_WRITEBACK = 'vm.dirty_writeback_centisecs=50 vm.dirty_expire_centisecs=50'

let guest: Guest
let subjects: Subject[]

describe.each<Volume>(['plain', 'dm-crypt'])('on a %s volume', (volume) => {
  beforeAll(async () => {
    guest = new Guest()
    subjects = []
    for (const fileSystem of ['ext4', 'xfs'] as const) {
      const member = await GuestMember.add(guest, fileSystem, volume)
      subjects.push({ member, workload: new Workload(member.endpoint) })
    }
    await boot()
    await onEach(({ workload }) => workload.create())
  })

  afterAll(() => guest?.remove())

  test('a new member loses nothing if only what it synced reaches the disk', async () => {
    await cutUnderLoad('ext4')
    await boot()
    await expectNothingMissing()
  })

  test('a recovered member loses nothing if the kernel also writes back unsynced data', async () => {
    await guest.run(`sysctl -w ${EAGER_WRITEBACK}`)
    await cutUnderLoad('xfs')
    await boot()
    await expectNothingMissing()
  })

  test('a member loses nothing soon after it has started a new segment', async () => {
    await onEach(({ workload }) => workload.fillLedger(SEGMENT_BYTES / ENTRY_BYTES - LOAD.entries + 1))
    await cutUnderLoad('ext4')
    // The control needs a boot without syncs, which makes no difference to reading.
    await boot({ syncs: false })
    await expectNothingMissing()
    await onEach(({ member }) =>
      guest.run(`test $(ls /${member.fileSystem}/data/log/*.segment | wc -l) -ge 2`),
    )
  })

  test('control: a member without syncs starts again, and lacks the writes since the last flush', async () => {
    // Freezing flushes a consistent state. If only parts of a later one survived, the member could refuse to start.
    await onEach(({ member: { fileSystem } }) =>
      guest.run(`fsfreeze --freeze /${fileSystem}; fsfreeze --unfreeze /${fileSystem}`),
    )
    const flushed = new Set(subjects.flatMap(({ workload }) => Object.values(workload.acknowledged).flat()))
    await cutUnderLoad('xfs')
    await boot()
    await onEach(async (subject) => {
      const missing = await findMissing(subject)
      for (const kind of ['messages', 'entries'] as const) {
        const unflushed = subject.workload.acknowledged[kind].filter((digest) => !flushed.has(digest))
        expect(unflushed.length).toBeGreaterThanOrEqual(LOAD[kind])
        expect(missing[kind], `missing ${kind} on ${subject.member.fileSystem}`).toEqual(unflushed)
      }
    })
  })
})

async function boot(options = { syncs: true }): Promise<void> {
  await guest.powerOn()
  await guest.run(`sysctl -w ${NO_WRITEBACK}`)
  await onEach(({ member }) => member.start(options))
}

/** Cuts the power as an acknowledgement from the member on `trigger` arrives, which leaves no time for a late sync. */
async function cutUnderLoad(trigger: FileSystem): Promise<void> {
  const goals = subjects.flatMap(({ workload: { acknowledged } }) => [
    { digests: acknowledged.messages, count: acknowledged.messages.length + LOAD.messages },
    { digests: acknowledged.entries, count: acknowledged.entries.length + LOAD.entries },
  ])
  const powerCut = new AbortController()
  const isOff = once(powerCut.signal, 'abort').then(() => guest.cutPower())
  try {
    await onEach(({ member, workload }) =>
      workload.write(powerCut.signal, () => {
        const isLoaded = goals.every(({ digests, count }) => digests.length >= count)
        if (isLoaded && member.fileSystem === trigger) powerCut.abort()
      }),
    )
  } finally {
    powerCut.abort()
    await isOff
  }
}

function expectNothingMissing(): Promise<void> {
  return onEach(async (subject) => {
    expect
      .soft(await findMissing(subject), `missing on ${subject.member.fileSystem}`)
      .toEqual({ messages: [], entries: [] })
  })
}

/** Also prints the counts, which the output of the part keeps. */
async function findMissing({ member, workload }: Subject): Promise<Writes> {
  const missing = await workload.missing()
  const count = (kind: keyof Writes): string =>
    `${missing[kind].length} of ${workload.acknowledged[kind].length} ${kind}`
  process.stdout.write(`${member.fileSystem} lacks ${count('messages')} and ${count('entries')}\n`)
  return missing
}

async function onEach(action: (subject: Subject) => Promise<void>): Promise<void> {
  await Promise.all(subjects.map(action))
}
