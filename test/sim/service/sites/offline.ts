/** The commands that a failover or a return runs on the host of a member, with power cuts inside them. */
import type { Writable } from 'node:stream'
import { exportMessagesAfter } from '../../../../src/backup/export-messages.ts'
import { assert, broken } from '../../../../src/base/assert.ts'
import type { LogIndex } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Kv } from '../../../../src/base/ports.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { loadVerifiedMachine } from '../../../../src/broker/load-machine.ts'
import { FAILOVER_HISTORY, readFailovers } from '../../../../src/dledger/membership/failover-history.ts'
import {
  followFailovers,
  type OfflineMember,
  surveyMember,
} from '../../../../src/dledger/membership/failover-member.ts'
import { readIdentity } from '../../../../src/dledger/membership/identity-store.ts'
import { finishCut } from '../../../../src/dledger/set-aside/log-cut.ts'
import { installSnapshot, isSnapshotReceived } from '../../../../src/dledger/snapshot/snapshot-install.ts'
import { isCorruption } from '../../../../src/dledger/tables/tables-damaged.ts'
import { lostAfter, SURVIVOR } from '../../../../src/ops/sites/survivor.ts'
import { LOG_SHAPE } from '../settings.ts'
import type { Host } from '../member/host.ts'
import type { World } from './world.ts'

/** About the number of disk changes in `followFailovers`. */
const CHANGES_MAX = 80

/** The tables of a stopped member are replaced, and never changed. */
const TABLE_INDEXES = new WeakMap<Kv, Promise<LogIndex | undefined>>()

export class OfflineSteps {
  /** The power cuts that the running command may still suffer. */
  crashesLeft = 0
  crashCount = 0
  /** The cluster ids whose export warned that retention had passed the fork. */
  readonly inexact = new Set<string>()
  readonly #world: World
  readonly #prng: Prng

  constructor(world: World, prng: Prng) {
    this.#world = world
    this.#prng = prng
  }

  /** As `SiteMember.run`. */
  async run(host: Host, words: readonly string[], input = '', output?: Writable): Promise<string> {
    if (host.folderId === '') throw new BrokerError('FOLDER_REFUSED', `${host.name} contains no member data.`)
    const command = words.slice(0, words[0] === 'site' ? 3 : 2).join(' ')
    if (command === 'site step history') return JSON.stringify(await historyOf(host))
    assert(!host.member.isUp, 'an offline step runs on a stopped member', { command, host: host.name })
    if (command === 'site step survey') return JSON.stringify(await surveyMember(await openOffline(host)))
    if (command === 'site step follow') await this.#follow(host, input)
    else if (command === 'site step export')
      await this.#export(host, input, output ?? broken('an export has an output'))
    else if (command === 'data set-aside') host.empty()
    else broken('the simulator has the command', { command })
    this.#world.first.tally.add(`reached: ${command}`)
    return ''
  }

  /** The host can lose power after a completed step too. */
  async #follow(host: Host, input: string): Promise<void> {
    const [world, prng] = [this.#world, this.#prng]
    const { member, cluster } = host
    const { failovers } = FAILOVER_HISTORY.parse(JSON.parse(input))
    const { clusterId, formerClusterId } = failovers.at(-1) ?? broken('there is a failover to follow')
    const offline = await openOffline(host)
    // The source follows first.
    world.forked(clusterId, formerClusterId, (await surveyMember(offline)).appliedIndex)
    const { disk } = member.directory
    let changesLeft = this.crashesLeft > 0 && prng.chance(0.4) ? prng.below(CHANGES_MAX) : Infinity
    disk.hook = ({ kind, path }) => {
      if (kind === 'read' || kind === 'list' || kind === 'open' || changesLeft-- !== 0) return
      cluster.note(`${host.name} crashes offline at ${kind} of ${path.replace(/[-.]r\d+.*/, '')}`)
      cluster.tally.add('fault: crash in a failover or return')
      this.crashesLeft--
      this.crashCount++
      disk.cutPower()
    }
    await followFailovers(offline, failovers).catch((error: unknown) => {
      if (changesLeft >= 0) throw error
    })
    member.directory = member.directory.afterStop(world.has('powerCut') && prng.chance(0.7) ? prng : null)
    if (changesLeft < 0) throw new BrokerError('INCOMPLETE', `${host.name} has lost power`)
  }

  async #export(host: Host, input: string, output: Writable): Promise<void> {
    const offline = await openOffline(host)
    const afterIndex = lostAfter(await surveyMember(offline), SURVIVOR.parse(JSON.parse(input)))
    assert(afterIndex !== undefined, 'some member knows the fork', { host: host.name })
    const folder = { ...offline, kv: host.member.directory.kv }
    const exported = await exportMessagesAfter(folder, afterIndex, async (chunks) => {
      output.write(Buffer.concat(chunks))
    })
    const { warnings } = exported
    host.cluster.note(`${host.name} exports ${exported.messages} after ${afterIndex}: ${warnings.join()}`)
    assert(
      warnings.every((text) => text.startsWith('retention')),
      'only retention limits an export',
      { warnings },
    )
    if (warnings.length > 0) this.inexact.add(offline.identity.clusterId)
    output.end(`${JSON.stringify(exported)}\n`)
  }
}

/** Reads a copy of the disk, because the member may run. */
async function historyOf({ member }: Host): Promise<object> {
  const disk = member.directory.disk.copy()
  const { clusterId } = await readIdentity(disk)
  return { clusterId, version: 1, failovers: await readFailovers(disk, clusterId) }
}

async function openOffline({ cluster: { clock }, member, logger }: Host): Promise<OfflineMember> {
  const { directory } = member
  const { disk } = directory
  await finishCut(disk, clock)
  if (await isSnapshotReceived(disk)) directory.loseTables()
  await installSnapshot(disk, directory.kv, logger)
  const loading = TABLE_INDEXES.get(directory.kv) ?? appliedIndexOf(directory.kv)
  TABLE_INDEXES.set(directory.kv, loading)
  const tablesIndex = await loading
  const dropTables = async (): Promise<void> => directory.loseTables()
  return {
    disk,
    clock,
    logger,
    limits: LOG_SHAPE,
    identity: await readIdentity(disk),
    tablesIndex,
    dropTables,
  }
}

function appliedIndexOf(kv: Kv): Promise<LogIndex | undefined> {
  return loadVerifiedMachine(kv).then(
    ({ machine }) => machine.appliedIndex,
    (error: unknown) => (isCorruption(error) ? undefined : Promise.reject(error)),
  )
}
