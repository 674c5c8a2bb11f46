/** `recover DIRECTORY --host HOST`: the decision of `member recover` for each member on a host. It changes no data. */
import { nodeId } from '../../../src/base/brand.ts'
import { requireLostMajority } from '../../../src/ops/member/forced-repairs.ts'
import { memberPorts } from './cluster.ts'
import { membershipOf, membersIn } from './replication.ts'
import { answers, Violation, type World } from './world.ts'

/** The promise: a recovery is refused while another member with a log runs within reach, and allowed if none runs. */
export async function checkRecovery(world: World, name: string): Promise<void> {
  const [ports, running] = [memberPorts(world), membersIn(world).filter(({ host }) => answers(host))]
  for (const member of running.filter(({ host }) => host.name === name)) {
    const { memberId, clusterId, group, log } = member.data
    const { seats } = membershipOf(member)
    const members = seats.map(
      ({ id, isVoter }) => ({ id: nodeId(id), role: isVoter ? 'voter' : 'learner' }) as const,
    )
    const others = running.filter(({ address }) =>
      seats.some(({ id, peer }) => id !== memberId && peer === address.peer),
    )
    try {
      await requireLostMajority(
        { id: memberId, clusterId, group, lastIndex: log.length, members },
        seats,
        ports,
      )
    } catch (error) {
      if (
        others.length === 0 &&
        log.length > 0 &&
        seats.some(({ id, isVoter }) => isVoter && id !== memberId)
      )
        throw new Violation(`the last member of ${group} cannot be recovered`)
      throw error
    }
    if (
      others.some(
        ({ data }) => data.clusterId === clusterId && data.fenced === undefined && data.log.length > 0,
      )
    )
      throw new Violation(`a member of ${group} may be recovered beside a running one`)
  }
}
