/** `snapshot verify`: proves that a backup restores, by restoring it into a temporary directory. */
import { rmSync } from 'node:fs'
import { mkdtemp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Replayed, type ReplayedState, replayBackup } from '../../backup/backup-replay.ts'
import { tailOf } from '../../dledger/snapshot/backup-frames.ts'
import { openLogger } from '../../observe/logger.ts'
import { LevelKv } from '../../store/level-kv.ts'
import { NodeDisk } from '../../store/node-disk.ts'
import { RealClock } from '../../store/real-clock.ts'
import { LOG_LIMITS } from '../member/offline-member.ts'
import { type BackupSource, failed, openSources, type SourceOptions, type BackupIo } from './backup-io.ts'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

export interface VerifyRequest extends SourceOptions {
  /** Where to restore. Default: the temporary directory of the system. */
  readonly scratch?: string
}

export interface VerifiedGroup {
  readonly group: string
  readonly clusterId: string
  readonly savedAtMs: number
  readonly lastIndex: number
  readonly digest: Replayed['digest']
  /** Whether the backup records the digest of the saved member, which the restored one has then matched. */
  readonly isCompared: boolean
}

/** Yields the result of each broker group in the file or directory at `path`. */
export async function* verifyByRestoring(
  path: string,
  request: VerifyRequest,
  io: BackupIo,
): AsyncGenerator<VerifiedGroup> {
  const scratch = request.scratch ?? tmpdir()
  for (const source of await openSources(path, request, io)) {
    const { manifest, digest } = await replayIn(scratch, source).catch(failed(scratch, 'written'))
    const { group, clusterId, savedAtMs } = manifest
    const { lastIndex } = tailOf(manifest)
    yield {
      group,
      clusterId,
      savedAtMs,
      lastIndex,
      digest,
      isCompared: source.point?.last.digest !== undefined,
    }
  }
}

export function replayIn(
  scratch: string,
  { frames, point }: BackupSource,
  use?: (state: ReplayedState) => Promise<void>,
): Promise<Replayed> {
  const { logger } = openLogger({ level: 'error', file: undefined, fields: {} })
  return withScratch(scratch, (kv, folder) => {
    const spare = { disk: new NodeDisk(folder), kv, clock: new RealClock(), logger, limits: LOG_LIMITS }
    return replayBackup(frames('Restoring'), spare, point?.last.digest, use)
  })
}

/** The temporary directory can hold secrets, so it is also removed after a signal or `--timeout`. */
export async function withScratch<Result>(
  scratch: string,
  use: (kv: LevelKv, folder: string) => Promise<Result>,
): Promise<Result> {
  const folder = await mkdtemp(join(scratch, 'dledger-verify-'))
  const remove = (): void => {
    process.off('exit', remove)
    for (const signal of SIGNALS) process.off(signal, interrupt)
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 })
  }
  const interrupt = (signal: NodeJS.Signals): void => {
    remove()
    process.kill(process.pid, signal)
  }
  process.on('exit', remove)
  for (const signal of SIGNALS) process.on(signal, interrupt)
  try {
    const kv = await LevelKv.open(join(folder, 'tables'))
    try {
      return await use(kv, folder)
    } finally {
      await kv.close()
    }
  } finally {
    remove()
  }
}
