/** Builds the options of a member's broker and Raft core from its storage, peer link and configuration. */
import { nodeId, type NodeId } from '../base/brand.ts'
import type { BrokerConfig } from '../config/config.ts'
import { readCredentialsFile } from '../config/credentials-file.ts'
import type { Clock, Logger } from '../base/ports.ts'
import type { BrokerOptions } from '../broker/api/lifecycle.ts'
import { examineRows } from '../broker/api/state.ts'
import { Raft } from '../raft/index.ts'
import type { PeerLink } from '../routing/peer-link.ts'
import { CLOCK_CALL, SPACE_CALL } from '../routing/replication-calls.ts'
import type { Platform } from './platform.ts'
import type { MemberStorage } from './storage.ts'
import {
  APPEND_BYTES_MAX,
  APPEND_ENTRIES_MAX,
  EMPTY_PEER_ENTRIES_MAX,
  INFLIGHT_APPEND_BYTES_MAX,
  INFLIGHT_APPENDS_MAX,
} from '../base/limits.ts'

export interface BrokerParts {
  readonly config: BrokerConfig
  readonly ownId: NodeId
  readonly storage: MemberStorage
  readonly link: PeerLink
  readonly raft: Raft
  readonly clock: Clock
  readonly logger: Logger
  /** Asks a producer for the outcome of a transaction. */
  readonly relay: BrokerOptions['relay']
  readonly host: BrokerOptions['host']
  readonly schedule: NonNullable<BrokerOptions['schedule']>
  readonly activeMs: NonNullable<BrokerOptions['activeMs']>
  readonly limits: Platform['limits']
  readonly linkVerdicts: NonNullable<BrokerOptions['linkVerdicts']>
  readonly memory: NonNullable<BrokerOptions['memory']>
}

export function brokerOptions(parts: BrokerParts): BrokerOptions {
  const { config, ownId, storage, link, raft, clock, logger, relay, host, memory } = parts
  const { log, meta, machine, ledgers, kv, disk } = storage
  const firstUserFile = config.auth?.firstUserFile
  const peers = (): NodeId[] => link.members.members.map(({ id }) => nodeId(id)).filter((id) => id !== ownId)
  // Standbys compare clocks among themselves, so they have agreed on the time when a switch makes them voters.
  const clockPeers = (): NodeId[] => {
    const standbys = link.members.members.filter(({ goal }) => goal === 'standby').map(({ id }) => id)
    return peers().filter((id) => standbys.includes(id) === standbys.includes(ownId))
  }
  return {
    id: ownId,
    clusterId: storage.identity.identity.clusterId,
    raft,
    log,
    meta,
    kv,
    machine,
    ledgers,
    host,
    link: link.transport,
    disk,
    clock,
    logger,
    tickMs: config.raft.tickMs,
    foundedAt: storage.identity.identity.foundedAt,
    configured: config,
    diskReserveBytes: config.log.diskReserveBytes,
    diskSharedBy: config.log.diskSharedBy,
    isStandby: (peer) => link.members.hasStandby(peer),
    linkVerdicts: parts.linkVerdicts,
    peerClocks: { peers: clockPeers, ask: (peer) => link.calls.toMember(CLOCK_CALL, peer, undefined) },
    peerLevels: { peers, levelOf: (peer) => link.levelOf(peer) },
    peerSpaces: { peers, ask: (peer) => link.calls.toMember(SPACE_CALL, peer, undefined) },
    snapshots: {
      ...link.snapshots(),
      disk,
      examine: examineRows,
      bytesPerSecond: config.log.catchUpBytesPerSecond,
    },
    labelSetsMax: config.metrics.labelSetsMax,
    relay,
    schedule: parts.schedule,
    activeMs: parts.activeMs,
    ...parts.limits,
    memory,
    firstUser: () => (firstUserFile === undefined ? undefined : readCredentialsFile(firstUserFile)),
  }
}

/** Creates the Raft core from the state recovered from storage. */
export function openRaft(
  { id, raft: times }: BrokerConfig,
  storage: MemberStorage,
  priorities: ReadonlyMap<NodeId, number>,
  seed: number,
): Raft {
  const { log, meta, machine, identity, configurations } = storage
  return new Raft({
    id: nodeId(id),
    voters: identity.identity.members,
    priorities,
    seed,
    electionTicksMin: times.electionTicksMin,
    electionTicksMax: times.electionTicksMax,
    heartbeatTicks: times.heartbeatTicks,
    inflightCountMax: INFLIGHT_APPENDS_MAX,
    inflightBytesMax: INFLIGHT_APPEND_BYTES_MAX,
    appendEntriesMax: APPEND_ENTRIES_MAX,
    appendBytesMax: APPEND_BYTES_MAX,
    emptyPeerEntriesMax: EMPTY_PEER_ENTRIES_MAX,
    recovered: {
      hardState: meta.hardState,
      doubtTerm: log.integrity.doubtTerm,
      base: log.base,
      lastIndex: log.lastIndex,
      termRuns: log.termRuns,
      configurations,
      foundedAt: identity.identity.foundedAt,
      appliedIndex: machine.appliedIndex,
      sizeOf: (index) => log.sizeAtMost(index),
    },
  })
}
