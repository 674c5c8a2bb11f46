/** `site step`: the parts of a failover and a return that run at one member. Each prints JSON. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { z } from 'zod'
import { exportMessagesAfter } from '../../backup/export-messages.ts'
import { INDEX_FOLDER } from '../../admin/member-queries.ts'
import type { LogIndex } from '../../base/brand.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Kv } from '../../base/ports.ts'
import { readRestorePoint } from '../../broker/classic/restore-point.ts'
import { examineRows } from '../../broker/load-machine.ts'
import { MACHINE_ROWS_END, MACHINE_ROWS_START } from '../../broker/machine/index.ts'
import { loadBrokerConfig } from '../../config/config-file.ts'
import { RECORD_HEADER_BYTES } from '../../dledger/log/files/record-codec.ts'
import { LogReader } from '../../dledger/log/log-reader.ts'
import { openOfflineLog } from '../../dledger/log/offline-log.ts'
import { FAILOVER_HISTORY, type Failover, readFailovers } from '../../dledger/membership/failover-history.ts'
import {
  followFailovers,
  type OfflineMember,
  surveyMember,
} from '../../dledger/membership/failover-member.ts'
import { divergenceOf, MEMBER_SURVEY, planFailover } from '../../dledger/membership/failover-plan.ts'
import { IdentityStore } from '../../dledger/membership/identity-store.ts'
import { isCorruption } from '../../dledger/tables/tables-damaged.ts'
import { LevelKv } from '../../store/level-kv.ts'
import { NodeDisk } from '../../store/node-disk.ts'
import {
  expectedIdentity,
  LOG_LIMITS,
  type StoppedMember,
  withStoppedMember,
  withTables,
} from '../member/offline-member.ts'
import { UsageError } from '../exit-codes.ts'
import { note, say } from '../../cli/output/terminal.ts'

export interface StepFlags {
  readonly config: string
  readonly acceptDataLoss?: true
  readonly json?: true
}

export function printSurvey(flags: StepFlags): Promise<void> {
  return withMember(flags, async (member) =>
    say(JSON.stringify({ ...(await surveyMember(member)), lastEntryTimeMs: await lastEntryTime(member) })),
  )
}

export async function printPlan(paths: readonly string[]): Promise<void> {
  const surveys = await Promise.all(paths.map((path) => readJson(path, MEMBER_SURVEY, 'survey')))
  if (new Set(surveys.map(({ id }) => id)).size < surveys.length)
    throw new UsageError('give one survey for each member of one group')
  const { followers, excluded, failovers } = planFailover(surveys, randomBytes(4).toString('hex'))
  say(JSON.stringify({ followers, excluded, version: 1, failovers }))
}

export async function printHistory(flags: StepFlags): Promise<void> {
  const config = loadBrokerConfig(flags.config)
  const disk = new NodeDisk(config.dataFolder)
  const identity = await IdentityStore.read(disk, expectedIdentity(config, undefined))
  if (identity === undefined)
    throw new BrokerError('FOLDER_REFUSED', `${config.dataFolder} contains no member data.`)
  const { clusterId } = identity
  say(JSON.stringify({ clusterId, version: 1, failovers: await readFailovers(disk, clusterId) }))
}

export async function printLostMessages(path: string, flags: StepFlags): Promise<void> {
  const failovers = await failoversIn(path)
  await withMember(flags, async (member) => {
    const survey = await surveyMember(member)
    const divergence = divergenceOf(survey, failovers)
    if (divergence === undefined)
      throw new BrokerError(
        'ILLEGAL_OPERATION',
        `none of these failovers superseded cluster ${survey.clusterId}`,
      )
    const after = divergence.hasOwnEntries ? divergence.commonIndex : survey.log.lastIndex
    const exported = await withTables(member, (kv) =>
      exportMessagesAfter({ ...member, kv }, after, async (chunks) => {
        if (!process.stdout.write(Buffer.concat(chunks))) await once(process.stdout, 'drain')
      }),
    )
    if (flags.json === true) say(JSON.stringify(exported))
    else for (const warning of exported.warnings) note(`warning: ${warning}`)
  })
}

export async function followHistory(path: string, flags: StepFlags): Promise<void> {
  if (flags.acceptDataLoss !== true)
    throw new UsageError(
      'this deletes the entries that the new cluster lacks: save their messages with "site step export", then add --accept-data-loss',
    )
  const failovers = await failoversIn(path)
  await withMember(flags, (member) => followFailovers(member, failovers))
  say(JSON.stringify({ clusterId: failovers.at(-1)?.clusterId }))
}

function withMember(
  flags: StepFlags,
  use: (member: OfflineMember & StoppedMember) => Promise<void>,
): Promise<void> {
  return withStoppedMember(loadBrokerConfig(flags.config), async (member) => {
    const { config, disk } = member
    const dropTables = async (): Promise<void> => {
      for (const name of [INDEX_FOLDER, 'tables']) {
        if ((await disk.list(name)).length === 0) continue
        await LevelKv.destroy(join(config.dataFolder, name))
        await disk.syncFolder(name)
      }
    }
    await use({
      ...member,
      limits: LOG_LIMITS,
      tablesIndex: await withTables(member, appliedIndexOf),
      dropTables,
    })
  })
}

async function appliedIndexOf(kv: Kv | undefined): Promise<LogIndex | undefined> {
  try {
    return kv && (await examineRows(kv.scan(MACHINE_ROWS_START, MACHINE_ROWS_END))).index
  } catch (error) {
    // A corrupt row can make the loader fail in any way, but an I/O error proves no damage.
    if (error instanceof BrokerError && !isCorruption(error)) throw error
    return undefined
  }
}

async function lastEntryTime({ disk, clock, limits }: OfflineMember): Promise<number | undefined> {
  const { files, index, shape } = await openOfflineLog(disk, clock, limits, { trustsIndexFiles: true })
  const reader = new LogReader(files, index, shape.segmentBytes)
  const readBody = async (at: LogIndex): Promise<Uint8Array> => {
    const { locations, bytes } = await reader.locateAsIs(at, at, 0)
    const record = new Uint8Array(bytes)
    await reader.readAsIs(locations, record)
    return record.subarray(index.isConfiguration(at) ? bytes : RECORD_HEADER_BYTES)
  }
  try {
    return (await readRestorePoint({ base: index.base, readBody }, index.lastIndex))?.time
  } finally {
    await files.close()
  }
}

async function failoversIn(path: string): Promise<Failover[]> {
  const { failovers } = await readJson(path, FAILOVER_HISTORY, 'history')
  if (failovers.length === 0)
    throw new UsageError(`${path} lists no failover: take it from a member of the active site`)
  return failovers
}

async function readJson<Value>(path: string, schema: z.ZodType<Value>, step: string): Promise<Value> {
  try {
    return schema.parse(JSON.parse(await (path === '-' ? text(process.stdin) : readFile(path, 'utf8'))))
  } catch (error) {
    const reason =
      error instanceof z.ZodError ? `${error.issues[0]?.path.join('.')} is invalid` : messageOf(error)
    throw new UsageError(`${path} is not the output of "site step ${step}": ${reason}`)
  }
}
