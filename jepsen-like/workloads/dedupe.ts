/** Sends every message several times with the same id, to different members and again later. It must be stored once. */
import { sleep } from '../../harness/wait.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { checkLog } from '../checkers/log.ts'
import { createTopic } from '../clients/admin.ts'
import { type LightClient, newMessageId } from '../clients/light.ts'
import type { HistoryEvent } from '../history.ts'
import { ownName } from '../own-name.ts'
import type { Judgement } from '../verdict.ts'
import { Workers } from './workers.ts'
import { judgeLog } from './judges.ts'
import { LogReader } from './log-reader.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from './workload.ts'

const TOPIC = ownName('dedupe')
const READERS = ownName('dedupe-readers')
const NORMAL = 1
const SENDERS = 6
const SHARE = 0.1
const LATER_MS = 1_500
const PULL_BATCH = 64
const PULL_MS = 500
const ACKNOWLEDGED_MIN = 50

export const DEDUPE: Workload = {
  name: 'dedupe',
  about: 'messages sent again under their ids, at other members and later, are stored once',
  async start(setting: WorkloadSetting): Promise<RunningWorkload> {
    await createTopic(setting.addresses[0] ?? '', TOPIC, NORMAL, 1)
    return new DedupeRun(setting)
  },
}

class DedupeRun implements RunningWorkload {
  readonly #workers: Workers
  readonly #reader: LogReader
  #drained = false

  constructor(setting: WorkloadSetting) {
    const workers = new Workers(setting)
    this.#workers = workers
    const puller = workers.light(2)
    this.#reader = new LogReader(workers, {
      first: 0,
      operation: (from) => ({ f: 'pull', from }),
      read: (from) => puller.pull(TOPIC, READERS, from, PULL_BATCH, PULL_MS),
    })
    // One client id on two connections, because message ids are deduplicated per sender.
    const firsts = Array.from({ length: SENDERS }, (_, n) => workers.light(n, `jepsen-dedupe-${n}`))
    const seconds = Array.from({ length: SENDERS }, (_, n) => workers.light(n + 1, `jepsen-dedupe-${n}`))
    workers.sends(SENDERS, setting.rate * SHARE, async (n, process, round) => {
      const [first, second] = [firsts[n], seconds[n]]
      if (first === undefined || second === undefined) return
      const key = `r${n}-${round}`
      const message = { key, messageId: newMessageId() }
      const sendBy = async (client: LightClient): Promise<{ value: number; id: string }> => {
        const { value, messageId } = await client.send(TOPIC, message)
        return { value, id: messageId }
      }
      // Two concurrent sends: the later one must get the same reply as the earlier one.
      const sending = workers.withRetries(process, { f: 'send', key }, () => sendBy(first))
      const twin = workers.withRetries(workers.process(), { f: 'repeat', key }, () => sendBy(second))
      const [sent] = await Promise.all([sending, twin])
      if (sent instanceof BrokerError) return
      this.#reader.expect(sent.value)
      if (round % 3 === 0) await sleep(LATER_MS)
      await workers.withRetries(process, { f: 'repeat', key }, () => sendBy(second))
    })
  }

  stopSending(): Promise<void> {
    return this.#workers.stopSending()
  }

  async drain(): Promise<void> {
    this.#drained = await this.#workers.drain(() => this.#reader.missing)
  }

  end(): Promise<void> {
    return this.#workers.end()
  }

  judge(events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[] {
    const readToEnd = this.#drained
    const found = checkLog(events, { first: 0, readToEnd })
    const rules = { acknowledgedMin: ACKNOWLEDGED_MIN, readToEnd, wasBusy }
    return [judgeLog('dedupe', found, rules)]
  }
}
