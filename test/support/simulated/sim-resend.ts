/** `data export`, `site return` and `produce --resend` on simulated brokers, through their storage and ledger services. */
import { StorageOperations } from '../../../src/admin/storage-operations.ts'
import { exportMessagesAfter } from '../../../src/backup/export-messages.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { bindHandlers } from '../../../src/core/admin-binding.ts'
import { storageService } from '../../../src/frontends/admin/storage-service.ts'
import { LedgerLeader } from '../../../src/frontends/ledger/ledger-leader.ts'
import { LedgerService } from '../../../src/frontends/ledger/service.ts'
import { MqttAdmin } from '../../../src/frontends/mqtt/admin/mqtt-admin.ts'
import { LOG_LIMITS } from '../../../src/ops/member/offline-member.ts'
import { openCluster } from '../../../src/ops/resend/open-cluster.ts'
import { resendFile, type ResendOptions, type ResendResult } from '../../../src/ops/resend/resend.ts'
import type { RunningCluster } from '../../../src/ops/resend/running-cluster.ts'
import type { Selection } from '../../../src/ops/resend/sorted-file.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import type { Method } from '../../../src/rpc/service.ts'
import { ManualClock } from './manual-clock.ts'
import { exportOf, type SimExport } from './set-aside.ts'
import { SimBroker, type SimBrokerOptions, SMALL_LOG } from './sim-broker.ts'
import { SimKv } from './sim-kv.ts'
import { sortedFileOf } from '../sorted-file.ts'
import { testCalls } from './test-calls.ts'

const CONTEXT = { signal: new AbortController().signal, deadlineMono: Infinity, metadata: () => undefined }

export class SimCluster {
  /** Surrounds each call of the storage service. */
  intercept = (_name: string, call: () => Promise<object>): Promise<object> => call()
  retry = <Result>(step: () => Promise<Result>): Promise<Result> => step()
  readonly progress: string[] = []
  readonly #sims: Readonly<Record<string, SimBroker>>
  readonly #methods: ReadonlyMap<SimBroker, readonly Method[]>

  /** `sims` has the leader of each broker group. The first holds the ledgers. */
  constructor(sims: Readonly<Record<string, SimBroker>>) {
    this.#sims = sims
    this.#methods = new Map(Object.values(sims).map((sim) => [sim, methodsOf(sim)]))
  }

  async call(service: string, name: string, request: object) {
    const sim = this.#simOf(request)
    const { path, request: requests, response } = callsOf(`dledger.v1.${service}`)[name]
    const method = this.#methods.get(sim).find((one) => one.path === path)
    const bytes = await sim
      .finish(method.handle(CONTEXT, requests.encode({ ...request, brokerGroups: [] })))
      .catch((error) => {
        throw error.metadata ? new BrokerError(error.metadata['dledger-code'], error.message) : error
      })
    return response.decode(bytes)
  }

  async export(source: Parameters<typeof exportOf>[0]): Promise<SimExport> {
    return exportOf(source, await this.#open())
  }

  async resend(
    lines: readonly string[],
    options: Partial<ResendOptions & Selection> = {},
  ): Promise<ResendResult> {
    const file = await sortedFileOf(lines, options)
    return resendFile(file, await this.#open(), { createsTopics: false, ...options }, 0)
  }

  #open(): Promise<RunningCluster> {
    const link = {
      groups: Object.entries(this.#sims).map(([name, { broker }]) => ({
        name,
        clusterId: broker.brokerGroups.groups.get(name)?.clusterId,
        isActive: broker.brokerGroups.groups.get(name)?.state !== 'draining',
      })),
      admin: { call: (name, request) => answerAdmin(this.#simOf(request), name, request) },
      storage: { call: (name, request) => this.intercept(name, () => this.call('Storage', name, request)) },
      ledgers: { call: (name, request) => this.call('Ledger', name, request) },
      mqtt: { call: (name, request) => answerMqtt(this.#simOf({}), name, request) },
      scratch: new SimKv(),
      retry: this.retry,
      onProgress: (text) => this.progress.push(text),
    }
    return openCluster(link)
  }

  #simOf({ brokerGroups: [group] = [] }): SimBroker {
    return this.#sims[group] ?? Object.values(this.#sims)[0]
  }
}

/** The data directory as it is now. */
export function copyOf({ disk, kv, log }: SimBroker) {
  return {
    disk: disk.copy(),
    kv: kv.copy(),
    limits: log.start.span.segmentBytes < 1 << 26 ? SMALL_LOG : LOG_LIMITS,
  }
}

/** A member that has the log up to here, and continues on its own under the same cluster id. */
export function branchOf(
  sim: SimBroker,
  options: SimBrokerOptions = {},
  laterMs = 5_000,
): Promise<SimBroker> {
  const clock = new ManualClock()
  clock.advance(sim.clock.mono() + laterMs)
  return SimBroker.start({ ...options, after: { clock, ...copyOf(sim) } })
}

/** The lines of `site return`. */
export async function linesAfter(copy: ReturnType<typeof copyOf>, index: number): Promise<string[]> {
  const lines: string[] = []
  const folder = { ...copy, clock: new ManualClock(), identity: { group: 'a' } }
  await exportMessagesAfter(folder, index, async (chunks) => void lines.push(chunks.join('')))
  return lines
}

async function answerAdmin(
  sim: SimBroker,
  call: string,
  { name, messageType, queueCount },
): Promise<unknown> {
  const { machine } = sim.broker
  if (call === 'CreateTopic') return sim.finish(sim.admin.createTopic(name, messageType, queueCount))
  if (call === 'DescribeGroup')
    return machine.group(name)
      ? { summary: { start: machine.group(name).start.from, createdMs: machine.group(name).createdAt } }
      : Promise.reject(new BrokerError('GROUP_NOT_FOUND', name))
  const summary = machine.topic(name)
  if (summary === undefined) throw new BrokerError('TOPIC_NOT_FOUND', name)
  const { epoch, groups, next = [] } = summary.placement ?? {}
  return { summary, placement: groups && { epoch, brokerGroups: groups, nextBrokerGroups: next } }
}

function answerMqtt(sim: SimBroker, name: string, request: object): Promise<unknown> {
  const codec = callsOf('dledger.v1.Mqtt')[name].request
  return sim.finish(new MqttAdmin(sim.broker, 'a').run(name, codec.decode(codec.encode(request))))
}

function methodsOf({ broker, ledgers, clock }: SimBroker): Method[] {
  const { admission, repeats, log } = broker
  const common = { view: ledgers, log, clock }
  const calls = testCalls({ clock })
  const service = new LedgerService({
    ...common,
    leaderPart: new LedgerLeader({
      ...common,
      admission,
      repeats,
      term: () => log.role.term,
      requireCurrentWriters() {},
    }),
    cluster: { leaderPlace: () => 'here', leaderChange: () => new Promise(() => undefined) },
    leadership: () => log.role,
    members: { Transfer() {} },
  })
  const storage = storageService({ admin: { storage: new StorageOperations(broker, calls) } })
  return [...service.methods(), ...bindHandlers(storage, calls)]
}
