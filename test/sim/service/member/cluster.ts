/** A simulated broker group: its members, network and time, and client calls to the leader. */
import { unsealedFrames } from '../../../../src/backup/unsealing.ts'
import { assert, broken } from '../../../../src/base/assert.ts'
import { nodeId, type NodeId } from '../../../../src/base/brand.ts'
import { utf8 } from '../../../../src/base/bytes.ts'
import type { KnownGroup } from '../../../../src/base/cluster/broker-groups.ts'
import { crc32 } from '../../../../src/base/crc32.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Logger } from '../../../../src/base/ports.ts'
import { Prng } from '../../../../src/base/prng.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { AuthConfig } from '../../../../src/config/config.ts'
import type { Credentials } from '../../../../src/config/credentials-file.ts'
import { type BackupFrame, tailOf } from '../../../../src/dledger/snapshot/backup-frames.ts'
import { MemberClock } from '../../node/member-clock.ts'
import { Scheduler } from '../../shared/scheduler.ts'
import { checkLoggedHistory } from '../../shared/single-history.ts'
import { Tally } from '../../shared/tally.ts'
import type { Trace } from '../../shared/trace.ts'
import { Accounts } from '../accounts/accounts.ts'
import { DataDirectory, streamOf } from './data-directory.ts'
import { holdersOf, type SiteHolders } from './holders.ts'
import { Host } from './host.ts'
import { Network } from './network.ts'
import { openServiceProcess } from './service-process.ts'
import { type Service, ServiceMember, type MemberEnvironment } from './member.ts'
import { Operator } from '../clients/operator.ts'
import { SendProbe } from '../clients/send-probe.ts'
import type { ServiceSettings } from '../settings.ts'
import { TraceHistory } from '../checks/trace-history.ts'
import { Watchdog } from '../checks/watchdog.ts'

const CALL_TIMEOUT_MS = 15_000
const RETRY_MS = 300

export class Cluster implements MemberEnvironment {
  /** Every secret that the operator has given to a user. A restore needs one of a super user. */
  readonly credentials: Credentials[] = []
  readonly settings: ServiceSettings
  readonly group: string
  readonly ids: readonly NodeId[]
  readonly scheduler: Scheduler
  readonly tally: Tally
  readonly members: readonly ServiceMember[]
  /** A ring that replaces `openService` has its own hosts, network and holders. */
  readonly hosts: readonly Host[]
  readonly network: Network
  readonly holders: SiteHolders
  /** The clock of the operator's tools. */
  readonly clock: MemberClock
  readonly operator = new Operator(this)
  readonly probe = new SendProbe(this)
  /** Called when the run has ended, to release real resources. */
  readonly cleanups: (() => void)[] = []
  readonly accounts = new Accounts(this)
  readonly sightings = new TraceHistory(this)
  readonly watchdog = new Watchdog(this)
  /** The faults that have ended. */
  readonly faultPeriods: { readonly fault: string; readonly startMs: number; readonly endMs: number }[] = []
  /** The number of successful calls. */
  answered = 0
  /** The format level that the members take their peers to support. */
  levelMax = NEWEST_LEVEL
  /** Takes effect with `reloadAccess`, and at the next start. */
  authMode: AuthConfig['mode'] = 'off'
  /** Forwards a transaction check to a producer. Returns whether one was reached. */
  checkTransaction: (topic: string, id: string, stored: Uint8Array) => boolean = () => false
  /** Called for each process of a member, before it starts. */
  watch: (member: ServiceMember, broker: Broker) => void = (_, broker) => this.accounts.watch(broker)
  openService: MemberEnvironment['openService'] = (member, ports) =>
    openServiceProcess(this.hostOf(member), ports)
  readonly #trace: Trace
  readonly #prng: Prng
  #faultsActive = 0
  #disturbedMs = 0
  #requestCount = 0

  /** A further group shares the time, the tally and the network of the `first`. */
  constructor(settings: ServiceSettings, trace: Trace, group = 'simulated', first?: Cluster) {
    this.settings = settings
    this.group = group
    this.ids = Array.from({ length: settings.nodeCount }, (_, at) => nodeId(at + 1))
    this.scheduler = first?.scheduler ?? new Scheduler()
    this.tally = first?.tally ?? new Tally(() => this.nowMs)
    this.network = first?.network ?? new Network(this, trace)
    this.clock = new MemberClock(this.scheduler, 1)
    this.#trace = trace
    this.#prng = new Prng(settings.seed)
    this.members = this.ids.map((id) => new ServiceMember(id, this, this.#prng.split()))
    this.hosts = this.members.map((member) => new Host(this, member, 'east'))
    for (const host of this.hosts) this.network.add(host)
    this.holders = holdersOf(this, new Prng(settings.seed + 7), { losesBatches: true })
  }

  /** True time since the start of the run. */
  get nowMs(): number {
    return this.scheduler.now / 1000
  }

  /** Classic clients cannot address queues whose numbers are near 2^31. */
  get hasClassicClients(): boolean {
    return !this.settings.faults.has('agedQueues')
  }

  /** The members that act as leader: more than one while a deposed leader has not noticed. */
  get leaders(): readonly ServiceMember[] {
    return this.members.filter((member) => member.isUp && member.server.leading)
  }

  /** This group as the directory of a cluster records it. */
  get record(): KnownGroup {
    const members = this.hosts.map(({ member: { id }, peer, client }) => ({ id, peer, client }))
    return { name: this.group, clusterId: this.group, members, state: 'active' }
  }

  hostOf(member: ServiceMember): Host {
    return this.hosts[member.id - 1] ?? broken('a member has a host')
  }

  /** Another broker group, of one stopped member, that retains its messages for longer than a run lasts. */
  newGroup(name: string): Cluster {
    const retention = { hours: 72, bytes: undefined, awayBytes: 0 }
    const own = { nodeCount: 1, faults: new Set(['secondGroup'] as const), retention, upgradeMs: 0 }
    return this.groupWith(name, own)
  }

  /** Another broker group, of stopped members. */
  groupWith(name: string, own: Partial<ServiceSettings>): Cluster {
    return new Cluster({ ...this.settings, ...own }, this.#trace, name, this)
  }

  /** Replaces the data directories of all members, which are stopped, with a restored backup. The cluster id stays. */
  async restore(sealed: readonly BackupFrame[]): Promise<void> {
    const frames = await Array.fromAsync(unsealedFrames(streamOf(sealed), { holders: this.credentials }))
    const [first] = frames
    assert(first?.type === 'manifest', 'a backup starts with its manifest')
    const founders = this.hosts.map(({ member: { id }, peer, client }) => ({ id, peer, client }))
    for (const host of this.hosts) {
      host.member.directory = await DataDirectory.restore(frames, this.clock, host.logger)
      await host.identify(host.member.id, this.group, founders, tailOf(first.manifest).lastIndex)
    }
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.scheduler.at(this.scheduler.now + ms * 1000, resolve))
  }

  /** Waits for a condition. After `limitMs`, the run fails with `property` as its message. */
  async until(property: string, limitMs: number, holds: () => boolean, pollMs = 200): Promise<void> {
    const endMs = this.nowMs + limitMs
    while (!holds()) {
      assert(this.nowMs < endMs, property, { limitMs, members: this.#describe() })
      await this.sleep(pollMs)
    }
  }

  /** Runs a task concurrently. Its rejection fails the run. */
  spawn(task: Promise<void>): void {
    task.catch((error: unknown) => this.scheduler.fail(error))
  }

  /** Calls a leader once. Resolves to undefined, after a backoff, if there is none or the call fails or times out. */
  async call<T>(run: (service: Service) => Promise<T>): Promise<{ readonly value: T } | undefined> {
    const { leaders } = this
    const service = leaders.length === 0 ? null : this.#prng.pick(leaders).service
    const answer = service === null ? undefined : await this.callOn(service, run)
    if (answer === undefined) await this.sleep(RETRY_MS)
    return answer
  }

  /** Retries a call to the leader until it succeeds. */
  async retryOnLeader<T>(run: (service: Service) => Promise<T>): Promise<T> {
    for (;;) {
      const answer = await this.call(run)
      if (answer !== undefined) return answer.value
    }
  }

  /** Calls one member. An error that is not a `BrokerError` fails the run. */
  async callOn<T>(
    service: Service,
    run: (service: Service) => Promise<T>,
  ): Promise<{ readonly value: T } | undefined> {
    try {
      const answer = run(service).then((value) => ({ value }))
      const first = await Promise.race([answer, this.sleep(CALL_TIMEOUT_MS).then(() => undefined)])
      if (first !== undefined) this.answered++
      return first
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      this.tally.add(`reached: call refused with ${error.code}`)
      return undefined
    }
  }

  newRequestKey(): Uint8Array {
    const key = Buffer.alloc(16)
    key.writeUInt32BE(++this.#requestCount)
    return key
  }

  /** Runs a fault. Until it ends, `isFaultFreeSince` is false. */
  async during(fault: string, run: () => Promise<void>): Promise<void> {
    this.tally.add(`fault: ${fault}`)
    this.note(`fault begins: ${fault}`)
    this.#faultsActive++
    const startMs = this.nowMs
    await run()
    this.faultPeriods.push({ fault, startMs, endMs: this.nowMs })
    this.#faultsActive--
    this.disturbed()
    this.note(`fault ends: ${fault}`)
  }

  /** Reports a leadership change. */
  disturbed(): void {
    this.#disturbedMs = this.nowMs
  }

  /** Whether there has been no fault and no leadership change since `timeMs`. */
  isFaultFreeSince(timeMs: number): boolean {
    return this.#faultsActive === 0 && this.#disturbedMs < timeMs
  }

  note(line: string): void {
    this.#trace.note(
      [this.scheduler.now, crc32(utf8(line))],
      () => `${(this.nowMs / 1000).toFixed(3)} s ${line}`,
    )
  }

  loggerOf(id: NodeId, name = `member ${id}`): Logger {
    const log = (facts: Readonly<Record<string, unknown>>, phrase: string): void => {
      this.tally.add(`reached: ${phrase}`)
      // The fields are excluded from the hash: digests depend on request keys that the broker generates randomly.
      const line = (): string =>
        `${(this.nowMs / 1000).toFixed(3)} s ${name}: ${phrase} ${JSON.stringify(facts)}`
      this.#trace.note([this.scheduler.now, id, phrase.length], line)
      try {
        checkLoggedHistory(facts, phrase)
      } catch (error) {
        // The code that logs might swallow the error.
        this.scheduler.fail(error)
      }
    }
    const logger: Logger = { debug: () => undefined, info: log, warn: log, error: log, child: () => logger }
    return logger
  }

  #describe(): string {
    const states = this.members.map(({ id, service }) => {
      if (service === null) return `${id} not up`
      const { role, term, lastIndex, commitIndex } = service.broker.log.status
      return `${id} ${role} t${term} ${lastIndex}/${commitIndex}/${service.broker.machine.appliedIndex}`
    })
    return states.join(', ')
  }
}
