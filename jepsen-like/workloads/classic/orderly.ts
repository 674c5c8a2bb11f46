/** Ordered messages over the Remoting protocol, with the published Java client. */
import { join } from 'node:path'
import { adminOf } from '../../../harness/clients/admin.ts'
import { routed } from '../../../harness/clients/classic-calls.ts'
import { apacheJars, compileJava, SMALL_JVM, startJava } from '../../../harness/java.ts'
import { killHard, projectFolder, tailOf } from '../../../harness/processes.ts'
import { sleep, eventually } from '../../../harness/wait.ts'
import { TOPIC_TYPE_MIXED } from '../../../src/broker/machine/index.ts'
import { ownName } from '../../own-name.ts'
import type { RunningWorkload, Workload, WorkloadSetting } from '../workload.ts'
import { HANDOVER_MS_MAX, Recorder } from './recorder.ts'

const NAME = 'classic-orderly'
const LANES = 12
const QUEUES = 8
/** This workload's share of the run's rate. */
const SHARE = 0.5
const START_MS_MAX = 60_000
const STOP_MS_MAX = 30_000
/** A handover, and then the backlog that it caused. */
const DRAIN_MS_MAX = HANDOVER_MS_MAX + 30_000
const POLL_MS = 200

export const CLASSIC_ORDERLY: Workload = {
  name: NAME,
  about: 'a selector producer and orderly push consumers of the classic Java client; needs a JDK and Maven',
  isClassic: true,
  start,
}

async function start({ addresses, history, rate, classic }: WorkloadSetting): Promise<RunningWorkload> {
  if (classic === undefined) throw new Error(`${NAME} needs members that the run started`)
  const home = join(classic.folder, NAME)
  const source = join(projectFolder(), 'jepsen-like', 'workloads', 'classic', 'Orderly.java')
  const classPath = await compileJava(await apacheJars(''), [source], home)
  const topic = ownName(NAME)
  await eventually(() => adminOf(addresses[0] ?? '').createTopic(topic, QUEUES, TOPIC_TYPE_MIXED))
  await routed(classic.nameServer, topic)

  const recorder = new Recorder(history)
  const pauseMs = Math.round((LANES * 1_000) / (rate * SHARE))
  const args = [classic.nameServer, topic, ownName(`${NAME}-readers`), `${LANES}`, `${pauseMs}`]
  const clients = startJava(classPath, home, [...SMALL_JVM, 'Orderly', ...args], (line) => recorder.add(line))
  const logTails = (): string => tailOf(join(home, 'java.log'), 10)
  const until = async (isDone: () => boolean, msMax: number): Promise<void> => {
    const end = performance.now() + msMax
    while (!isDone() && clients.exitCode === null && performance.now() < end) await sleep(POLL_MS)
  }
  await until(() => recorder.hasBegun, START_MS_MAX)
  if (!recorder.hasBegun) throw new Error(`the Java clients consumed nothing\n${logTails()}`)

  let drained = false
  return {
    async stopSending(): Promise<void> {
      clients.stdin?.write('\n')
      await until(() => recorder.stoppedLanes === LANES, STOP_MS_MAX)
    },
    async drain(): Promise<void> {
      await until(() => recorder.missing === 0, DRAIN_MS_MAX)
      drained = clients.exitCode === null
    },
    end: () => killHard(clients),
    judge(events, wasBusy) {
      const judgement = recorder.judge(NAME, events, drained, wasBusy)
      if (recorder.stoppedLanes === LANES && clients.exitCode === null) return [judgement]
      const details = [`the Java clients exited, or their last sends never succeeded\n${logTails()}`]
      return [judgement, { judge: `${NAME} clients`, verdict: wasBusy && 'unknown', details }]
    },
  }
}
