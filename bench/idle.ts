/** The memory of a group of three and its name server: idle, at the peak of a burst, and in the time after it. */
import { Group } from '../harness/group.ts'
import { NameServerProcess } from '../harness/name-server.ts'
import { freePort } from '../harness/ports.ts'
import { PROGRAM, programOf } from '../harness/processes.ts'
import { sleep } from '../harness/wait.ts'
import { cpuMicros, statusBytes } from './cpu.ts'
import { withOptions } from './options.ts'
import { printTable, short } from './report.ts'
import { runLoad } from './run-load.ts'

const TOPIC = 'bench'
const BATCHES = [1, 16]
const SAMPLE_SECONDS = 75

await withOptions({ seconds: 10, rounds: 1 }, async ({ seconds, after, baseline, folder }) => {
  const program = baseline === '' ? PROGRAM : programOf(baseline)
  const nameServer = new NameServerProcess(`127.0.0.1:${await freePort()}`, folder, { program })
  nameServer.start()
  const group = await Group.start({ folder, program, config: { nameServers: [nameServer.address] } })
  await group.createTopic(TOPIC)
  const leader = await group.healthy()
  const pids = [leader.pid, ...group.others(leader).map(({ pid }) => pid), nameServer.pid]
  const rows: string[][] = []
  const sample = (name: string, field = 'VmRSS'): void =>
    void rows.push([name, ...pids.map((pid) => short(statusBytes(pid, field) / 1e6))])

  const before = pids.map(cpuMicros)
  await sleep(seconds * 1000)
  const cpuPercents = pids.map((pid, n) => (cpuMicros(pid) - (before[n] ?? 0)) / (seconds * 1e4))
  rows.push(['idle CPU, % of one core', ...cpuPercents.map(short)])
  sample('idle MB')
  sample('idle MB without mapped files', 'RssAnon')

  for (const batch of BATCHES) {
    const plan = { addresses: [leader.endpoint], topic: TOPIC, seconds, warmSeconds: 0, batch }
    const { load } = await runLoad(plan, [])
    sample(`peak MB after ${short(load.messagesPerSecond)} messages/s, ${batch} a call`, 'VmHWM')
  }
  for (let passed = 0; passed < after; ) {
    const step = Math.min(SAMPLE_SECONDS, after - passed)
    await sleep(step * 1000)
    passed += step
    sample(`MB ${passed} s after the load`)
  }
  sample('then without mapped files', 'RssAnon')

  await Promise.all([group.close(), nameServer.kill()])
  printTable(['', 'leader', 'follower', 'follower', 'name server'], rows)
})
