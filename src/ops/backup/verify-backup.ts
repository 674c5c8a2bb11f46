/** `snapshot verify`: proves that a backup restores, by restoring it into a temporary directory. */
import { rmSync } from 'node:fs'
import { mkdtemp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Command } from 'commander'
import { type Replayed, type ReplayedState, replayBackup } from '../../backup/backup-replay.ts'
import { tailOf } from '../../dledger/snapshot/backup-frames.ts'
import { openLogger } from '../../observe/logger.ts'
import { LevelKv } from '../../store/level-kv.ts'
import { NodeDisk } from '../../store/node-disk.ts'
import { RealClock } from '../../store/real-clock.ts'
import { LOG_LIMITS } from '../member/offline-member.ts'
import { say } from '../../cli/output/terminal.ts'
import { type BackupSource, failed, openSources, type SourceOptions } from './backup-io.ts'
import { withSourceOptions } from '../../cli/backup/backup-flags.ts'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

interface VerifyOptions extends SourceOptions {
  readonly scratch?: string
}

/** Adds the verb to the command `snapshot`. */
export function addRestoreCheck(snapshot: Command): void {
  withSourceOptions(snapshot.command('verify <PATH>'))
    .description(
      'restore a backup file, or every group in a directory, to a temporary place and apply its log',
    )
    .option('--scratch <DIR>', 'where to restore; it needs room for one group (default: TMPDIR or /tmp)')
    .action(verify)
}

async function verify(path: string, options: VerifyOptions): Promise<void> {
  const scratch = options.scratch ?? tmpdir()
  const groups: object[] = []
  for (const source of await openSources(path, options)) {
    const { manifest, digest } = await replayIn(scratch, source).catch(failed(scratch, 'written'))
    const { group, clusterId, savedAtMs } = manifest
    const { lastIndex } = tailOf(manifest)
    groups.push({ group, clusterId, savedAtMs, lastIndex, digest })
    if (options.json === true) continue
    const match = source.point?.last.digest === undefined ? '' : ', as on the saved member'
    say(
      `Group ${group} of cluster ${clusterId} restores to ${new Date(savedAtMs).toISOString()}: entry ${lastIndex} gives digest ${digest}${match}.`,
    )
  }
  if (options.json === true) say(JSON.stringify({ groups }))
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
