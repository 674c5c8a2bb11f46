/** The invariants of the site ring that concern members. Those of messages are in `lost-messages.ts` and `consumers.ts`. */
import { assert } from '../../../../src/base/assert.ts'
import type { Host, Site } from '../member/host.ts'
import { LIMIT_MS } from './site-operator.ts'
import type { Workstation } from './workstation.ts'
import type { World } from './world.ts'

/** An unanswered dial, the longest pause before the next one, and the same for a fence that is passed on. */
const CONTACT_MS = 4000

/** Neither a standby nor a member of a discarded branch makes a voter of the latest failover stop. */
export async function watchVoters(world: World): Promise<void> {
  for (;;) {
    await world.first.sleep(200)
    for (const { name, id, parts } of world.isFailingOver ? [] : world.runningIn(world.latest)) {
      const refusal = parts?.broker.log.refusal ?? null
      if (refusal === null) continue
      const isVoter = parts?.members.inLog.some((one) => one.id === id && one.role === 'voter')
      assert(isVoter !== true, 'no voter of the latest failover is refused', { name, refusal })
    }
  }
}

/** Sites that can talk have one writer, which is that of the latest failover, and `status` says so from either side. */
export async function checkOneWriter(world: World, workstation: Workstation, active: Site): Promise<void> {
  const { first, latest } = world
  await first.sleep(CONTACT_MS)
  const isLatest = ({ cluster, member }: Host): boolean => member.clusterId === latest.get(cluster)
  const rivals = world.hosts.filter((host) => host.isLeading && !(isLatest(host) && host.site === active))
  assert(rivals.length === 0, 'sites that can talk have one writer', {
    rivals: rivals.map(({ name }) => name),
  })
  await first.until('the latest failover has a leader', LIMIT_MS, () =>
    world.groups.every((cluster) => world.leaderOf(cluster) !== undefined),
  )
  for (const site of ['east', 'west'] as const) {
    const serving = (await workstation.status(world.deployed(undefined, site)))
      .filter(({ verdict }) => verdict === 'healthy' || verdict === 'degraded')
      .map(({ clusterId }) => clusterId)
    const former = serving.filter((clusterId) => ![...latest.values()].includes(clusterId))
    assert(former.length === 0, 'status shows no superseded cluster as serving', { site, former })
  }
}

/** Call it when the link is cut. The group abandons or finishes its switch, or `status` at the former site names the failover. */
export async function checkCutSwitch(world: World, workstation: Workstation, former: Site): Promise<void> {
  const mayAbandon = world.groups.filter((cluster) => {
    const status = world.leaderOf(cluster)?.parts?.broker.log.status
    const { index = 0, configuration } = status?.configuration ?? {}
    return configuration?.votersOutgoing.length !== 0 && index > (status?.commitIndex ?? 0)
  })
  await world.first.sleep(CONTACT_MS)
  for (const cluster of mayAbandon) {
    cluster.tally.add('reached: switch abandoned')
    assert(world.leaderOf(cluster)?.site === former, 'a leader abandons an uncommitted switch', { former })
  }
  workstation.site = former
  for (const cluster of world.groups.filter((one) => world.leaderOf(one) === undefined)) {
    const verdicts = await workstation.status(world.deployed(cluster, former))
    const findings = verdicts.flatMap((one) => (one.group === cluster.group ? one.findings : []))
    const isAdvised = findings.some(
      (one) =>
        one.code === 'switch-interrupted' && ['fail-over-to-target', 'restore-link'].includes(one.remedy),
    )
    cluster.tally.add('reached: switch stalled')
    assert(
      isAdvised || world.leaderOf(cluster) !== undefined,
      'status names the remedy of a stalled switch',
      {
        findings: findings.map(({ code }) => code),
      },
    )
  }
}

/** Waits until both sites have the same state, without timers or open transactions. */
export function converge(world: World): Promise<void> {
  const digestOf = ({ parts }: Host): string => JSON.stringify(parts?.broker.machine.digests().applied)
  return world.first.until('both sites reach the same digest', LIMIT_MS, () =>
    world.groups.every((cluster) => {
      const machine = world.leaderOf(cluster)?.parts?.broker.machine
      if (machine === undefined || machine.timers.count + machine.transactionCounts.open > 0) return false
      return new Set(world.deployed(cluster).map(digestOf)).size === 1
    }),
  )
}

export async function checkHealthy({ first, groups }: World, workstation: Workstation): Promise<void> {
  for (const endMs = first.nowMs + LIMIT_MS; ; await first.sleep(1000)) {
    const verdicts = await workstation.status()
    if (verdicts.length === groups.length && verdicts.every(({ verdict }) => verdict === 'healthy')) return
    const reasons = verdicts.map((one) => [one.group, one.verdict, ...one.reasons].join('; '))
    assert(first.nowMs < endMs, 'status ends healthy', { reasons })
  }
}
