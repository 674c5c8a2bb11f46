/** One run of a consumer of each protocol in the diagnosis ring. Each finishes what it holds before it stops. */
import { Device } from '../../../../jepsen-like/clients/mqtt-device.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { Aborter } from '../../../../src/base/signal.ts'
import { parseFilter } from '../../../../src/broker/filter/parse-filter.ts'
import { WorkerTable } from '../../../../src/core/worker-table.ts'
import { acknowledge, receive } from '../../../../src/frontends/http/consume.ts'
import { HttpError } from '../../../../src/frontends/http/errors.ts'
import type { RestCall } from '../../../../src/frontends/http/rest-call.ts'
import { ServiceCalls } from '../../../../src/frontends/http/service-calls.ts'
import type { Message } from '../../../../src/rpc/generated/apache-definition.ts'
import { ClientType, Code, LiteSubscriptionAction } from '../../../../src/rpc/generated/apache-enums.ts'
import { ACCEPTED } from '../../../support/clients/amqp-client.ts'
import { withConnection } from '../clients/amqp-connection.ts'
import { classicMember } from '../clients/classic-session.ts'
import type { Application } from '../client/application.ts'
import { Channel } from '../client/channel.ts'
import type { DiagnosisOracle } from './diagnosis-oracle.ts'
import type { Protocol, Subject } from './diagnosis-plan.ts'
import type { Service } from '../member/member.ts'
import { keyOf, keysIn } from '../clients/messages.ts'
import type { World } from '../sites/world.ts'
import { stub } from '../checks/status.ts'

export const QUEUE_COUNT = 2
/** The message groups of a FIFO topic, and the lite topics of a LITE one. */
export const LANES = ['a', 'b', 'c']
const BATCH_SIZE = 3
const POLL_MS = 5_000
const RETRY_MS = 500
const HEARTBEAT_MS = 5_000
/** Longer than any handler. */
const INVISIBLE_MS = 60_000
const RENEWAL_MS = 8_000
const EVERYTHING = { type: 1, expression: '*' }

export interface Run {
  readonly world: World
  readonly oracle: DiagnosisOracle
  /** A new program, which is closed after the run. */
  readonly application: Application
  /** The time that each batch takes. */
  readonly handlerMs: number
  readonly stop: AbortSignal
}

export const CONSUMERS: Readonly<Record<Protocol, (run: Run) => Promise<void>>> = {
  run: runHandlers,
  single: receiveSingly,
  bare: (run) => receiveByGrpc(run, new GrpcCalls(run)),
  stream: receiveWithStream,
  http: receiveByHttp,
  pull: pullByGrpc,
  classic: (run) => asClassicMember(run, pullAsClassic),
  pop: (run) => asClassicMember(run, pop),
  amqp: receiveByAmqp,
  mqtt: receiveByMqtt,
  share: receiveByMqtt,
  lite: receiveLiteTopics,
}

/** Reports a batch, and takes the time of its handler. The caller acknowledges the batch, and calls the result if that succeeds. */
async function handle({ oracle, application, handlerMs }: Run, keys: readonly string[]): Promise<() => void> {
  const finish = oracle.delivered(keys)
  if (keys.length > 0) await application.process.sleep(handlerMs)
  return finish()
}

async function runHandlers(run: Run): Promise<void> {
  const { topic, name: group } = run.oracle.subject
  const confirmations: (() => void)[] = []
  await run.application.client
    .consumer({ topic, group })
    .run(async ({ body }) => void confirmations.push(await handle(run, keysIn(body))), { signal: run.stop })
  for (const confirm of confirmations) confirm()
}

async function receiveSingly(run: Run): Promise<void> {
  const { application, oracle, stop } = run
  const { topic, name: group } = oracle.subject
  const consumer = application.client.consumer({ topic, group, invisibleMs: INVISIBLE_MS })
  while (!stop.aborted) {
    const batch = await application.attempt(
      () => consumer.receive({ batchSize: BATCH_SIZE, waitMs: POLL_MS }),
      'FORBIDDEN',
    )
    if (batch === undefined) await application.process.sleep(RETRY_MS)
    const confirm = await handle(run, batch?.flatMap(({ body }) => keysIn(body)) ?? [])
    const acks = (batch ?? []).map((one) =>
      application.attempt(() => one.ack().then(() => true), 'INVALID_RECEIPT_HANDLE'),
    )
    if ((await Promise.all(acks)).every(Boolean)) confirm()
  }
}

interface GrpcItem {
  readonly status?: { readonly code: number }
  readonly message?: Message
  readonly offset?: number
  readonly nextOffset?: number
  readonly receiptHandle?: string
}

/** A connection to one member, which is replaced after a failure. */
class GrpcCalls {
  readonly #run: Run
  #channel: Channel | undefined

  constructor(run: Run) {
    this.#run = run
  }

  /** Returns no item if the call fails. */
  async call(name: string, request: object, staysOpen = false): Promise<readonly GrpcItem[]> {
    const { scene, process, prng } = this.#run.application
    const channel = (this.#channel ??= new Channel(scene.network, process, prng.pick(scene.hosts)))
    const metadata = { 'x-mq-client-id': `${process.name}-grpc` }
    const options = { timeoutMs: staysOpen ? 600_000 : POLL_MS + 3_000, metadata, staysOpen }
    try {
      return await channel.services.messaging.collect(stub(name), stub(request), options)
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      if (this.#channel === channel) this.close()
      await process.sleep(RETRY_MS)
      return []
    }
  }

  close(): void {
    this.#channel?.services.close()
    this.#channel = undefined
  }
}

/** Some consumers ask for a long invisible time, and the others renew a short one. */
async function receiveByGrpc(run: Run, calls: GrpcCalls): Promise<void> {
  const { prng, process } = run.application
  const { topic, group } = resourcesOf(run.oracle.subject)
  const renews = prng.chance(0.5)
  const silenceMsMax = renews ? RENEWAL_MS : INVISIBLE_MS
  const invisibleDuration = durationOf(renews ? 2 * RENEWAL_MS : INVISIBLE_MS)
  while (!run.stop.aborted) {
    const items = await calls.call('ReceiveMessage', {
      group,
      messageQueue: { topic },
      filterExpression: EVERYTHING,
      batchSize: BATCH_SIZE,
      invisibleDuration,
      longPollingTimeout: durationOf(POLL_MS),
    })
    const messages = items.flatMap(({ message }) => message ?? [])
    const entries = messages.map(({ systemProperties }) => ({ ...systemProperties }))
    const finish = run.oracle.delivered(messages.flatMap(({ body }) => keysIn(body)))
    let leftMs = messages.length === 0 ? 0 : run.handlerMs
    for (; leftMs > silenceMsMax; leftMs -= RENEWAL_MS) {
      await process.sleep(RENEWAL_MS)
      for (const entry of entries) {
        const [reply] = await calls.call('ChangeInvisibleDuration', {
          topic,
          group,
          ...entry,
          invisibleDuration,
        })
        entry.receiptHandle = reply?.receiptHandle ?? entry.receiptHandle
      }
    }
    await process.sleep(messages.length === 0 ? RETRY_MS : leftMs)
    const confirm = finish()
    if (entries.length > 0 && isOk(await calls.call('AckMessage', { topic, group, entries }))) confirm()
  }
  calls.close()
}

/** As behind a load balancer, the stream and the other calls can reach different members. */
async function receiveWithStream(run: Run): Promise<void> {
  const { topic, group } = resourcesOf(run.oracle.subject)
  const subscription = { group, subscriptions: [{ topic, expression: EVERYTHING }] }
  const settings = { clientType: ClientType.SIMPLE_CONSUMER, subscription }
  const stream = new GrpcCalls(run)
  await alongside(
    receiveByGrpc(run, new GrpcCalls(run)).then(() => stream.close()),
    async () => {
      await stream.call('Telemetry', { settings }, true)
      await run.application.process.sleep(RETRY_MS)
    },
  )
}

async function receiveLiteTopics(run: Run): Promise<void> {
  const calls = new GrpcCalls(run)
  const request = {
    ...resourcesOf(run.oracle.subject),
    action: LiteSubscriptionAction.COMPLETE_ADD,
    liteTopicSet: LANES,
  }
  await calls.call('SyncLiteSubscription', request)
  await alongside(receiveByGrpc(run, new GrpcCalls(run)), async () => {
    await calls.call('SyncLiteSubscription', request)
    await run.application.process.sleep(HEARTBEAT_MS)
  })
  calls.close()
}

async function pullByGrpc(run: Run): Promise<void> {
  const { topic, group } = resourcesOf(run.oracle.subject)
  const calls = new GrpcCalls(run)
  const pullQueue = async (id: number): Promise<void> => {
    const queue = { group, messageQueue: { topic, id } }
    const [stored] = await calls.call('GetOffset', queue)
    const code = stored?.status?.code
    if (code !== Code.OK && code !== Code.OFFSET_NOT_FOUND) return run.application.process.sleep(RETRY_MS)
    const items = await calls.call('PullMessage', {
      ...queue,
      offset: stored?.offset ?? 0,
      batchSize: BATCH_SIZE,
      filterExpression: EVERYTHING,
      longPollingTimeout: durationOf(POLL_MS),
    })
    const keys = items.flatMap(({ message }) => (message ? keysIn(message.body) : []))
    if (keys.length === 0) return run.application.process.sleep(RETRY_MS)
    const confirm = await handle(run, keys)
    if (isOk(await calls.call('UpdateOffset', { ...queue, offset: (stored?.offset ?? 0) + keys.length })))
      confirm()
  }
  // A pull claims no message, so only further pulls show a busy consumer. Official clients prefetch like this.
  await alongside(inEachQueue(run, pullQueue), async () => {
    const request = { group, messageQueue: { topic, id: 0 }, filterExpression: EVERYTHING }
    await calls.call('PullMessage', {
      ...request,
      offset: 0,
      batchSize: 1,
      longPollingTimeout: durationOf(0),
    })
    await run.application.process.sleep(HEARTBEAT_MS)
  })
  calls.close()
}

const HTTP_PARTS = new WeakMap<Service, Pick<RestCall, 'service' | 'workers'>>()

/** Each request goes to the same member, until one fails. */
async function receiveByHttp(run: Run): Promise<void> {
  const { scene, prng, process } = run.application
  const { topic, name: group } = run.oracle.subject
  let host = prng.pick(scene.hosts)
  const post = async (action: typeof receive, query: string, body: object): Promise<object | undefined> => {
    const { service } = host.member
    const context = service && {
      metadata: (name: string) => (name === 'x-mq-worker' ? process.name : undefined),
      peer: '10.0.1.1:1',
      deadlineMono: service.clock.mono() + POLL_MS + 3_000,
      signal: new AbortController().signal,
    }
    const call = { context, topic, group, query, body: Buffer.from(JSON.stringify(body)), nowMs: 0 }
    const answer = service && action(stub({ ...httpPartsOf(service), ...call })).catch(ignoreHttpError)
    const result = await Promise.race([answer, host.stopped])
    if (result) return result.json
    host = prng.pick(scene.hosts)
    await process.sleep(RETRY_MS)
    return undefined
  }
  while (!run.stop.aborted) {
    const query = `max=${BATCH_SIZE}&wait=${POLL_MS / 1000}&invisible=${INVISIBLE_MS / 1000}`
    const reply: { messages?: { receipt: string }[] } = (await post(receive, query, {})) ?? {}
    const confirm = await handle(run, keysIn(Buffer.from(JSON.stringify(reply))))
    const receipts = (reply.messages ?? []).map(({ receipt }) => receipt)
    if (receipts.length > 0 && (await post(acknowledge, '', { receipts }))) confirm()
  }
}

/** The simulated members start without the HTTP front end, which loads its handler outside simulated time. */
function httpPartsOf(service: Service): Pick<RestCall, 'service' | 'workers'> {
  const known = HTTP_PARTS.get(service)
  if (known !== undefined) return known
  const core: NonNullable<Service['parts']> = stub(service.parts)
  const parts = { service: new ServiceCalls(core), workers: new WorkerTable(core.ownId, core.clock) }
  core.frontEnds.add({ clients: parts.workers })
  HTTP_PARTS.set(service, parts)
  return parts
}

function ignoreHttpError(error: unknown): undefined {
  if (!(error instanceof HttpError)) throw error
  return undefined
}

async function asClassicMember(run: Run, consume: (run: Run) => Promise<void>): Promise<void> {
  const { topic, name: group } = run.oracle.subject
  const { process } = run.application
  const subscription = { topic, expressionType: 'TAG', expression: '*', version: 1 }
  const heartbeat = (): Promise<unknown> =>
    onLeader(run, ({ broker }) =>
      broker.classic.register(group, classicMember(process.name, false), [subscription]),
    )
  await heartbeat()
  await alongside(consume(run), async () => {
    await heartbeat()
    await process.sleep(HEARTBEAT_MS)
  })
  await onLeader(run, ({ broker }) => broker.classic.unregister(group, process.name))
}

function pullAsClassic(run: Run): Promise<void> {
  const { topic, name: group } = run.oracle.subject
  return inEachQueue(run, async (queueId) => {
    const queue = { topic, queueId }
    const read = await onLeader(run, async ({ broker: { classic }, clock }) => {
      const offset = (await classic.getOffset(group, queue)) ?? 0
      return classic.pull({ ...queue, ...pollOf(clock.mono()), group, offset })
    })
    if (read === undefined || read.messages.length === 0) return run.application.process.sleep(RETRY_MS)
    const confirm = await handle(
      run,
      read.messages.map(({ stored }) => keyOf(stored)),
    )
    const commit = { ...queue, group, offset: read.nextOffset, requestKey: run.world.first.newRequestKey() }
    await onLeader(run, ({ broker }) => broker.classic.commitOffset(commit).then(confirm))
  })
}

async function pop(run: Run): Promise<void> {
  const { topic, name: group, type } = run.oracle.subject
  const { first } = run.world
  const request = {
    group,
    topic,
    invisibleMs: INVISIBLE_MS,
    startsAtOldest: true,
    needsOrder: type === 'FIFO',
  }
  while (!run.stop.aborted) {
    const messages = await onLeader(run, ({ broker, clock }) =>
      broker.classic.pop({ ...request, ...pollOf(clock.mono()), requestKey: first.newRequestKey() }),
    )
    if (messages === undefined || messages.length === 0) {
      await first.sleep(RETRY_MS)
      continue
    }
    const confirm = await handle(
      run,
      messages.map(({ stored }) => keyOf(stored)),
    )
    const ack = {
      requestKey: first.newRequestKey(),
      clientId: '',
      receipts: messages.map(({ receipt }) => receipt),
    }
    await onLeader(run, ({ broker }) => broker.operations.ack(ack).then(confirm))
  }
}

async function receiveByAmqp(run: Run): Promise<void> {
  const { world, application, stop } = run
  const { scene, prng, process } = application
  const address = run.oracle.subject.topic
  do {
    const { amqp: network, place } = world.socketsOf(prng.pick(scene.hosts))
    const context = { cluster: world.first, network, place, prng }
    await withConnection(context, { containerId: process.name }, async (session, connection) => {
      const link = await session.receiver({ address, capabilities: ['queue'] }, { name: address })
      for (
        let hasCredit = false;
        link.detached === undefined && (!stop.aborted || link.messages.length > 0);
      ) {
        if (!hasCredit) link.flow(1)
        hasCredit = !(await connection.poll(1_000, () => link.messages.length > 0))
        for (const { id, bytes } of link.messages.splice(0)) {
          const finish = run.oracle.delivered(keysIn(bytes))
          // Each poll sends a heartbeat.
          for (let leftMs = run.handlerMs; leftMs > 0; leftMs -= HEARTBEAT_MS)
            await connection.poll(Math.min(leftMs, HEARTBEAT_MS), () => false)
          finish()
          session.settle(id, id, ACCEPTED)
          await process.sleep(100)
        }
      }
    })
  } while (!stop.aborted)
}

/** A device acknowledges each message at once. */
async function receiveByMqtt({ world, oracle, application, stop }: Run): Promise<void> {
  const { name, topic, protocol } = oracle.subject
  const { scene, prng, process } = application
  const [clientId, filter] =
    protocol === 'share' ? ['sharer', `$share/${name}/${topic}/a`] : [name, `${topic}/a`]
  do {
    const { mqtt, place } = world.socketsOf(prng.pick(scene.hosts))
    const device = new Device(mqtt, { clientId, version: 5, expirySeconds: 3600, record: () => undefined })
    device.place = place
    device.onMessage = ({ key }) => void oracle.delivered([key])()
    if ((await device.connect()) && (await device.subscribe(filter, 1)))
      while (device.isConnected && !stop.aborted) await process.sleep(RETRY_MS)
    await device.leave('disconnect')
    await process.sleep(RETRY_MS)
  } while (!stop.aborted)
}

async function onLeader<T>({ world }: Run, call: (service: Service) => Promise<T>): Promise<T | undefined> {
  return (await world.call(world.first, undefined, call, 1))?.value
}

async function inEachQueue({ stop }: Run, read: (queueId: number) => Promise<void>): Promise<void> {
  const repeat = async (_: unknown, queueId: number): Promise<void> => {
    while (!stop.aborted) await read(queueId)
  }
  await Promise.all(Array.from({ length: QUEUE_COUNT }, repeat))
}

/** Repeats `round` until `work` has ended. */
async function alongside(work: Promise<void>, round: () => Promise<void>): Promise<void> {
  const state = { isOver: false }
  const repeat = async (): Promise<void> => {
    while (!state.isOver) await round()
  }
  await Promise.all([work.finally(() => (state.isOver = true)), repeat()])
}

function isOk([reply]: readonly GrpcItem[]): boolean {
  return reply?.status?.code === Code.OK
}

function pollOf(mono: number) {
  const filter = parseFilter('tag', '*')
  return { filter, messagesMax: BATCH_SIZE, pollUntilMono: mono + POLL_MS, signal: new Aborter() }
}

function resourcesOf({ topic, name }: Subject): Record<'topic' | 'group', { readonly name: string }> {
  return { topic: { name: topic }, group: { name } }
}

function durationOf(ms: number): { readonly seconds: number; readonly nanos: number } {
  return { seconds: ms / 1000, nanos: 0 }
}
