/** Opens the peer port, and connects its traffic and its TLS settings to the parts of a member. */
import { nodeId } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import { addressOf } from '../config/address-of.ts'
import { OwnRefusals } from '../dledger/peers/own-refusals.ts'
import { isTooOldToCompare, keepReplacedLog } from '../dledger/snapshot/replaced-log.ts'
import { peerPortBypassNotes } from '../health/status/member/peer-notes.ts'
import { ECHO_CALL, SPACE_CALL, SNAPSHOT_CALL } from '../routing/replication-calls.ts'
import { isLoopback } from '../rpc/bind-address.ts'
import type { MemberParts } from './assemble.ts'
import { confMismatch } from './group-name.ts'

/** What the owner of the client port learns from the peers. */
export interface PeerEvents {
  /** Called in each tick of the link monitor. */
  linksJudged(): void
  membersChanged(): void
}

/** TLS changes are followed until `stop` aborts. */
export async function openPeerPort(
  parts: MemberParts,
  stop: AbortSignal,
  events?: PeerEvents,
): Promise<void> {
  const { link, broker, founding, probation, registrar, rollbacks } = parts
  refuseHiddenPort(parts)
  link.onMembersChanged = () => {
    parts.changes.membersChanged()
    parts.memoryLimit.group.membersChanged()
    parts.recoveryPoint.rounds.wake()
    events?.membersChanged()
  }
  await broker.diskGuard.measuredSpace()
  link.calls.serve(SPACE_CALL, async () => ({
    ...broker.diskSpace,
    isStopping: broker.log.requests.isStopping,
  }))
  link.calls.serve(SNAPSHOT_CALL, (request, _signal, from) => {
    rollbacks.checkSnapshotCall(nodeId(from.id), request)
    return broker.log.snapshots.answer(nodeId(from.id), request)
  })
  broker.log.snapshots.beforeCommit = async (head) => {
    const { disk, identity } = parts.storage
    await broker.log.retained.drained()
    const { foundedAt } = identity.identity
    await keepReplacedLog({ disk, logger: parts.logger, foundedAt, ...rollbacks.histories() }, head)
  }
  await rollbacks.start()
  broker.log.retained.mayHaveForked = () => {
    const { foundedAt } = parts.storage.identity.identity
    return rollbacks.hasDiverged || isTooOldToCompare({ foundedAt, ...rollbacks.histories() })
  }
  await link.guardWith(rollbacks)
  const refusals = new OwnRefusals()
  link.calls.serve(ECHO_CALL, (bytes) => bytes)
  link.transport.links.observer = {
    tick: () => {
      probation.tick()
      events?.linksJudged()
    },
    isOnProbation: (peer) => probation.isOnProbation(peer),
  }
  link.attach({
    onRaft: (from, body) => {
      if (founding.admitsRaft() && rollbacks.admitsRaft(from)) broker.log.received(from, body)
    },
    onConnection: (event) => {
      const hadExited = parts.connections.hasExited(event.peer)
      parts.connections.changed(event)
      const hasExited = parts.connections.hasExited(event.peer)
      if (hasExited !== hadExited) parts.groups.links.ownGroupChanged()
      const isSilent = event.type === 'down' && event.channel === 'raft' && event.ending === 'silent'
      if (isSilent || (!hadExited && hasExited)) parts.frontEnds.tell((frontEnd) => frontEnd.memberLost?.())
      if (event.type === 'up') parts.memoryLimit.group.peerConnected(event.peer)
      founding.connectionChanged(event)
      rollbacks.connectionChanged(event)
      const isReadmitted = refusals.areEndedBy(event, (id) => link.members.statusOf(id) === 'member')
      if (isReadmitted && !stop.aborted && parts.storage.identity.identity.fenced === undefined)
        parts.events.refusalEnded()
      const isChange = (event.type === 'up' || event.type === 'down') && event.channel === 'raft'
      // Only the registration for classic clients lists the unreachable members.
      if (isChange && parts.frontEnds.facts().classic !== undefined) registrar.poke()
    },
    callHost: parts.groups.callHost,
    fetchLog: (first, bytesMax) => {
      rollbacks.requireSharedHistory()
      return parts.storage.log.integrity.serve(first, bytesMax)
    },
    groupLevel: () => broker.machine.level,
  })
  if (parts.config.awaitsAllFounders === true) {
    link.onMismatch = (other) => {
      const { group, fallbackGroup } = parts.config
      if (fallbackGroup === undefined || other.name === group || founding.admitsRaft())
        return confMismatch({ name: group, clusterId: parts.storage.identity.identity.clusterId }, other)
      parts.events.groupNameDisputed(fallbackGroup)
      return `The members differ in brokerName, so this one takes its dLegerGroup "${fallbackGroup}" as the name of the group`
    }
  }
  followTls(parts, stop)
  await link.start()
}

/** Only the tables show that a group of one has joined a cluster. A refused start stops an upgrade before it cuts off the group. */
function refuseHiddenPort({ config, broker }: MemberParts): void {
  const isLocal = config.members.every(({ peer }) => isLoopback(addressOf(peer).host))
  if (config.hidesPeerPort !== true || isLocal || broker.machine.brokerGroups.groups.size <= 1) return
  throw new BrokerError(
    'CONFIG_INVALID',
    'this group has joined a cluster, whose members could not reach its peer port on loopback. Either set "peerTls.mode: required", or list their addresses in "trustedNetworks" (docs/operating/securing-a-group.md)',
  )
}

function followTls(parts: MemberParts, stop: AbortSignal): void {
  const { tls, access, logger } = parts
  let logged: readonly string[] = []
  tls.peers.follow(() => {
    if (stop.aborted) return
    parts.link.transport.tlsChanged()
    parts.nameServers.setTls(tls.peers.current)
    parts.registrar.poke()
    const warnings = peerPortBypassNotes(tls.peers.mode, access.mode)
    for (const warning of warnings) {
      if (!logged.includes(warning)) logger.warn({ warning }, 'the peer port is open')
    }
    logged = warnings
  })
}
