/**
 * The workers of one protocol that this member has served. A worker is a consumer without a session, so it counts while
 * it has a request open, while it may hold messages, and briefly after.
 */
import type { LocalClients } from '../admin/client-admin.ts'
import { distinctWorkers } from '../admin/client-list.ts'
import { Holdings, overShare, type Owner } from '../base/access/fair-share.ts'
import { crc32 } from '../base/crc32.ts'
import { BrokerError } from '../base/errors.ts'
import { GROUP_NAME_LENGTH_MAX, RECEIVE_MESSAGES_MAX } from '../base/limits.ts'
import type { Clock } from '../base/ports.ts'
import type { ClientSubscription, ConnectedClient } from '../rpc/generated/clients-types.ts'
import type { CallConnection } from '../rpc/service.ts'

/** A worker counts once for each consumer group and topic. Further workers are served, but not listed. */
export const WORKERS_MAX = 4_096
/** How long a worker stays listed after it has stopped polling and can hold no message. */
export const WORKER_LINGER_MS = 30_000
/** A full table is searched for expired workers at most this often. */
const SWEEP_EVERY_MS = 1_000
const TEXT_LENGTH_MAX = 512

/** An authorized request, with the names that the broker stores. */
export interface WorkerRequest extends Owner {
  readonly group: string
  readonly topic: string
  readonly address: string
  readonly userAgent: string
  /** Only a receive states a filter. */
  readonly filter?: Omit<ClientSubscription, 'topic'> | undefined
  /** For a client that keeps its connection: the listing ends when the connection of the latest request closes. */
  readonly connection?: CallConnection | undefined
}

/** The effect of a successful request on the receipts that its worker holds. */
export interface ReceiptChange {
  readonly ended: readonly string[]
  readonly held: readonly string[]
  readonly heldMs: number
  /** Instead of `ended` and `held`: the change in the number of receipts. A renewal has 0, and its `heldMs`. */
  readonly countChange?: number
}

/** Ends a request. A failed one has no change, and does not prolong the listing. */
export type EndRequest = (change: ReceiptChange | undefined) => void

interface Worker extends Owner, Pick<ConnectedClient, 'group' | 'address' | 'language' | 'version'> {
  readonly firstMono: number
  /** The deadlines of the latest receipts, by checksum. A receipt that another member acknowledges stays until its deadline. */
  readonly receipts: Map<number, number>
  /** The receipts that requests have only counted, and the latest of their deadlines. */
  countedReceipts: number
  countedUntilMono: number
  subscriptions: readonly ClientSubscription[]
  /** The keys of the workers on the connection of the latest request. */
  connectionKeys: Set<string> | undefined
  openRequests: number
  heardMono: number
  /** The end of the last successful request, or the deadline of a receipt that `receipts` had no room for. */
  activeMono: number
}

type WorkerProtocol = 'http' | 'grpc'

export class WorkerTable implements LocalClients {
  readonly type = 'local'
  readonly #memberId: number
  readonly #clock: Pick<Clock, 'mono'>
  readonly #protocol: WorkerProtocol
  readonly #keysByConnection = new WeakMap<CallConnection, Set<string>>()
  readonly #workers = new Map<string, Worker>()
  readonly #holdings = new Holdings()
  #sweptMono = Number.NEGATIVE_INFINITY

  constructor(memberId: number, clock: Pick<Clock, 'mono'>, protocol: WorkerProtocol = 'http') {
    this.#protocol = protocol
    this.#memberId = memberId
    this.#clock = clock
  }

  /** Returns `undefined` if the worker cannot be listed. */
  begin(request: WorkerRequest): EndRequest | undefined {
    const { clientId, group, topic, filter } = request
    // The leader has yet to check the names.
    if (group.length > GROUP_NAME_LENGTH_MAX || topic.length > TEXT_LENGTH_MAX) return undefined
    const key = JSON.stringify([clientId, group, topic])
    this.#expire(key)
    const worker = this.#workers.get(key) ?? this.#add(key, request)
    if (worker === undefined) return undefined
    worker.openRequests++
    if (filter !== undefined)
      worker.subscriptions = [{ ...filter, topic, expression: prefixOf(filter.expression, TEXT_LENGTH_MAX) }]
    if (request.connection !== undefined) this.#attach(key, worker, request.connection)
    return (change) => {
      worker.openRequests--
      worker.heardMono = this.#clock.mono()
      if (change === undefined) this.#expire(key)
      else record(worker, change)
    }
  }

  list(): ConnectedClient[] {
    this.#sweep()
    const mono = this.#clock.mono()
    return distinctWorkers(
      Array.from(this.#workers.values(), (worker) => clientOf(worker, this.#memberId, this.#protocol, mono)),
    )
  }

  ids(): string[] {
    return this.list().map(({ clientId }) => clientId)
  }

  readonly stack: LocalClients['stack'] = (clientId) => this.#refuseCommand(clientId)
  readonly verify: LocalClients['verify'] = (clientId) => this.#refuseCommand(clientId)
  readonly reconnect: LocalClients['reconnect'] = (clientId) => this.#refuseCommand(clientId)

  #refuseCommand(clientId: string): never {
    const means = this.#protocol === 'http' ? 'HTTP' : "dledger's own client"
    throw new BrokerError('NOT_IMPLEMENTED', `client ${clientId} uses ${means}, which has no such request`)
  }

  /** A connection gets one listener, however many workers use it. */
  #attach(key: string, worker: Worker, connection: CallConnection): void {
    const known = this.#keysByConnection.get(connection)
    if (known?.has(key) === true) return
    const keys = known ?? new Set<string>()
    worker.connectionKeys?.delete(key)
    worker.connectionKeys = keys.add(key)
    if (known !== undefined) return
    this.#keysByConnection.set(connection, keys)
    connection.onClose(() => {
      this.#keysByConnection.delete(connection)
      for (const one of keys) this.#remove(one)
    })
  }

  #add(key: string, request: WorkerRequest): Worker | undefined {
    const mono = this.#clock.mono()
    if (!this.#hasRoom(request) && mono >= this.#sweptMono + SWEEP_EVERY_MS) this.#sweep()
    if (!this.#hasRoom(request)) return undefined
    const { user, clientId, group, address, userAgent } = request
    const [, language = '', version = ''] = /^([\w.-]+)(?:\/([\w.-]+))?/.exec(prefixOf(userAgent, 64)) ?? []
    const worker: Worker = {
      user,
      clientId,
      group,
      address,
      language,
      version,
      firstMono: mono,
      receipts: new Map(),
      countedReceipts: 0,
      countedUntilMono: Number.NEGATIVE_INFINITY,
      subscriptions: [],
      connectionKeys: undefined,
      openRequests: 0,
      heardMono: mono,
      activeMono: Number.NEGATIVE_INFINITY,
    }
    this.#workers.set(key, worker)
    this.#holdings.add(worker, 1)
    return worker
  }

  #hasRoom(owner: Owner): boolean {
    return (
      overShare({ capacity: WORKERS_MAX, total: this.#workers.size }, owner, this.#holdings) === undefined
    )
  }

  #sweep(): void {
    this.#sweptMono = this.#clock.mono()
    for (const key of this.#workers.keys()) this.#expire(key)
  }

  #expire(key: string): void {
    const worker = this.#workers.get(key)
    if (worker === undefined || worker.openRequests > 0) return
    const activeSinceMono = this.#clock.mono() - WORKER_LINGER_MS
    if (worker.activeMono > activeSinceMono) return
    if (Math.max(worker.countedUntilMono, ...worker.receipts.values()) > activeSinceMono) return
    this.#remove(key)
  }

  #remove(key: string): void {
    const worker = this.#workers.get(key)
    if (worker === undefined) return
    worker.connectionKeys?.delete(key)
    this.#workers.delete(key)
    this.#holdings.add(worker, -1)
  }
}

function record(worker: Worker, { ended, held, heldMs, countChange }: ReceiptChange): void {
  const { receipts, heardMono } = worker
  worker.activeMono = Math.max(worker.activeMono, heardMono)
  if (countChange !== undefined) return count(worker, countChange, heldMs)
  for (const receipt of ended) receipts.delete(crc32(Buffer.from(receipt)))
  for (const receipt of held) receipts.set(crc32(Buffer.from(receipt)), heardMono + heldMs)
  for (const [oldest, deadline] of receipts) {
    if (receipts.size <= RECEIVE_MESSAGES_MAX) return
    receipts.delete(oldest)
    worker.activeMono = Math.max(worker.activeMono, deadline)
  }
}

function count(worker: Worker, countChange: number, heldMs: number): void {
  const { heardMono, countedReceipts, countedUntilMono } = worker
  const unexpired = heardMono < countedUntilMono ? countedReceipts : 0
  // A renewal proves a receipt, even one that another member has issued.
  worker.countedReceipts = Math.max(unexpired + countChange, heldMs > 0 ? 1 : 0)
  worker.countedUntilMono =
    worker.countedReceipts === 0 ? Number.NEGATIVE_INFINITY : Math.max(countedUntilMono, heardMono + heldMs)
}

function clientOf(worker: Worker, memberId: number, protocol: WorkerProtocol, mono: number): ConnectedClient {
  const { clientId, group, address, language, version, subscriptions } = worker
  return {
    clientId,
    kind: 'simple',
    protocol,
    ...(protocol === 'grpc' && { isSessionless: true }),
    language,
    version,
    address,
    hostname: '',
    memberId,
    group,
    subscriptions,
    topics: [],
    connectedMs: Math.round(mono - worker.firstMono),
    silentMs: worker.openRequests > 0 ? 0 : Math.round(mono - worker.heardMono),
    liteTopics: [],
    liteTopicCount: 0,
  }
}

/** Copies the prefix, because a slice would keep the whole text in memory. */
function prefixOf(text: string, length: number): string {
  return text.length <= length ? text : Buffer.from(text.slice(0, length)).toString()
}
