/**
 * `dledger.v1.Ledger` in a cluster: a call for a ledger that this member does not hold runs on the broker group that
 * does, which authorizes the caller again. `Transfer` and `ChangeMembers` always concern the member's own group.
 */
import { bufferOf } from '../../../base/bytes.ts'
import { BrokerError } from '../../../base/errors.ts'
import { LEDGER_READS_MAX, REQUEST_BYTES_WAITING_MAX, REQUESTS_WAITING_MAX } from '../../../base/limits.ts'
import type { Clock } from '../../../base/ports.ts'
import { Admission } from '../../../routing/admission.ts'
import { Deadline, dueMonoOf } from '../../../routing/deadline.ts'
import type { CallerIdentity } from '../../../routing/groups/api.ts'
import type {
  CreateLedgerRequest,
  DeleteLedgerRequest,
  LedgerStatus,
  ListLedgersRequest,
  ListLedgersResponse,
  ReadRequest,
} from '../../../rpc/generated/ledger-types.ts'
import type { ByteBudget } from '../../../rpc/limits/byte-budget.ts'
import { codecOf } from '../../../rpc/protos.ts'
import {
  type CallContext,
  type Flow,
  GrpcFailure,
  type Method,
  type UnaryMethod,
} from '../../../rpc/service.ts'
import { brokerErrorOf, withGrpcErrors } from '../../../rpc/status.ts'
import { cutAppend } from '../cut-append.ts'
import { isRepeatedCreation, type LedgersView } from '../../../broker/api/ledger.ts'
import { type LedgerService, retentionOf } from '../service.ts'
import { type LedgerLinks, LedgerLocator } from './ledger-locator.ts'
import { type CallGroup, explainCancellation, RemoteLedgers } from './remote-ledgers.ts'

const PREFIX = '/dledger.v1.Ledger/'
const EMPTY_RESPONSE = new Uint8Array(0)

const creations = codecOf<CreateLedgerRequest>('dledger.v1.CreateLedgerRequest')
/** Every request about one ledger has the name as its first field. */
const names = codecOf<DeleteLedgerRequest>('dledger.v1.DeleteLedgerRequest')
const listRequests = codecOf<ListLedgersRequest>('dledger.v1.ListLedgersRequest')
const lists = codecOf<ListLedgersResponse>('dledger.v1.ListLedgersResponse')
const reads = codecOf<ReadRequest>('dledger.v1.ReadRequest')
const statuses = codecOf<LedgerStatus>('dledger.v1.LedgerStatus')

type ReadMethod = Extract<Method, { type: 'flow' }>['handle']

export interface ClusterLedgersOptions {
  readonly local: Pick<LedgerService, 'methods' | 'holds'>
  readonly view: Pick<LedgersView, 'ledger'>
  readonly links: LedgerLinks
  readonly identityOf: (context: CallContext) => CallerIdentity
  /** Whether another group forwarded the call. Such a call applies only to this group. */
  readonly isForwarded: (context: CallContext) => boolean
  readonly budget?: ByteBudget
  readonly clock: Clock
}

export class ClusterLedgers {
  readonly #options: ClusterLedgersOptions
  readonly #locator: LedgerLocator
  readonly #local: readonly Method[]
  readonly #calls = new Admission(REQUESTS_WAITING_MAX, REQUEST_BYTES_WAITING_MAX)
  readonly #reads = new Admission(LEDGER_READS_MAX, REQUEST_BYTES_WAITING_MAX)

  constructor(options: ClusterLedgersOptions) {
    const { local, links, clock } = options
    this.#options = options
    this.#locator = new LedgerLocator(links, (caller, name) => local.holds(caller, name), clock)
    this.#local = local.methods((context) => {
      const remote = this.#remote(context)
      return {
        covers: (ledger) => this.#isJoined && !this.#isHere(context, ledger),
        append: (cuts, dueMono) => remote.append(cuts, dueMono),
      }
    })
  }

  /** The methods for the client port. */
  methods(): readonly Method[] {
    return this.#local.map((method): Method => {
      if (method.type === 'flow') {
        const handle: typeof method.handle = (context, bytes, flow) =>
          this.#isJoined
            ? withGrpcErrors(this.#read(method.handle, context, bytes, flow))
            : method.handle(context, bytes, flow)
        return { ...method, handle }
      }
      if (method.type !== 'unary') return method
      const name = method.path.slice(PREFIX.length)
      if (name === 'Transfer' || name === 'ChangeMembers') return method
      const handle: UnaryMethod = (context, bytes) =>
        this.#isJoined ? withGrpcErrors(this.#unary(name, context, bytes)) : method.handle(context, bytes)
      return { ...method, handle }
    })
  }

  get #isJoined(): boolean {
    return this.#options.links.directory.groups.size > 0
  }

  #isHere(context: CallContext, ledger: string): boolean {
    return this.#options.view.ledger(ledger) !== undefined || this.#options.isForwarded(context)
  }

  async #unary(method: string, context: CallContext, bytes: Buffer): Promise<Uint8Array> {
    if (method === 'CreateLedger') return this.#create(context, bytes)
    if (method === 'ListLedgers') return this.#list(context, bytes)
    const append = method === 'Append' ? cutAppend(bytes) : undefined
    const ledger = append?.ledger ?? names.decode(bytes).name
    if (this.#isHere(context, ledger)) return this.#runHere(method, context, bytes)
    const isRepeatable = append === undefined ? method !== 'DeleteLedger' : append.key !== null
    this.#calls.enter(bytes.byteLength)
    try {
      const dueMono = this.#dueMono(context)
      // A copy, because the transport reuses the request's memory while a failed attempt may still be queued.
      return await this.#remote(context).unary(ledger, method, Buffer.from(bytes), dueMono, isRepeatable)
    } finally {
      this.#calls.leave(bytes.byteLength)
    }
  }

  async #read(readHere: ReadMethod, context: CallContext, bytes: Buffer, flow: Flow): Promise<void> {
    const request = reads.decode(bytes)
    if (this.#isHere(context, request.ledger)) return readHere(context, bytes, flow)
    this.#reads.enter(bytes.byteLength)
    try {
      const memory = this.#options.budget?.replyMemory(flow.over, `Ledger:${request.ledger}`)
      await this.#remote(context).read(request, flow, memory)
    } finally {
      this.#reads.leave(bytes.byteLength)
    }
  }

  async #create(context: CallContext, bytes: Buffer): Promise<Uint8Array> {
    const { links, local, view, isForwarded } = this.#options
    const { name, retention, brokerGroup = '' } = creations.decode(bytes)
    const named = brokerGroup === '' ? undefined : this.#groups(brokerGroup)[0]
    if ((named ?? links.ownGroup) === links.ownGroup && (await local.holds(context, name))) {
      // A repeated creation changes nothing, so it needs no other group and works in a draining one.
      const known = view.ledger(name)
      if (known !== undefined) {
        if (isRepeatedCreation(known, retentionOf(retention))) return EMPTY_RESPONSE
        throw new BrokerError('LEDGER_EXISTS', `ledger "${name}" exists with a different retention`)
      }
    }
    const isActive = (group: string): boolean => links.directory.groups.get(group)?.state === 'active'
    const home = isForwarded(context)
      ? links.ownGroup
      : (named ??
        (await this.#locator.holderOf(name, context.signal)) ??
        [links.ownGroup, ...this.#groups('')].find(isActive) ??
        links.ownGroup)
    if (home !== links.ownGroup) return this.#once(context, home, 'CreateLedger', bytes)
    if (!isActive(home)) {
      throw new BrokerError('ILLEGAL_OPERATION', `broker group ${home} is draining and takes no new ledger`)
    }
    return this.#locator.whileUnique(name, context.signal, () =>
      this.#runHere('CreateLedger', context, bytes),
    )
  }

  async #list(context: CallContext, bytes: Buffer): Promise<Uint8Array> {
    const { links, isForwarded } = this.#options
    const groups = isForwarded(context)
      ? [links.ownGroup]
      : this.#groups(listRequests.decode(bytes).brokerGroup ?? '')
    const parts = await Promise.all(
      groups.map(async (brokerGroup) => {
        try {
          const { ledgers } = lists.decode(await this.#once(context, brokerGroup, 'ListLedgers', bytes))
          return ledgers.map((ledger) => ({ ...ledger, brokerGroup }))
        } catch (cause) {
          if (!(cause instanceof BrokerError) || groups.length === 1) throw cause
          const message = `broker group ${brokerGroup} did not list its ledgers (${cause.message}): repeat the call, or list one group with --broker-group`
          throw new BrokerError(cause.code, message, { cause })
        }
      }),
    )
    return lists.encode({ ledgers: parts.flat() })
  }

  /** The named group, or all groups by name. */
  #groups(name: string): string[] {
    const all = [...this.#options.links.directory.groups.keys()].sort()
    if (name === '') return all
    if (all.includes(name)) return [name]
    throw new BrokerError('BAD_REQUEST', `the cluster has no broker group "${name}", only ${all.join(', ')}`)
  }

  async #once(context: CallContext, group: string, method: string, bytes: Buffer): Promise<Buffer> {
    const deadline = new Deadline(this.#options.clock, this.#dueMono(context), context.signal)
    try {
      return await this.#callAs(context)(group, method, Buffer.from(bytes), deadline.signal)
    } catch (error) {
      throw error instanceof BrokerError ? explainCancellation(error, deadline) : error
    } finally {
      deadline.close()
    }
  }

  #remote(context: CallContext): RemoteLedgers {
    return new RemoteLedgers(this.#locator, this.#callAs(context), this.#options.clock)
  }

  #callAs(context: CallContext): CallGroup {
    const { links, identityOf } = this.#options
    // Authenticated once, when the call starts: a stream outlives the signature in its headers.
    const identity = identityOf(context)
    return async (group, method, request, signal) =>
      bufferOf(
        group === links.ownGroup
          ? await this.#runHere(method, context, request)
          : await links.callMethod(group, PREFIX + method, request, identity, signal),
      )
  }

  /** Runs a unary method for this group's ledgers. Throws `BrokerError`. */
  async #runHere(name: string, context: CallContext, bytes: Buffer): Promise<Uint8Array> {
    const method = this.#local.find(({ path }) => path === PREFIX + name)
    if (method?.type !== 'unary')
      throw new BrokerError('NOT_IMPLEMENTED', `${name} is not a unary ledger call`)
    try {
      const reply = await method.handle(context, bytes)
      if (name !== 'Status') return reply
      return statuses.encode({
        ...statuses.decode(bufferOf(reply)),
        brokerGroup: this.#options.links.ownGroup,
      })
    } catch (error) {
      if (!(error instanceof GrpcFailure)) throw error
      throw brokerErrorOf(error.code, error.message, (key) => error.metadata[key], error)
    }
  }

  #dueMono({ deadlineMono }: CallContext): number {
    return dueMonoOf(deadlineMono, this.#options.clock.mono())
  }
}
