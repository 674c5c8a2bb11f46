/**
 * Judges the answers of `trace` by the promises of docs/using/queries.md. A trace may say that it lacks events, because
 * it is truncated or has unlogged readers. Whatever else it says must agree with what the clients saw.
 */
import { assert } from '../../../../src/base/assert.ts'
import type { TraceEvent, TraceMessageResponse } from '../../../../src/rpc/generated/query-types.ts'
import { type GroupPlan, GROUPS, hasLanes } from '../clients/catalog.ts'
import type { Reader, Sighting, TraceHistory } from './trace-history.ts'

/** A subscription that no consumer ever uses. */
export const UNUSED_SUBSCRIPTION = { group: 'neverUsed', topic: 'transaction' }

/** The cases that a few seeds must reach between them, by their names in the tally. */
export const TRACE_TARGETS: readonly string[] = [
  ...['grpc', 'pop', 'pull', 'jms', 'mqtt'].map((reader) => `of a ${reader} delivery`),
  ...['normal', 'fifo', 'delay', 'transaction', 'lite', 'priority'].map(
    (topic) => `of a delivery from ${topic}`,
  ),
  ...['waiting', 'done', 'dead', 'uncommitted', 'committed'].map((state) => `state ${state}`),
  'of a delivery to a waiting consumer',
  'of an acknowledgement',
  'of an unused subscription',
].map((name) => `trace ${name}`)

const OFFSET_STATES = ['uncommitted', 'committed', 'retrying']
const FINAL_STATES = ['done', 'dead', 'committed']
const LOGGED_READERS: readonly Reader[] = ['grpc', 'pop', 'jms']
/** A receive that its client has given up may still claim messages for this long. */
const LOST_RECEIVE_MS = 15_000
const UNKNOWN_JMS_GROUP = 'group of closed JMS consumer'

export interface TraceAnswer {
  readonly key: string
  readonly topic: string
  readonly sentMs: number
  readonly askedMs: number
  readonly answeredMs: number
  readonly trace: TraceMessageResponse
}

/** An answer and the clients' knowledge, both for one group. */
interface GroupCase extends TraceAnswer {
  readonly group: string
  /** `undefined` for JMS groups and MQTT subscribers. */
  readonly plan: GroupPlan | undefined
  readonly state: string | undefined
  readonly events: readonly TraceEvent[]
  /** What ended before the question, so that the answer must reflect it. */
  readonly certain: readonly Sighting[]
  /** What began before the answer, so that the answer may reflect it. */
  readonly possible: readonly Sighting[]
  readonly later: readonly Sighting[]
  /** The most deliveries that the broker can have logged. */
  readonly deliveriesMax: number
  readonly expect: (holds: boolean, promise: string) => void
}

/** Fails the run if the answer is wrong. Returns the names of the cases that the answer covers. */
export function judgeTrace(answer: TraceAnswer, history: TraceHistory): Set<string> {
  const { key, topic, trace } = answer
  const seen = history.of(key).filter(({ group }) => isReaderOf(topic, group))
  const named = [...seen, ...trace.groups, ...trace.events].map(({ group }) => group)
  const reached = new Set(trace.truncated ? ['truncated'] : [])
  for (const group of new Set(named)) {
    if (group === '' || group.startsWith(UNKNOWN_JMS_GROUP)) continue
    const one = caseOf(answer, group, seen, history)
    checkNothingInvented(one)
    checkState(one)
    if (!trace.truncated) for (const name of checkNothingMissing(one)) reached.add(name)
    if (one.state !== undefined) reached.add(`state ${one.state}`)
    if (group === UNUSED_SUBSCRIPTION.group) reached.add('of an unused subscription')
  }
  return reached
}

/** The JMS movers copy a key from their input to two other topics. */
function isReaderOf(topic: string, group: string): boolean {
  if (!topic.startsWith('jms')) return true
  return group.startsWith('JMS_QUEUE_') ? group.endsWith(topic) : topic === 'jmsEvents'
}

function caseOf(
  answer: TraceAnswer,
  group: string,
  seen: readonly Sighting[],
  history: TraceHistory,
): GroupCase {
  const { key, topic, sentMs, askedMs, answeredMs, trace } = answer
  const own = seen.filter((one) => one.group === group)
  const possible = own.filter(({ startMs }) => startMs <= answeredMs)
  const events = trace.events.filter((one) => one.group === group)
  const state = trace.groups.find((one) => one.group === group)?.state
  const lost = history
    .lostReceivesOf(group)
    .filter(({ startMs, endMs }) => startMs <= answeredMs && endMs + LOST_RECEIVE_MS >= sentMs)
  // A JMS prefetch counts as a delivery, although the client may never see it.
  const deliveriesMax = group.startsWith('JMS_')
    ? Infinity
    : deliveriesIn(possible, LOGGED_READERS).length + lost.length
  return {
    ...answer,
    group,
    plan: GROUPS.find(({ name }) => name === group),
    state,
    events,
    certain: own.filter(({ endMs }) => endMs < askedMs),
    possible,
    later: own.filter(({ startMs }) => startMs > answeredMs),
    deliveriesMax,
    expect: (holds, promise) => {
      if (holds) return
      const { truncated, unloggedReaders } = trace
      const told = events.map(({ type, attempt, atMs }) => `${type} ${attempt} at ${atMs % 1e6}`)
      const saw = own.map((one) => Object.values(one).join(' '))
      assert(false, promise, {
        key,
        topic,
        group,
        sentMs,
        askedMs,
        state,
        truncated,
        unloggedReaders,
        told,
        saw,
      })
    },
  }
}

function checkNothingMissing({ trace, topic, sentMs, events, certain, expect }: GroupCase): string[] {
  const reached: string[] = []
  const delivered = deliveriesIn(certain, LOGGED_READERS)
  const unnamed = trace.events.filter(({ group }) => group.startsWith(UNKNOWN_JMS_GROUP))
  expect(countOf([...events, ...unnamed], 'delivered') >= delivered.length, 'a trace has every delivery')
  for (const { reader, attempt, startMs } of delivered) {
    const isNumbered = events.some((event) => event.type === 'delivered' && event.attempt === attempt)
    expect(attempt === undefined || isNumbered, 'a trace has the attempt of every delivery')
    reached.push(`of a ${reader} delivery`, `of a delivery from ${topic}`)
    if (reader === 'grpc' && startMs < sentMs) reached.push('of a delivery to a waiting consumer')
  }
  const isJms = delivered.some(({ reader }) => reader === 'jms')
  for (const ack of certain) {
    if (ack.type !== 'acked' || (ack.attempt === undefined && !isJms)) continue
    const isTold = events.some(
      ({ type, attempt }) => type === 'acked' && attempt === (ack.attempt ?? attempt),
    )
    expect(isTold, 'a trace has every acknowledgement')
    reached.push('of an acknowledgement')
  }
  if (countOf(certain, 'dead') > 0) {
    expect(countOf(events, 'dead') > 0, 'a trace has every dead letter')
    reached.push('of a dead letter')
  }
  for (const { reader } of deliveriesIn(certain, ['pull', 'mqtt'])) {
    expect(
      !trace.eventsComplete && trace.unloggedReaders.includes(reader),
      'a trace names its unlogged readers',
    )
    reached.push(`of a ${reader} delivery`)
  }
  return reached
}

function checkNothingInvented({ plan, events, possible, deliveriesMax, expect }: GroupCase): void {
  expect(countOf(events, 'delivered') <= deliveriesMax, 'a trace invents no delivery')
  expect(countOf(events, 'acked') <= countOf(possible, 'acked'), 'a trace invents no acknowledgement')
  const isClassic = plan?.protocol !== undefined
  expect(
    isClassic || countOf(events, 'committed') + countOf(events, 'sentBack') === 0,
    'a trace invents no classic consumer',
  )
}

function checkState({ plan, state, certain, possible, later, deliveriesMax, expect }: GroupCase): void {
  const delivered = deliveriesIn(certain, [...LOGGED_READERS, 'pull'])
  if (state === undefined)
    return expect(delivered.length === 0, 'a trace has every group that got the message')
  expect(
    plan?.protocol !== undefined || !OFFSET_STATES.includes(state),
    'only a classic group has the state of an offset',
  )
  if (state === 'inFlight' || state === 'visible')
    expect(deliveriesMax > 0, 'a message in flight was delivered')
  if (state === 'dead')
    expect(deliveriesMax + deliveriesIn(possible, ['pull']).length > 0, 'a dead letter was delivered')
  // A group that changes its protocol starts again at its committed offset.
  if (state === 'waiting' && plan?.protocol !== 'switching')
    expect(delivered.length === 0, 'a waiting message was not delivered')
  // A FIFO group gets acknowledged messages again if an earlier one returns, and a classic group if a commit is lost.
  const mayRepeat = plan?.fifo === true || plan?.protocol !== undefined
  if (countOf(certain, 'acked') > 0 && !mayRepeat) expect(state === 'done', 'an acknowledged message is done')
  if (countOf(certain, 'dead') > 0 && plan?.protocol === undefined)
    expect(state === 'dead', 'a dead letter is dead')
  const returns = deliveriesIn(later, ['grpc', 'pop', 'pull']).length > 0
  // A queue with lanes rewinds when classic consumers take it over.
  const mayRewind = plan?.protocol === 'switching' && hasLanes(plan)
  if (FINAL_STATES.includes(state) && plan?.fifo !== true && !mayRewind)
    expect(!returns, 'a finished message is not delivered again')
}

function deliveriesIn(
  sightings: readonly Sighting[],
  readers: readonly Reader[],
): (Sighting & { type: 'delivered' })[] {
  return sightings.filter((one) => one.type === 'delivered').filter(({ reader }) => readers.includes(reader))
}

function countOf(items: readonly { readonly type: string }[], type: string): number {
  return items.filter((one) => one.type === type).length
}
