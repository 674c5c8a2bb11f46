/**
 * Starts a member, and reopens it within the process when needed. After a snapshot transfer the member is closed and
 * reopened, so the received tables and log are installed by the same steps as in crash recovery. Damaged tables are
 * rebuilt the same way.
 */
import { randomUUID } from 'node:crypto'
import { Journal } from '../health/monitor/journal.ts'
import { recordingLogger } from '../health/monitor/logged-events.ts'
import { PROGRAM_VERSION } from '../observe/version.ts'
import type { BrokerConfig } from '../config/config.ts'
import type { OpenFrontEnd } from '../core/front-end.ts'
import { BrokerError } from '../base/errors.ts'
import type { Clock, Logger } from '../base/ports.ts'
import { TablesDamaged } from '../dledger/tables/tables-damaged.ts'
import type { AccessSetup } from './access.ts'
import type { MemberEvents, MemberSetup } from './assemble.ts'
import { FRONT_ENDS, openMember, type RunningMember } from './member.ts'
import { adoptGroupName } from './group-name.ts'
import { withBindAddresses } from './listen-addresses.ts'
import { Monitoring } from './monitoring.ts'
import type { MemberTls } from './own-certificate.ts'
import { Rebuilds } from '../dledger/tables/rebuilds.ts'

/** Throws a `BrokerError` with a one-sentence message if the member cannot start. */
export async function startMember(
  config: BrokerConfig,
  clock: Clock,
  logger: Logger,
  events: Omit<MemberEvents, 'snapshotReceived' | 'groupNameDisputed' | 'refusalEnded'>,
  tls: MemberTls,
  access: AccessSetup,
  frontEnds: readonly OpenFrontEnd[] = FRONT_ENDS,
  peerSockets?: MemberSetup['peerSockets'],
): Promise<RunningMember> {
  const journal = new Journal(randomUUID(), clock)
  journal.addEvent('memberStarted', { version: PROGRAM_VERSION })
  const rebuilds = new Rebuilds()
  const classicMapping = {}
  const monitoring = new Monitoring(clock, logger)
  await monitoring.listen({ config, tls, access, clock, logger })
  const reopenable = new ReopenableMember(config, monitoring, async (current, reopen) => {
    const failed = (error: unknown): void => {
      if (!(error instanceof TablesDamaged)) return events.failed(error)
      logger.error({ error: error.message }, 'tables damaged')
      const fatal = rebuilds.found(error, clock.mono())
      if (fatal === undefined) reopen()
      else events.failed(fatal)
    }
    let isRenaming = false
    const groupNameDisputed = (group: string): void => {
      if (isRenaming) return
      isRenaming = true
      logger.info(
        { dLegerGroup: group },
        'the members differ in brokerName; the group is named after dLegerGroup',
      )
      reopen((closed) => adoptGroupName(closed, group))
    }
    const bound = await withBindAddresses(current, { clock, logger })
    const setup: MemberSetup = {
      config: bound,
      clock,
      logger: recordingLogger(logger, journal, clock),
      events: {
        ...events,
        snapshotReceived: () => reopen(),
        refusalEnded: () => reopen(),
        groupNameDisputed,
        failed,
      },
      rebuilds,
      monitoring,
      tls,
      access,
      journal,
      classicMapping,
      peerSockets,
    }
    return openMember(setup, frontEnds)
  })
  await reopenable.open().catch(async (error: unknown) => {
    await monitoring.close()
    throw error
  })
  reopenable.onFailure = (error) => events.failed(error)
  return reopenable
}

/** `change` runs while the member is closed, and returns the configuration to open it with. */
type Reopen = (change?: (config: BrokerConfig) => Promise<BrokerConfig>) => void

class ReopenableMember implements RunningMember {
  readonly #monitoring: Monitoring
  readonly #open: (config: BrokerConfig, reopen: Reopen) => Promise<RunningMember>
  /** Called when reopening the member fails. */
  onFailure: (error: unknown) => void = () => undefined
  #life: Promise<RunningMember> | null = null
  #renewing: Promise<void> = Promise.resolve()
  #isClosed = false
  /** The configuration with which the member is opened the next time. */
  #config: BrokerConfig
  /** `null` while the member is being opened or closed. */
  #running: RunningMember | null = null

  constructor(
    config: BrokerConfig,
    monitoring: Monitoring,
    open: (config: BrokerConfig, reopen: Reopen) => Promise<RunningMember>,
  ) {
    this.#monitoring = monitoring
    this.#config = config
    this.#open = open
  }

  async open(): Promise<void> {
    const config = this.#config
    const life = this.#open(config, (change) => {
      if (!this.#isClosed) this.#renewing = this.#renew(life, change)
    })
    this.#life = life
    this.#running = await life
    if (this.#config !== config) this.setNameServers(this.#config.nameServers)
  }

  setNameServers(nameServers: readonly string[]): void {
    this.#config = { ...this.#config, nameServers }
    if (!this.#isClosed) this.#running?.setNameServers(nameServers)
  }

  dropCaches(): void {
    if (!this.#isClosed) this.#running?.dropCaches()
  }

  async makeDue(topic?: string): Promise<void> {
    if (this.#running === null) throw new BrokerError('NOT_LEADER', 'the member is being reopened')
    await this.#running.makeDue(topic)
  }

  async drain(hurry: AbortSignal): Promise<void> {
    await this.#running?.drain(hurry)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    try {
      await this.#renewing
      await (await this.#life)?.close()
    } finally {
      await this.#monitoring.close()
    }
  }

  /** Never rejects. */
  async #renew(life: Promise<RunningMember>, change: Parameters<Reopen>[0]): Promise<void> {
    try {
      const member = await life
      this.#life = null
      this.#running = null
      await member.close()
      if (change !== undefined)
        this.#config = { ...(await change(this.#config)), nameServers: this.#config.nameServers }
      if (!this.#isClosed) await this.open()
    } catch (error) {
      this.onFailure(error)
    }
  }
}
