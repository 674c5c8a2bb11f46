/** A key-value store on a ledger, with three replicas in processes of their own. Porcupine judges its history. */
import { join } from 'node:path'
import { GroupTimeout } from '../../../harness/group.ts'
import { Prng } from '../../../src/base/prng.ts'
import { checkCounters } from '../../checkers/counters.ts'
import { connectApplication } from '../../clients/application.ts'
import type { HistoryEvent } from '../../history.ts'
import { ownName } from '../../own-name.ts'
import type { Judgement } from '../../verdict.ts'
import { Workers } from '../workers.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from '../workload.ts'
import { StoreClients } from './clients.ts'
import { ReplicaFaults, until } from './faults.ts'
import { ReplicaProcess } from './replica-process.ts'

const REPLICAS = 3
const CLIENTS_PER_REPLICA = 3
/** A short run continues until the replicas have had this many rounds of faults. */
const ROUNDS_MIN = 2

export const STORE_WORKLOADS: readonly Workload[] = [
  {
    name: 'store',
    about: 'three replicas of a key-value store, which all propose and are killed and paused; needs Go',
    start: (setting) => start('store', false, setting),
  },
  {
    name: 'store-elected',
    about: 'as store, but only the elected writer reads, modifies and writes, with its fencing token',
    start: (setting) => start('store-elected', true, setting),
  },
]

async function start(name: string, hasElection: boolean, setting: WorkloadSetting): Promise<RunningWorkload> {
  const { addresses, history, rate, streams } = setting
  if (streams === undefined) throw new Error(`${name} needs a run on one broker group`)
  const workers = new Workers(setting)
  const ledger = workers.owned(await connectApplication(addresses, 0)).ledger(ownName(name))
  await ledger.create()
  const replicas = Array.from({ length: REPLICAS }, (_, n) => {
    const label = `${name}-replica-${n + 1}`
    const endpoints = [...addresses.slice(n), ...addresses.slice(0, n)]
    return new ReplicaProcess(
      { endpoints, ledger: ledger.name, label, hasElection },
      join(streams.folder, `${label}.log`),
    )
  })
  for (const replica of replicas) replica.start()
  await until('the start of the replicas', () =>
    replicas.every(({ isReady, crashes }) => isReady || crashes.length > 0),
  )

  const prng = new Prng(streams.seed)
  const clients = new StoreClients(workers, prng.split())
  for (const replica of replicas)
    workers.sends(CLIENTS_PER_REPLICA, rate / REPLICAS, (_, process) => clients.step(replica, process))
  const faults = new ReplicaFaults({ replicas, clients, ledger, history }, prng.split())
  const timeouts: string[] = []
  let isStopping = false
  let trimmedEntries = 0
  const injecting = unlessStuck(async () => {
    for (let round = 1; ; round++) {
      await faults.round(round)
      if (isStopping && round >= ROUNDS_MIN) return
    }
  })

  /** Records a timeout of the step. Later steps are then skipped, because they would time out too. */
  async function unlessStuck(step: () => Promise<void>): Promise<void> {
    try {
      if (timeouts.length === 0) await step()
    } catch (error) {
      if (!(error instanceof GroupTimeout)) throw error
      timeouts.push(error.message)
    }
  }

  return {
    async stopSending(): Promise<void> {
      isStopping = true
      await injecting
      const stopped = workers.stopSending()
      await unlessStuck(() => until('the last operations', () => stopped))
    },
    drain: () =>
      unlessStuck(async () => {
        await readEverything(replicas, clients)
        trimmedEntries = (await ledger.status()).firstIndex - 1
      }),
    async end(): Promise<void> {
      await Promise.all(replicas.map((replica) => replica.kill()))
      await workers.end()
    },
    judge(events: readonly HistoryEvent[], wasBusy: boolean): readonly Judgement[] {
      const crashes = replicas.flatMap((replica) => replica.crashes)
      const verdict = crashes.length === 0 && (timeouts.length === 0 || (wasBusy && 'unknown'))
      const { additions, handovers, fencedAppends } = clients.counts
      return [
        checkCounters(name, events, streams.folder),
        { judge: `${name} replicas`, verdict, details: [...crashes, ...timeouts] },
        judgeCoverage(name, {
          additions,
          ...faults.counts,
          'trimmed entries': trimmedEntries,
          'snapshot loads at a start': replicas.reduce((sum, { loads }) => sum + loads.atStart, 0),
          'snapshot loads behind a trim': replicas.reduce((sum, { loads }) => sum + loads.behindTrim, 0),
          ...(hasElection ? { handovers, 'fenced appends': fencedAppends } : {}),
        }),
      ]
    },
  }
}

/** Every replica reads every key. One restarts first, so that it loads the snapshot from the restored group. */
async function readEverything(replicas: readonly ReplicaProcess[], clients: StoreClients): Promise<void> {
  await replicas[0]?.kill()
  replicas[0]?.start()
  for (const replica of replicas) {
    for (const key of clients.keys)
      await until(
        `a final read at ${replica.setting.label}`,
        () => replica.isReady && clients.read(replica, key),
      )
  }
}

/** A run in which one of these events never occurred is inconclusive. */
function judgeCoverage(name: string, counts: Readonly<Record<string, number>>): Judgement {
  const entries = Object.entries(counts)
  return {
    judge: `${name} coverage`,
    verdict: entries.every(([, count]) => count > 0) || 'unknown',
    details: [entries.map(([what, count]) => `${count} ${what}`).join(', ')],
  }
}
