/**
 * Incremental backups of running members, through all faults, and restores from them. The backup directory is a real
 * one, because its code uses no port. Simulated time stands still while its files are accessed.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { BackupDirectory } from '../../../../src/backup/backup-directory.ts'
import type { Backup } from '../../../../src/backup/backup-manifest.ts'
import { choosePoint, framesAt, type PointChoice, timeRanges } from '../../../../src/backup/backup-reader.ts'
import { addBackup } from '../../../../src/backup/backup-writer.ts'
import { type Continuation, copyCommitted } from '../../../../src/backup/backup-online.ts'
import { replayBackup } from '../../../../src/backup/backup-replay.ts'
import { assert } from '../../../../src/base/assert.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { readBackup, type BackupFrame } from '../../../../src/dledger/snapshot/backup-frames.ts'
import type { Cluster } from '../member/cluster.ts'
import { DataDirectory, streamOf } from '../member/data-directory.ts'
import type { Service } from '../member/member.ts'
import { LOG_SHAPE } from '../settings.ts'
import { stub } from '../checks/status.ts'
import type { Condition } from './condition.ts'

const PAUSE_MS_MAX = 25_000
const KEEP_MS = 40_000
const LIMIT_MS = 90_000
const INTERRUPTED = new BrokerError('CLOSED', 'the member did not complete the copy')

export class LiveBackups implements Condition {
  readonly #cluster: Cluster
  readonly #prng: Prng
  readonly #path = mkdtempSync(join(tmpdir(), 'dledger-sim-'))
  /** Settles when the backups that were started so far have ended. It stands for the directory's lock. */
  #idle: Promise<unknown> = Promise.resolve()
  #restoreCount = 0
  #isRunning = true

  constructor(cluster: Cluster, prng: Prng) {
    this.#cluster = cluster
    this.#prng = prng
    cluster.cleanups.push(() => rmSync(this.#path, { recursive: true }))
  }

  async start(): Promise<void> {
    this.#cluster.spawn(this.#run())
  }

  /** Loses all members and restores the newest backup. The links are cut first, so that it lacks nothing acknowledged. */
  async episode(): Promise<void> {
    const cluster = this.#cluster
    const { members, hosts, network, watchdog } = cluster
    await this.#backUpAny()
    await cluster.during('restore from a live backup', async () => {
      for (const endMs = cluster.nowMs + LIMIT_MS; ; await cluster.sleep(5000)) {
        assert(cluster.nowMs < endMs, 'a running member can be backed up')
        for (const host of hosts) network.isolate(host)
        await cluster.sleep(1500)
        const newest = members.find(
          ({ service }) => service?.broker.machine.appliedIndex === watchdog.appliedIndex,
        )
        const backup = newest?.service && (await this.#backUp(newest.service))
        network.heal()
        if (backup?.last.index === watchdog.appliedIndex) break
      }
      for (const member of members) member.stop(true)
      await cluster.restore((await this.#read(() => ({}))).frames)
      this.#restoreCount++
      for (const member of members) member.start()
      await cluster.until('a restored member starts', LIMIT_MS, () => members.every(({ isUp }) => isUp))
    })
  }

  /** Replays an earlier backup, and a time between backups, as `snapshot verify` does. */
  async drain(): Promise<void> {
    const prng = this.#prng
    this.#isRunning = false
    await this.#idle
    await this.#replay(({ listed }) => ({ backup: prng.pick(listed).id }))
    await this.#replay((directory) => {
      const { firstMs, lastMs } = prng.pick(timeRanges(directory))
      return { time: firstMs + prng.below(lastMs - firstMs + 1) }
    })
  }

  async #run(): Promise<void> {
    while (this.#isRunning) {
      await this.#backUpAny()
      await this.#cluster.sleep(this.#prng.below(PAUSE_MS_MAX))
    }
  }

  async #backUpAny(): Promise<void> {
    const cluster = this.#cluster
    const { appliedIndex } = cluster.watchdog
    const { service } = this.#prng.pick(cluster.members)
    if (
      service === null ||
      !(await cluster.callOn(service, ({ parts }) =>
        parts.admin.broker.caughtUp(new AbortController().signal),
      ))
    )
      return
    const index = (await this.#backUp(service))?.last.index ?? appliedIndex
    assert(index >= appliedIndex, 'a backup has everything acknowledged before it', { index, appliedIndex })
  }

  /** Resolves to `undefined` if the member stops or fails meanwhile. */
  #backUp(service: Service): Promise<Backup | undefined> {
    const { scheduler, tally } = this.#cluster
    const copy = (after: Continuation | undefined): AsyncIterable<BackupFrame> => this.#copy(service, after)
    const added = this.#idle.then(async () => {
      try {
        const { backup, fullReason } = await scheduler.paused(() =>
          addBackup(this.#path, copy, { keepMs: KEEP_MS }),
        )
        tally.add(`reached: ${fullReason === undefined ? 'incremental' : 'full'} backup`)
        return backup
      } catch (error) {
        if (error !== INTERRUPTED) throw error
        tally.add('reached: interrupted backup')
        return undefined
      }
    })
    this.#idle = added
    return added
  }

  /** Reads slowly, so that retention and faults overlap the copy. An interrupted copy delivers its first frames. */
  async *#copy(service: Service, after: Continuation | undefined): AsyncGenerator<BackupFrame> {
    const cluster = this.#cluster
    const { broker, log, clock } = service
    const identity = { group: cluster.group, clusterId: `restored-${this.#restoreCount}` }
    const members = (): never => stub(cluster.record.members.map((one) => ({ ...one, role: 'voter' })))
    const member = { freeze: () => broker.log.snapshots.freeze(), log, identity, members, clock }
    const now = (): number => Math.max(broker.now(), clock.wall() - broker.clocks.state.offsetMs)
    const chunks: Uint8Array[] = []
    const write = async (some: readonly Uint8Array[]): Promise<boolean> => {
      const chunk = Buffer.concat(some)
      chunks.push(chunk)
      // The size of the manifest varies with a checksum of random request keys.
      if (chunks.length > 1) await cluster.sleep(chunk.byteLength / 500)
      return true
    }
    const answer = await cluster.scheduler.resumed(() =>
      cluster.callOn(service, () =>
        copyCommitted(member, after, now, write).catch((error: unknown) =>
          after && error instanceof BrokerError && error.code === 'ILLEGAL_OPERATION'
            ? error
            : Promise.reject(error),
        ),
      ),
    )
    async function* received(): AsyncGenerator<Uint8Array> {
      yield* chunks
      if (answer === undefined) throw INTERRUPTED
      if (answer.value !== undefined) throw answer.value
    }
    yield* readBackup(received())
  }

  #read(
    choose: (directory: BackupDirectory) => PointChoice,
  ): Promise<{ readonly frames: BackupFrame[]; readonly digest: string | undefined }> {
    return this.#cluster.scheduler.paused(async () => {
      const directory = await BackupDirectory.read(this.#path)
      const point = await choosePoint(directory, choose(directory))
      const frames: BackupFrame[] = []
      for await (const frame of framesAt(directory, point)) frames.push(frame)
      return { frames, digest: point.last.digest }
    })
  }

  async #replay(choose: (directory: BackupDirectory) => PointChoice): Promise<void> {
    const cluster = this.#cluster
    const { frames, digest } = await this.#read(choose)
    const { disk, kv } = new DataDirectory()
    const folder = { disk, kv, clock: cluster.clock, logger: cluster.loggerOf(0), limits: LOG_SHAPE }
    // With `smallSteps`, the members apply commands with a step size that a restored machine does not have.
    if (!cluster.settings.faults.has('smallSteps')) await replayBackup(streamOf(frames), folder, digest)
  }
}
