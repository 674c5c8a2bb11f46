/**
 * Treats a queue as a log: sends that return their offsets, pulls from client-held offsets, and queries of the end
 * offset. Each stored group offset is checked as a linearizable register.
 */
import { BrokerError } from '../../src/base/errors.ts'
import { checkLog } from '../checkers/log.ts'
import { checkRegisters } from '../checkers/registers.ts'
import { createTopic } from '../clients/admin.ts'
import { LightClient, newMessageId } from '../clients/light.ts'
import type { HistoryEvent } from '../history.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { Workers } from './workers.ts'
import { judgeLog } from './judges.ts'
import { LogReader } from './log-reader.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from './workload.ts'

const TOPIC = ownName('offsets')
const READERS = ownName('offsets-readers')
const NORMAL = 1
const SENDERS = 6
const SHARE = 0.15
const PULL_BATCH = 64
const PULL_MS = 500
const LENGTHS_PER_SECOND = 90
/** This many clients read and write one register, and move to the next after `REGISTER_OPERATIONS` successes. */
const REGISTER_CLIENTS = 6
const REGISTER_OPERATIONS = 60
const REGISTER_OPERATIONS_PER_SECOND = 90
/** Register values are queue offsets, so this many messages must exist first. */
const VALUES = 50
const ACKNOWLEDGED_MIN = 50

export const OFFSETS: Workload = {
  name: 'offsets',
  about: 'a queue read by offset, its end, and stored offsets as registers',
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    await createTopic(setting.addresses[0] ?? '', TOPIC, NORMAL, 1)
    const run = new OffsetsRun(setting)
    await run.fill()
    run.start()
    return run
  },
}

class OffsetsRun implements RunningWorkload {
  readonly #workers: Workers
  readonly #reader: LogReader
  /** Successful register operations. Failures do not count, so that a register stays in use across an outage. */
  #answered = 0
  #drained = false

  constructor(setting: WorkloadSetting) {
    this.#workers = new Workers(setting)
    const puller = this.#workers.light(1)
    this.#reader = new LogReader(this.#workers, {
      first: 0,
      operation: (from) => ({ f: 'pull', from }),
      read: (from) => puller.pull(TOPIC, READERS, from, PULL_BATCH, PULL_MS),
    })
  }

  /** Sends the first messages, so that there are offsets to store. */
  async fill(): Promise<void> {
    const client = this.#workers.light(0)
    const process = this.#workers.process()
    for (let n = 0; n < VALUES; n++) {
      const message = { key: `v-${n}`, messageId: newMessageId() }
      await this.#workers.withRetries(process, { f: 'send', key: message.key }, () =>
        client.send(TOPIC, message),
      )
    }
  }

  start(): void {
    const { rate } = this.#workers.setting
    const senders = Array.from({ length: SENDERS }, (_, n) => this.#workers.light(n))
    this.#workers.sends(SENDERS, rate * SHARE, async (n, process, round) => {
      const client = senders[n]
      if (client === undefined) return
      const message = { key: `p${n}-${round}`, messageId: newMessageId() }
      const sent = await this.#workers.withRetries(process, { f: 'send', key: message.key }, () =>
        client.send(TOPIC, message),
      )
      if (!(sent instanceof BrokerError)) this.#reader.expect(sent.value)
    })
    // One client is pinned to each member, so that a deposed leader is queried too.
    const offsetReaders = this.#workers.setting.addresses.map((address) =>
      this.#workers.owned(new LightClient([address], 0)),
    )
    this.#workers.sends(offsetReaders.length, LENGTHS_PER_SECOND, async (n, process) => {
      await this.#workers.once(process, { f: 'length' }, async () => ({
        value: (await offsetReaders[n]?.lengthOf(TOPIC)) ?? 0,
      }))
    })
    this.#startRegisters()
  }

  #startRegisters(): void {
    const clients = Array.from({ length: REGISTER_CLIENTS }, (_, n) => this.#workers.light(n))
    let count = 0
    this.#workers.sends(REGISTER_CLIENTS, REGISTER_OPERATIONS_PER_SECOND, async (n, process) => {
      const client = clients[n]
      if (client === undefined) return
      const turn = count++
      const group = this.#register()
      if (turn % 2 === 0) {
        const value = 1 + (turn % (VALUES - 1))
        const write = { f: 'write', key: group, value } as const
        // No retries: a retry would be a second write.
        await this.#workers.once(process, write, async () => {
          await client.updateOffset(TOPIC, group, value)
          this.#answered++
          return {}
        })
      } else {
        await this.#workers.once(process, { f: 'read', key: group }, async () => {
          const value = await this.#stored(client, group)
          this.#answered++
          return { value }
        })
      }
    })
  }

  /** The name of a register, by default the current one. Registers are numbered from 0. */
  #register(number = Math.floor(this.#answered / REGISTER_OPERATIONS)): string {
    return ownName(`register-${number}`)
  }

  /** Reads every register once more, because earlier ones are no longer read and must still hold their last write. */
  async #readAll(): Promise<void> {
    const [client, process] = [this.#workers.light(0), this.#workers.process()]
    for (let number = 0; number * REGISTER_OPERATIONS <= this.#answered; number++) {
      const key = this.#register(number)
      await this.#workers.withRetries(process, { f: 'read', key }, async () => ({
        value: await this.#stored(client, key),
      }))
    }
  }

  /** The group's stored offset, or 0 if there is none. */
  async #stored(client: ReturnType<Workers['light']>, group: string): Promise<number> {
    try {
      return await client.getOffset(TOPIC, group)
    } catch (error) {
      if (
        error instanceof BrokerError &&
        (error.code === 'OFFSET_NOT_FOUND' || error.code === 'GROUP_NOT_FOUND')
      ) {
        return 0
      }
      throw error
    }
  }

  stopSending(): Promise<void> {
    return this.#workers.stopSending()
  }

  async drain(): Promise<void> {
    await this.#readAll()
    this.#drained = await this.#workers.drain(() => this.#reader.missing)
  }

  end(): Promise<void> {
    return this.#workers.end()
  }

  judge(events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[] {
    const readToEnd = this.#drained
    const found = checkLog(events, { first: 0, readToEnd })
    const rules = { acknowledgedMin: ACKNOWLEDGED_MIN, readToEnd, wasBusy }
    return [judgeLog('offsets', found, rules), checkRegisters(events, 0, ACKNOWLEDGED_MIN)]
  }
}
