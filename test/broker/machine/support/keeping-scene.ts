/** A scene at the newest level whose topic keeps its unconsumed messages. */
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { requestKey, clientHash } from './messages.ts'
import { INVISIBLE_MS, range, Scene, type SceneOptions } from './scene.ts'

export class KeepingScene extends Scene {
  #requests = 50_000

  constructor({
    level = NEWEST_LEVEL,
    keeps = true,
    ...options
  }: SceneOptions & { level?: number; keeps?: boolean } = {}) {
    super(options)
    this.one({ type: 'activate', level })
    if (keeps) this.update({ keepUnconsumed: true })
  }

  update(change: object, name = 'orders'): void {
    this.one({ type: 'updateTopic', name, queueCount: null, permission: null, retentionMs: null, ...change })
  }

  /** Returns the id of a new group that reads `orders`. */
  join(name: string, from = 'earliest'): number {
    this.one({ type: 'createGroup', name, start: { from }, ...plainPolicy(3) })
    return this.one({ type: 'contact', group: name, topicId: 1, timeOffsets: [] }).groupId
  }

  /** Delivers the next `count` messages of queue 1 in one lane, and parks the others before `end`. */
  claimInOrder(count: number, end: number, { queue = 1, orderHash = 7 } = {}) {
    const start = this.machine.consumer(1, queue).cursor
    return this.one({
      ...this.#head(),
      lanes: [],
      cursors: [{ queue, start, end }],
      messages: range(start, end).map((offset) => ({
        queue,
        offset,
        orderHash,
        handedOut: offset < start + count,
      })),
    }).messages
  }

  /** Delivers these messages of the lane, which must be its next ones. */
  claimLane(offsets: readonly number[]) {
    const lanes = [{ key: 7, messages: offsets.map((offset) => ({ queue: 1, offset })) }]
    return this.one({ ...this.#head(), lanes, cursors: [], messages: [] }).messages
  }

  trim(minOffset: number, terms: object = {}): number {
    this.one({ type: 'trim', queues: [{ queue: 1, minOffset, ...terms }], barred: [] })
    return this.machine.queue(1).minOffset
  }

  release(end: number, retentionMs = 0): number {
    this.one({ type: 'releaseKept', queues: [{ queue: 1, end, retentionMs }], barred: [] })
    return this.machine.queue(1).released
  }

  /** Returns the number of bulk steps that it took. */
  reset(offset: number): number {
    this.startReset(offset)
    return this.finishBulk()
  }

  startReset(offset: number): void {
    const queues = this.machine.topicById(1).queues.map((queue) => ({ queue, offset }))
    this.one({ type: 'resetOffsets', request: requestKey(this.#requests++), groupId: 1, queues })
  }

  bulkStep(): void {
    this.one({ type: 'bulkStep', operation: this.machine.bulkOperation, items: this.machine.bulkItems() })
  }

  finishBulk(): number {
    let steps = 0
    for (; this.machine.bulkOperation !== undefined; steps++) this.bulkStep()
    return steps
  }

  /** The parts of a group's balance that are not 0. */
  balance(groupId = 1): object {
    return Object.fromEntries(
      Object.entries(this.machine.balance(groupId)).filter(([, count]) => count !== 0),
    )
  }

  #head() {
    const request = requestKey(this.#requests++)
    const terms = { invisibleMs: INVISIBLE_MS, autoRenew: false }
    return { type: 'claimInOrder', request, client: clientHash(1), groupId: 1, topicId: 1, ...terms }
  }
}
