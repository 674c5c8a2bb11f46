/** What must hold between two sites, beyond the invariants of every deployment. Each check throws `Violation`. */
import { messagesIn, savedMessages, writersIn } from '../messages.ts'
import { dialedBy, type Member, membershipOf, membersIn } from '../replication.ts'
import { answers, type Seat, type Sites, Violation, type World } from '../world.ts'

type Place = Pick<Member, 'data' | 'host'>

export function checkSites(world: World, { chosen, isDisturbed }: Sites): void {
  const [writers, members] = [writersIn(world), membersIn(world)]
  for (const { data, host } of writers) {
    const rival = members.find(
      (one) => one.data.clusterId === chosen[data.group] && canMeet(world, one, { data, host }),
    )
    if (rival !== undefined && rival.data.clusterId !== data.clusterId)
      throw new Violation(
        `${data.group} accepts writes on ${host.name}, although ${rival.host.name} runs the cluster of the latest failover`,
      )
  }
  if (!isDisturbed && Object.values(world.hosts).every(answers))
    for (const { group } of world.backups)
      if (!writers.some(({ data }) => data.group === group))
        throw new Violation(`both sites run and can talk, but ${group} accepts no writes`)
  for (const standby of members.filter((one) => seatOf(one)?.goal === 'standby')) {
    const voter = members.find((one) => seatOf(one)?.isVoter === true && refusesForGood(standby, one))
    if (voter !== undefined)
      throw new Violation(
        `the standby on ${standby.host.name} refuses the voter on ${voter.host.name}, which stops it`,
      )
  }
}

/** The end of the advice: the latest failover stands, and no message is left on a discarded branch. */
export function checkSiteHealth(world: World, { chosen }: Sites): void {
  const saved = savedMessages(world)
  for (const { data } of writersIn(world)) {
    if (data.clusterId !== (chosen[data.group] ?? data.clusterId))
      throw new Violation(
        `the advice ends with another cluster of ${data.group} than that of the latest failover`,
      )
    const kept = [...saved, ...messagesIn(data.log)]
    if (world.acknowledged.some(({ group, number }) => group === data.group && !kept.includes(number)))
      throw new Violation(
        `the advice ends with a message of ${data.group} that is neither in the cluster nor in a file`,
      )
  }
}

/**
 * Whether a member of one's cluster dials a member of the other's. Two sites that have each removed the other's members have
 * no address to dial. `status` must then name the superseded one, and its advice must end that one.
 */
export function canMeet(world: World, one: Place, other: Place): boolean {
  const clusterOf = ({ data }: Place): Member[] => {
    const members = membersIn(world).filter(
      (member) => member.data.clusterId === data.clusterId && member.host.isCutOff === one.host.isCutOff,
    )
    // A member that was removed while it was off has the cluster's id, but the cluster never hears from it.
    const leader = members.find(({ process }) => process.isLeader)
    return members.filter(
      (member) => leader === undefined || dialedBy(leader).some(({ id }) => id === member.data.memberId),
    )
  }
  const dials = (from: readonly Member[], to: readonly Member[]): boolean =>
    from.flatMap(dialedBy).some(({ peer }) => to.some(({ address }) => address.peer === peer))
  const [own, its] = [clusterOf(one), clusterOf(other)]
  return one.host.isCutOff === other.host.isCutOff && (dials(own, its) || dials(its, own))
}

function seatOf(member: Member): Seat | undefined {
  return membershipOf(member).seats.find(({ id }) => id === member.data.memberId)
}

/** A member remembers the data directory of each id, and a refused peer stops taking part until its next start. */
function refusesForGood({ data, host }: Member, peer: Member): boolean {
  return (
    data.clusterId === peer.data.clusterId &&
    data.fenced === undefined &&
    host.isCutOff === peer.host.isCutOff &&
    (data.peers[peer.data.memberId] ?? peer.data.folderId) !== peer.data.folderId
  )
}
