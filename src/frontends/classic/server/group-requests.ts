/**
 * Runs Remoting requests within the broker group: `leader` handlers on the leader, through elections and under the same
 * request key, and `member` handlers on any member. It is both the calling and the answering side.
 */
import type { AccessControl } from '../../../auth/access-control.ts'
import { nodeId, type NodeId } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import { asBrokerError } from '../../../base/health/defects.ts'
import type { Clock } from '../../../base/ports.ts'
import type { Signal } from '../../../base/signal.ts'
import { Admission } from '../../../routing/admission.ts'
import { type Call, CLIENT_CALL_MS_MAX } from '../../../routing/calls/call.ts'
import type { Calls } from '../../../routing/calls/calls.ts'
import type { Leadership } from '../../../routing/cluster.ts'
import { Deadline, DeadlineExceeded } from '../../../routing/deadline.ts'
import { RequestKeys } from '../../../routing/request-keys.ts'
import { isRetryable } from '../../../routing/retry.ts'
import { type RoutedHead, Router } from '../../../routing/router.ts'
import type { WaitingReceives } from '../../../rpc/limits/waiting-receives.ts'
import type { Members } from '../api.ts'
import { bodyOf, type Command, commandOf, type Reply, type Request } from '../codec/command.ts'
import { checkFields } from '../codec/field-rules.ts'
import { chunksOf, decodeFrame, encodeHead } from '../codec/frame.ts'
import { requestName } from '../codes.ts'
import { Caller } from './access.ts'
import { type CallFacts, REQUEST_MS, RunningCall } from './call.ts'
import {
  decodeBatch,
  decodeResults,
  encodeBatch,
  encodeResults,
  type Forwarded,
  type Result,
} from './forward-codec.ts'
import { type HandlerTable, unsupported } from './handler-table.ts'
import { OrderedLanes } from './ordered-lanes.ts'
import { outcomeOf } from './status.ts'

export interface GroupRequestsOptions {
  readonly ownId: NodeId
  readonly members: () => readonly NodeId[]
  readonly cluster: Leadership
  readonly calls: Calls
  readonly handlers: HandlerTable
  readonly access: AccessControl | undefined
  readonly waitingReceives?: WaitingReceives
  readonly clock: Clock
}

interface Pending {
  readonly call: RunningCall
  readonly command: Command
  readonly settle: (result: Result) => void
  isSettled: boolean
  /** An attempt may have taken effect. */
  isUnknown: boolean
}

/** The server has admitted the requests already, so a batch counts no bytes. */
interface Batch {
  readonly byteLength: 0
  readonly requests: readonly Pending[]
}

const NO_PEER = { host: '', port: 0 }
/** A leader is given this much less time, so that its answer arrives before the entry member gives up. */
const RESERVE_MS = 50
/**
 * When a batch times out, so do its requests with less time left than this. Forwarding the rest again for each deadline
 * would multiply the load on a leader that is already too slow.
 */
const RETRY_MS_MIN = 300
const EXPIRED_IN_LANE = new BrokerError(
  'BUSY',
  'flow limit: the request expired behind earlier requests of its connection, try again later',
)

/** The sender encodes the batch, because a request that cannot be encoded fails alone (forward-codec.ts). */
const LEADER_CALL: Call<readonly Uint8Array[], readonly Result[]> = {
  name: 'remotingToLeader',
  address: { envelope: 'peer', id: 17 },
  request: { encode: (chunks) => chunks, decode: (bytes) => [bytes] },
  reply: { encode: encodeResults, decode: decodeResults },
  target: 'leader',
  permission: 'peer',
  repeatable: true,
  timeoutMs: CLIENT_CALL_MS_MAX,
  charges: 'requestAndReply',
}

/** The request is one Remoting frame, and the reply has one result. */
const MEMBER_CALL: Call<Request, readonly Result[]> = {
  name: 'remotingToMember',
  address: { envelope: 'peer', id: 18 },
  request: {
    encode: (request) => [encodeHead(request, 0, 0, 'json'), ...chunksOf(request)],
    decode: (body) => decodeFrame(bodyOf({ body })),
  },
  reply: LEADER_CALL.reply,
  target: 'member',
  permission: 'peer',
  repeatable: false,
  timeoutMs: REQUEST_MS,
}

export class GroupRequests implements Members {
  readonly ownId: NodeId
  readonly keys = new RequestKeys()
  readonly #options: GroupRequestsOptions
  readonly #router: Router<RoutedHead, Batch, void>
  readonly #unlimited = new Admission(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY)
  readonly #lanes = new WeakMap<object, OrderedLanes<Pending>>()
  readonly #deadlines = new Set<Deadline>()
  #isClosed = false

  constructor(options: GroupRequestsOptions) {
    this.ownId = options.ownId
    this.#options = options
    const { cluster, calls, clock } = options
    calls.serve(LEADER_CALL, (body, signal) => this.#answerAsLeader(bodyOf({ body }), signal))
    calls.serve(MEMBER_CALL, async (request, signal, from) => [
      await this.#handleAsMember(nodeId(from.id), commandOf(request), signal),
    ])
    this.#router = new Router<RoutedHead, Batch, void>({
      clock,
      cluster: {
        leaderPlace: () => cluster.leaderPlace(),
        leaderChange: (signal) => cluster.leaderChange(signal),
        callLeader: (head, batch, signal) => this.#forward(head, batch, signal),
      },
      runHere: async (_head, batch) => {
        const open = batch.requests.filter(({ isSettled }) => !isSettled)
        settle(open, await Promise.all(open.map(({ call, command }) => this.#handle(call, command))))
      },
    })
  }

  /** Runs the `leader` handler for a call. Requests keep their order within one `connection`. Throws `BrokerError`. */
  route(call: RunningCall, command: Command, connection: object): Promise<Reply> {
    return this.#isReceive(command)
      ? this.#charge(call, command, () => this.#route(call, command, connection))
      : this.#route(call, command, connection)
  }

  #isReceive({ code }: Command): boolean {
    return this.#options.handlers.leader.get(code)?.emptyPoll !== undefined
  }

  /** A pull or pop names no client, so its connection stands for one. */
  #charge<T>({ caller, peer }: RunningCall, command: Command, run: () => Promise<T>): Promise<T> {
    const user = caller?.isEnforced === true ? (caller.principal?.name ?? '') : ''
    const owner = { user, clientId: `${peer.host}:${peer.port}` }
    return this.#options.waitingReceives?.during(owner, sizeOf(command), run) ?? run()
  }

  #route(call: RunningCall, command: Command, connection: object): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const handler = this.#options.handlers.leader.get(command.code)
      if (handler === undefined) throw unsupported(command.code)
      const settle = (result: Result): void =>
        result instanceof BrokerError ? reject(result) : resolve(result)
      const pending: Pending = { call, command, settle, isSettled: false, isUnknown: false }
      if (handler.orderKey !== undefined) this.#lanesOf(connection).add(handler.orderKey(command), pending)
      else void this.#run([pending], handler.emptyPoll === undefined ? undefined : call.signal)
    })
  }

  async toLeader(request: Request, timeoutMs = REQUEST_MS): Promise<Reply> {
    const call = this.#ownCall(timeoutMs)
    try {
      return await this.route(call, commandOf(request), this)
    } finally {
      call.finish()
    }
  }

  async toMember(member: NodeId, request: Request, timeoutMs = REQUEST_MS): Promise<Reply> {
    const [result] = await this.#options.calls.toMember(MEMBER_CALL, member, request, { timeoutMs })
    if (result === undefined || result instanceof BrokerError) throw result ?? noResult()
    return {
      code: result.code,
      remark: result.remark,
      fields: commandOf(result).fields,
      body: bodyOf(result),
    }
  }

  async toMembers(request: Request, timeoutMs = REQUEST_MS): Promise<ReadonlyMap<NodeId, Reply>> {
    const replies = new Map<NodeId, Reply>()
    const ask = async (member: NodeId): Promise<void> => {
      try {
        replies.set(member, await this.toMember(member, request, timeoutMs))
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
      }
    }
    await Promise.all([...new Set([this.ownId, ...this.#options.members()])].map(ask))
    return replies
  }

  async #answerAsLeader(bytes: Uint8Array, signal: Signal): Promise<readonly Result[]> {
    const { cluster, clock } = this.#options
    if (cluster.leaderPlace() !== 'here') throw new BrokerError('NOT_LEADER', 'this member does not lead')
    const { remainingMs, requests } = decodeBatch(bytes)
    const dueMono = clock.mono() + remainingMs
    const run = (request: Forwarded): Promise<Result> => {
      const call = new RunningCall({ ...request, caller: this.#callerOf(request), dueMono }, clock, signal)
      const { command } = request
      const result = this.#isReceive(command)
        ? this.#charge(call, command, () => this.#handle(call, command)).catch(outcomeOf)
        : this.#handle(call, command)
      return result.finally(() => call.finish())
    }
    return Promise.all(requests.map(run))
  }

  /** Ends the requests that wait for a leader, and refuses new ones. */
  close(): void {
    this.#isClosed = true
    for (const deadline of this.#deadlines) deadline.abandon()
  }

  #ownCall(timeoutMs: number): RunningCall {
    const { clock } = this.#options
    const facts: CallFacts = {
      peer: NO_PEER,
      listener: 'main',
      requestKey: this.keys.next(),
      caller: undefined,
      isConfined: false,
      dueMono: clock.mono() + timeoutMs,
    }
    return new RunningCall(facts, clock)
  }

  #lanesOf(connection: object): OrderedLanes<Pending> {
    let lanes = this.#lanes.get(connection)
    if (lanes === undefined) {
      lanes = new OrderedLanes((batch) => this.#run(this.#shedExpired(batch), undefined))
      this.#lanes.set(connection, lanes)
    }
    return lanes
  }

  /** Refuses the requests that expired while they waited behind earlier batches, and returns the others. */
  #shedExpired(batch: readonly Pending[]): readonly Pending[] {
    const now = this.#options.clock.mono()
    for (const request of batch) if (request.call.dueMono <= now) finish(request, EXPIRED_IN_LANE)
    return batch.filter(({ isSettled }) => !isSettled)
  }

  /** Settles every request. The batch has one timer, for the earliest deadline; the other requests go on after it. */
  async #run(batch: readonly Pending[], client: Signal | undefined): Promise<void> {
    for (
      let requests = batch;
      requests.length > 0;
      requests = requests.filter(({ isSettled }) => !isSettled)
    ) {
      let dueMono = Number.POSITIVE_INFINITY
      for (const { call } of requests) dueMono = Math.min(dueMono, call.dueMono)
      const deadline = new Deadline(this.#options.clock, dueMono, client)
      this.#deadlines.add(deadline)
      if (this.#isClosed) deadline.abandon()
      try {
        await this.#router.call({
          head: { method: requestName(requests[0]?.command.code ?? 0), remainingMs: 0 },
          request: { byteLength: 0, requests },
          deadline,
          reserveMs: RESERVE_MS,
          admission: this.#unlimited,
          repeatable: true,
          abortable: false,
        })
      } catch (thrown) {
        const error = asBrokerError(thrown)
        const isTimeout = deadline.over instanceof DeadlineExceeded
        const lastDueMono = this.#options.clock.mono() + RETRY_MS_MIN
        for (const request of requests) {
          request.isUnknown ||= error.outcome === 'unknown'
          if (!isTimeout || request.call.dueMono <= lastDueMono) finish(request, error)
        }
      } finally {
        this.#deadlines.delete(deadline)
        deadline.close()
      }
    }
  }

  async #forward({ remainingMs }: RoutedHead, batch: Batch, signal: Signal): Promise<void> {
    // A request without an order key is alone in its batch.
    const command = batch.requests[0]?.command
    const references = command && this.#options.handlers.leader.get(command.code)?.references
    const chunks = encodeBatch(
      remainingMs,
      batch.requests.filter(({ isSettled }) => !isSettled),
      finish,
      references?.isWanted(),
    )
    const open = batch.requests.filter(({ isSettled }) => !isSettled)
    let results: readonly Result[]
    try {
      results = await this.#options.calls.forward(LEADER_CALL, chunks, { signal })
      const [reply] = results
      if (command && references && reply && !(reply instanceof BrokerError))
        results = [await references.resolve(command, reply, signal)]
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      if (error.outcome === 'unknown') for (const request of open) request.isUnknown = true
      if (error.code !== 'NOT_IMPLEMENTED') throw error
      throw new BrokerError(
        'LIMIT_REACHED',
        'classic clients are not served until all members are upgraded',
        { cause: error },
      )
    }
    settle(open, results)
  }

  #callerOf({ identity, peer, command }: Forwarded): Caller | undefined {
    const { access } = this.#options
    if (identity === undefined || access === undefined || access.mode === 'off') return undefined
    const principal = access.recognize({ group: '', address: peer.host, ...identity })
    return new Caller(access, principal, peer.host, command.code)
  }

  async #handle(call: RunningCall, command: Command): Promise<Result> {
    try {
      // A member of an older version forwards requests unchecked.
      if (command !== call.checked) checkFields(command)
      return await (this.#options.handlers.leader.get(command.code)?.handle(call, command) ??
        unsupported(command.code))
    } catch (error) {
      return outcomeOf(error)
    }
  }

  async #handleAsMember(from: NodeId, command: Command, signal: Signal): Promise<Result> {
    try {
      return await (this.#options.handlers.member.get(command.code)?.handle({ from, signal }, command) ??
        unsupported(command.code))
    } catch (error) {
      return outcomeOf(error)
    }
  }
}

/** Settles the requests that have a final result. Throws, for the router to retry the others, if there are any. */
function settle(requests: readonly Pending[], results: readonly Result[]): void {
  let retried: BrokerError | undefined
  for (const [i, request] of requests.entries()) {
    const result = results[i] ?? noResult()
    if (isRetryable(result)) {
      request.isUnknown ||= result.outcome === 'unknown'
      if (retried?.outcome !== 'unknown') retried = result
    } else {
      finish(request, result)
    }
  }
  if (retried !== undefined) throw retried
}

/** A refusal of the last attempt says nothing about an earlier one. */
function finish(request: Pending, result: Result): void {
  if (request.isSettled) return
  request.isSettled = true
  const isDoubtful = request.isUnknown && result instanceof BrokerError && result.outcome === 'none'
  request.settle(
    isDoubtful ? new BrokerError(result.code, result.message, { outcome: 'unknown', cause: result }) : result,
  )
}

/** The size of a request, whichever encoding its header had. */
function sizeOf({ fields, remark, body }: Command): number {
  let size = remark.length + body.byteLength
  for (const name in fields) size += name.length + (fields[name]?.length ?? 0)
  return size
}

function noResult(): BrokerError {
  return new BrokerError('NO_LEADER', 'the other member sent no result', { outcome: 'unknown' })
}
