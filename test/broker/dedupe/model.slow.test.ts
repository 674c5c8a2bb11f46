/**
 * Compares deduplication by the leader with deduplication in `apply`. A machine at level 11 is given each whole request
 * at the moment when the leader's log applies what is left of it, or when the leader answers it without an entry.
 */
import { expect, test } from 'vitest'
import { SENDS_CLOSED_KEY } from '../../../src/base/attributes/settings.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { DEDUPE_MS } from '../../../src/base/limits.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { Command, Reply } from '../../../src/broker/machine/commands.ts'
import { LEADER_DEDUPE_LEVEL } from '../../../src/broker/machine/levels.ts'
import { stagedPointers } from '../../../src/broker/machine/queue/staged-pointers.ts'
import { STORED_HEADER_BYTES } from '../../../src/broker/machine/queue/stored-message.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { Harness, START_MS } from '../machine/support/harness.ts'
import { delayedMessage, requestKey, sendOf, storedMessage } from '../machine/support/messages.ts'
import { SteppedLeader } from './support.ts'

const FIRST_SEED = Number(process.env['PROPERTY_SEED'] ?? 1)
const RUNS = 6
const STEPS = 600
const QUEUES = 3

class World {
  readonly leader = new SteppedLeader(withTopics())
  readonly reference = withTopics()
  readonly seen = { withoutEntry: 0, partlyRepeated: 0, refused: 0, unknown: 0, reads: 0 }
  readonly #prng: Prng
  readonly #sent: Command[] = []
  readonly #calls: Promise<void>[] = []
  /** The two logs differ, and so do the positions that name a transaction. */
  readonly #transactions = new Map<number, number>()
  #ids = 0

  constructor(seed: number) {
    this.#prng = new Prng(seed)
  }

  async run(): Promise<void> {
    const { leader, reference } = this
    const activatedAt = this.#prng.below(STEPS / 3)
    for (let step = 0; step < STEPS; step++) {
      if (step === activatedAt) leader.harness.one({ type: 'activate', level: LEADER_DEDUPE_LEVEL })
      await this.#step(step)
      await settle()
    }
    await leader.finish()
    await Promise.all(this.#calls)
    const { machine } = leader.harness
    expect(machine.level).toBe(LEADER_DEDUPE_LEVEL)
    expect(contentsOf(leader.harness)).toEqual(contentsOf(reference))
    expect(machine.faults()).toEqual([])
    expect(leader.harness.reload().digests().applied).toEqual(machine.digests().applied)
  }

  async #step(step: number): Promise<void> {
    const { leader, reference } = this
    const prng = this.#prng
    const draw = prng.below(100)
    leader.isBusy = prng.chance(0.03)
    if (draw < 55) this.#call(this.#request())
    else if (draw < 75) leader.commit(prng.below(leader.queued.length + 1))
    else if (draw < 83) {
      this.seen.reads += leader.reads.length
      for (const read of leader.reads.splice(prng.below(leader.reads.length + 1))) read()
    } else if (draw < 90) leader.harness.drain()
    else if (draw < 93) {
      leader.loseLeadership(prng.below(leader.queued.length + 1))
      await settle()
      leader.leading = true
    } else if (draw < 94) await leader.restart()
    else if (draw < 97) {
      const value = prng.chance(0.25) ? 1 : undefined
      const changes = [{ scope: 'group', name: '', key: SENDS_CLOSED_KEY, value }] as const
      this.#call({ type: 'changeSettings', request: requestKey(step), changes })
    } else {
      // The leader checks a message before its entry is stamped, so time passes only between requests.
      await leader.finish()
      reference.nowMs = leader.harness.nowMs += prng.pick([
        1,
        DEDUPE_MS / 4,
        DEDUPE_MS / 2,
        DEDUPE_MS / 2 - 1,
      ])
    }
  }

  #request(): Command {
    const prng = this.#prng
    if (this.#sent.length > 0 && prng.chance(0.35))
      return prng.pick(prng.chance(0.5) ? this.#sent.slice(-4) : this.#sent)
    const topicId = prng.below(3, 1)
    const queueId = prng.below(QUEUES)
    const isMixed = prng.chance(0.4)
    const messages = Array.from({ length: prng.pick([1, 1, 3, 24]) }, () =>
      this.#message(
        isMixed && prng.chance(0.3) ? Math.max(0, this.#ids - prng.below(prng.pick([4, 400]))) : ++this.#ids,
      ),
    )
    const send = sendOf(topicId, messages)
    const firstHeader = send.messages.subarray(0, STORED_HEADER_BYTES)
    const pointers = stagedPointers(storedMessage(0), 0)
    const command = prng.pick<Command>([
      send,
      send,
      { ...send, type: 'sendToQueue', queueId },
      { type: 'appendStaged', topicId, queueId, firstHeader, pointers },
    ])
    this.#sent.push(command)
    return command
  }

  #message(id: number): Uint8Array {
    const body = this.#prng.chance(0.05) ? 'other' : 'usual'
    if (id % 7 === 0) return delayedMessage(id, START_MS + 10 * DEDUPE_MS, body)
    return id % 7 === 1 ? storedMessage(id, body, { messageType: 4, value: 1000 }) : storedMessage(id, body)
  }

  #call(command: Command): void {
    const { harness } = this.leader
    // The log of an earlier release has every send.
    if (harness.machine.level < LEADER_DEDUPE_LEVEL)
      return this.#compare(harness.one(command), this.reference.one(command))
    let expected: Reply | undefined
    const answered = (reply: Reply): void => {
      if (expected === undefined) this.seen.withoutEntry++
      else if (reply.type === 'refused') this.seen.refused++
      else if (reply.type === 'sent' && reply.messages.some(({ repeated }) => repeated))
        this.seen.partlyRepeated++
      this.#compare(reply, expected ?? this.reference.one(command))
    }
    const failed = (error: unknown): void => {
      if (!(error instanceof BrokerError)) throw error
      if (error.outcome === 'unknown') this.seen.unknown++
      else expect(expected).toBeUndefined()
    }
    const call = this.leader
      .propose(command, () => void (expected = this.reference.one(command)))
      .then(answered, failed)
    call.catch(() => undefined)
    this.#calls.push(call)
  }

  #compare(reply: Reply, expected: Reply): void {
    if (reply.type !== 'sent' || expected.type !== 'sent') return expect(reply).toEqual(expected)
    const renamed = reply.messages.map(({ transaction, ...sent }, at) => {
      if (transaction === undefined) return sent
      if (!this.#transactions.has(transaction))
        this.#transactions.set(transaction, expected.messages[at]?.transaction ?? -1)
      return { ...sent, transaction: this.#transactions.get(transaction) }
    })
    expect(renamed).toEqual(expected.messages)
  }
}

function withTopics(): Harness {
  const harness = new Harness()
  harness.apply([
    { type: 'activate', level: LEADER_DEDUPE_LEVEL - 1 },
    { type: 'createTopic', name: 'one', messageType: 1, queueCount: QUEUES },
    { type: 'createTopic', name: 'two', messageType: 1, queueCount: QUEUES },
  ])
  return harness
}

/** The identities of the messages in each queue, and the numbers of timers and transactions. */
function contentsOf(harness: Harness): unknown {
  const { machine } = harness
  const queues = Array.from({ length: 2 * QUEUES }, (_, at) =>
    Array.from({ length: machine.queue(at + 1)?.nextOffset ?? 0 }, (_, offset) =>
      harness
        .bytesAt(harness.pointer(at + 1, offset as never))
        .subarray(4, 16)
        .join(),
    ),
  )
  return { queues, timers: machine.timers.count, transactions: machine.transactionCounts }
}

test('the leader stores and answers exactly what apply did', async () => {
  const worlds = Array.from({ length: RUNS }, (_, run) => new World(FIRST_SEED + run))
  for (const world of worlds) await world.run()
  const unseen = Object.keys(worlds[0]?.seen ?? {}).filter((what) =>
    worlds.every(({ seen }) => Reflect.get(seen, what) === 0),
  )
  expect(unseen).toEqual([])
}, 120_000)
