/** The hosts, steps and verdict of a drill, on a made-up group and a clock that never waits. */
import { expect, test } from 'vitest'
import type { GroupVerdict } from '../../../src/health/status/status-facts.ts'
import { judgeGroup } from '../../../src/health/status/verdict/status-verdict.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { FaultName } from '../../../src/ops/drill/drill-faults.ts'
import { groupAt, hostsText } from '../../../src/ops/drill/drill-hosts.ts'
import { drillReport } from '../../../src/ops/drill/drill-report.ts'
import { drillText } from '../../../src/cli/drill/drill-text.ts'
import { type DrillTarget, runSteps, type StepResult } from '../../../src/ops/drill/drill-steps.ts'
import { recordingOperator } from '../../support/recording-operator.ts'
import { peersOf, state, up } from '../../cli/made-up.ts'
import { runDrill } from '../../../src/ops/drill/run-drill.ts'

function groupOn(hosts: readonly string[], linked: readonly number[] = [1, 2, 3]): GroupVerdict {
  const listed = state(1).members.map((member, at) => ({
    ...member,
    clientEndpoint: `${hosts[at]}:${8080 + member.id}`,
    peerEndpoint: `${hosts[at]}:40911`,
  }))
  const members = listed.map(({ id, clientEndpoint }) => ({
    ...up(id, { members: listed, ...peersOf(id, linked.includes(id) ? linked : []) }),
    endpoint: clientEndpoint,
  }))
  return judgeGroup({ group: 'broker-0', members })
}

const HOSTS = ['vm1', 'vm2', '[fd00::3]']
const [HEALTHY, CUT] = [groupOn(HOSTS), groupOn(HOSTS, [])]

/** Runs a drill on a group that behaves, except for `changes`. Returns the steps and the scripts that ran. */
async function drill(
  faults: readonly FaultName[],
  changes: (calls: readonly string[], stop: AbortController) => Partial<DrillTarget> = () => ({}),
): Promise<{ steps: StepResult[]; calls: string[] }> {
  const [calls, steps, stop]: [string[], StepResult[], AbortController] = [[], [], new AbortController()]
  let nowMs = 0
  const { inject, heal, ...others } = changes(calls, stop)
  const timer = (ms: number, run: () => void): (() => void) => {
    nowMs += ms
    run()
    return () => {}
  }
  const target: DrillTarget = {
    clock: { mono: () => nowMs, timer },
    status: async () => ((calls.at(-1) ?? 'heal') === 'heal' ? HEALTHY : CUT),
    acknowledged: () => nowMs,
    stalledMs: () => 40,
    contacted: () => '[fd00::3]:8083',
    droppedPackets: async () => 9,
    inject: async (script) => void (calls.push(script.join(' ')) && (await inject?.(script))),
    heal: async () => void (calls.push('heal') && (await heal?.())),
    ...others,
  }
  for await (const step of runSteps(target, faults, 5_000, stop.signal)) steps.push(step)
  return { steps, calls }
}

const refuse = (): Promise<void> => Promise.reject(new BrokerError('ILLEGAL_OPERATION', 'vm2 is gone'))

test('the hosts are listed with their client and peer addresses only', () => {
  expect(hostsText(HEALTHY, 'ssh {host} sudo').split('\n')).toEqual([
    'vm1:8081,vm1:40911 ssh vm1 sudo',
    'vm2:8082,vm2:40911 ssh vm2 sudo',
    '[fd00::3]:8083,[fd00::3]:40911 ssh fd00::3 sudo',
  ])
})

test.each([
  [['vm1', 'vm2', '127.0.0.1'], 'ssh {host}', 'a host of its own'],
  [['vm1', 'vm2', 'vm2'], 'ssh {host}', 'a host of its own'],
  [['vm1', 'vm2', 'vm3;true'], 'ssh {host}', 'no plain host name'],
  [['vm1', 'vm2', '-v'], 'ssh {host}', 'no plain host name'],
  [HOSTS, 'sudo', 'one line with {host}'],
])('the hosts %j with the command "%s" are refused', (hosts, ssh, error) => {
  expect(() => hostsText(groupOn(hosts), ssh)).toThrow(error)
})

test('of a cluster, only the group that was named or contacted is chosen', () => {
  const other = { ...groupOn(['vm4', 'vm5', 'vm6']), group: 'broker-1' }
  expect(groupAt([HEALTHY, other], ['vm5:8082'], undefined)).toBe(other)
  expect(groupAt([HEALTHY, other], ['vm5:8082'], 'broker-0')).toBe(HEALTHY)
  expect(() => groupAt([HEALTHY, other], ['ns:9876'], undefined)).toThrow('give --broker-group')
  expect(() => groupAt([HEALTHY], ['vm1:8081'], 'broker-1')).toThrow('give --broker-group')
})

test('each partition is healed before the next', async () => {
  const { steps, calls } = await drill(['isolate-leader', 'one-way-to-leader'])
  expect(calls).toEqual(['isolate vm1', 'heal', 'one-way vm2,fd00::3 vm1', 'heal'])
  expect(steps.map(({ verdict }) => verdict)).toEqual(['pass', 'pass'])
})

test.each<[string, Parameters<typeof drill>[1], string, string]>([
  ['has no effect', () => ({ status: async () => HEALTHY }), 'inconclusive', 'did not report the partition'],
  ['cannot be injected', () => ({ inject: refuse }), 'inconclusive', 'vm2 is gone'],
  ['stops the majority', () => ({ acknowledged: () => 7 }), 'fail', 'no send was acknowledged'],
  [
    'has no end',
    (calls) => ({ status: async () => (calls.length > 0 ? CUT : HEALTHY) }),
    'fail',
    'after the heal',
  ],
  [
    'is interrupted',
    (_, stop) => ({ inject: async () => stop.abort(), acknowledged: () => 7 }),
    'inconclusive',
    'interrupted',
  ],
])('a partition that %s is healed, and ends the drill', async (_, changes, verdict, reason) => {
  const { steps, calls } = await drill(['isolate-leader', 'isolate-all'], changes)
  expect(calls).toEqual(['isolate vm1', 'heal'])
  expect(steps).toMatchObject([{ verdict, reason: expect.stringContaining(reason), healed: true }])
})

test('a half-working link is put at the leader, at a follower, or at the member that takes the sends', async () => {
  const { steps } = await drill(['black-hole-leader', 'lossy-follower', 'stall-clients'])
  expect(steps).toMatchObject(
    ['black-hole vm1', 'lossy vm2', 'stall --clients fd00::3'].map((script) => ({
      script,
      verdict: 'pass',
      sendWaitMs: 40,
    })),
  )
})

test('a half-working link fails if one send hangs while others pass, and proves nothing if it drops nothing', async () => {
  let waitedMs = 0
  const hung = await drill(['trickle-leader'], () => ({ stalledMs: () => (waitedMs += 250) }))
  expect(hung.steps).toMatchObject([{ verdict: 'fail', healed: true }])
  const idle = await drill(['trickle-leader'], () => ({ droppedPackets: async () => 0 }))
  expect(idle.steps).toMatchObject([{ verdict: 'inconclusive', healed: true }])
})

test('without a majority, no send needs to be acknowledged', async () => {
  const { steps } = await drill(['isolate-all'], () => ({ acknowledged: () => 7 }))
  expect(steps).toMatchObject([{ verdict: 'pass' }])
})

test('the report says that a host was not healed, and a violation outweighs that', async () => {
  const { steps } = await drill(['isolate-leader'], () => ({ heal: refuse }))
  const verify = { drained: true, lastError: '', topic: 't', group: 't', cleanedUp: true }
  const report = drillReport('broker-0', steps, { ...verify, verdict: 'pass' })
  expect(report.healed).toBe(false)
  expect(drillText(report)).toBe('INCONCLUSIVE: isolate-leader: vm2 is gone')
  expect(drillReport('broker-0', steps, { ...verify, verdict: 'fail' }).verdict).toBe('fail')
})

test('a drill of a group that is not healthy contacts no host', async () => {
  const request = { group: CUT, hosts: '', faults: ['isolate-leader'], holdSeconds: 1, rate: 1 }
  const io = { ...recordingOperator(), watchSignals: () => expect.fail('the drill has started') }
  expect(await runDrill(request, async () => CUT, io)).toMatchObject({
    verdict: 'inconclusive',
    reason: expect.stringContaining('the group is not healthy'),
    steps: [],
  })
})
