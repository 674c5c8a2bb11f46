/** The findings about a broker group as a whole, its links and its name servers. Pure. */
import { isJmsGroup } from '../../base/amqp/names.ts'
import { unreachable } from '../../base/assert.ts'
import { bytesText } from '../../base/text/byte-text.ts'
import {
  declared,
  FLAG,
  MEMBER,
  membersText,
  NUMBER,
  NUMBERS,
  oneOf,
  optional,
  rowAdvice,
  runbook,
  TEXT,
  TEXTS,
  who,
  whoAll,
} from './declaration.ts'
import { exportAdvice } from '../../dledger/membership/cluster-lineage.ts'
import { interruptedSwitch, lostMajority, SUPERSEDED } from './situations.ts'

export const SITES_PAGE = 'docs/operating/second-site.md'

const TLS_LINK_ADVICE = `correct peerTls.mode or the certificates of these members, and send them SIGHUP; replace a member whose key is revoked (${runbook('peer-tls-fails')})`

export const GROUP_DECLARATIONS = {
  'no-member-answers': declared({
    meaning: 'No member answers. `isGroupKnown` is false if nothing names the group either.',
    fields: { isGroupKnown: FLAG },
    text: () => 'no member answers',
    advice: ({ isGroupKnown }, { dev }) =>
      dev !== undefined && !isGroupKnown
        ? `name a member or a name server with --endpoints HOST:PORT or DLEDGER_ENDPOINTS. For a local development cluster, run: ${dev}`
        : `start the members, or check the addresses and the network from this host (${runbook('no-member-answers')})`,
  }),
  'no-leader': declared({
    meaning:
      'No leader has a majority, or the leader has committed nothing for `commitStallMs`. `leaderId` is the last one that a member reports, or 0. `standbys` counts the members of a second site.',
    fields: {
      leaderId: NUMBER,
      following: NUMBER,
      voters: NUMBER,
      needed: NUMBER,
      running: NUMBER,
      remedy: oneOf(
        'use-successor',
        'check-addresses',
        'get-access',
        'start-active-site',
        'start-members',
        'correct-tls',
        'restore-network',
        'wait',
        'clear-doubt',
        'end-switch',
        'return-site',
        'restore-progress',
      ),
      standbys: optional(NUMBER),
      commitStallMs: optional(NUMBER),
      absentIds: optional(NUMBERS),
      absentEndpoints: optional(TEXTS),
      doubtIds: optional(NUMBERS),
      doubtEndpoints: optional(TEXTS),
    },
    text: ({ leaderId, following, needed, commitStallMs }) => {
      if (commitStallMs !== undefined)
        return `member ${leaderId} leads, but has committed nothing for ${Math.floor(commitStallMs / 1000)} s: writes are unavailable`
      const cause =
        leaderId === 0
          ? 'no member leads'
          : following === 0
            ? `member ${leaderId}, the last leader, is gone`
            : `member ${leaderId} leads, but only ${following} of the ${needed} members that it needs follow it`
      return `${cause}: writes are unavailable`
    },
    situation: ({ remedy, standbys }) => {
      if (remedy === 'return-site') return SUPERSEDED
      const isLoss = remedy === 'start-active-site' || remedy === 'start-members'
      return isLoss ? lostMajority(remedy === 'start-active-site' || standbys !== undefined) : undefined
    },
    advice: ({ remedy, voters, needed, running, standbys, ...members }, { cli }) => {
      switch (remedy) {
        case 'use-successor':
          return successorAdvice(cli)
        case 'return-site':
          return returnAdvice(cli)
        case 'end-switch':
          return undefined
        case 'check-addresses':
          return `another cluster answers at addresses of this one: check the cluster id and the addresses in each configuration (${runbook('wrong-process-at-an-address')})`
        case 'get-access':
          return 'first get access to all members that are running: without their answers, this verdict may be wrong'
        case 'start-active-site':
          return `start the members of the active site, or restore the network to them. Only ${rowAdvice(lostMajority(true), { cli })} (${SITES_PAGE}#failing-over)`
        case 'start-members': {
          const page = standbys === undefined ? runbook('no-leader') : `${SITES_PAGE}#failing-over`
          return `start at least ${needed - running} more of the ${voters} members, or restore the network to them: an election needs ${needed}. Only ${rowAdvice(lostMajority(standbys !== undefined), { cli })} (${page})`
        }
        case 'correct-tls':
          return TLS_LINK_ADVICE
        case 'restore-network':
          return `restore the network between the members: enough of them are running, but none reaches a majority (${runbook('network-partition')})`
        case 'restore-progress':
          return `a majority answers heartbeats but stores no entries: check its links and disks, and whether a member is still catching up (${runbook('impaired-link')})`
        case 'wait':
          return 'wait: an election takes about a second; if it takes longer, read the logs of the members'
        case 'clear-doubt': {
          const { absentIds = [], absentEndpoints = [], doubtIds = [], doubtEndpoints = [] } = members
          return `a vote in doubt counts only when all members vote, so the election needs ${whoAll(absentIds, absentEndpoints)}. If that member is lost, or keeps logging "repair waits for a peer that has the record", stop ${whoAll(doubtIds, doubtEndpoints)} and run there: ${cli} member clear-doubt -c FILE. It first reports what may be lost (docs/operating/recovery.md)`
        }
        default:
          return unreachable(remedy)
      }
    },
  }),
  'switch-interrupted': declared({
    meaning: 'A site switch has left the group without a leader.',
    fields: {
      group: TEXT,
      fromSite: TEXT,
      toSite: TEXT,
      fromEndpoints: TEXTS,
      remedy: oneOf('wait', 'fail-over-to-target', 'ask-former-site', 'restore-link'),
    },
    text: ({ fromSite, toSite }) => `the switch from site ${fromSite} to site ${toSite} was interrupted`,
    situation: ({ group, fromSite, toSite, remedy }) =>
      remedy === 'fail-over-to-target' || remedy === 'restore-link'
        ? interruptedSwitch(fromSite, toSite, remedy === 'restore-link' ? undefined : group)
        : undefined,
    advice: ({ group, fromSite, toSite, fromEndpoints, remedy }, { cli }) => {
      const failover = (only?: string): string =>
        rowAdvice(interruptedSwitch(fromSite, toSite, only), { cli }, 1)
      const restore = 'restore the link and start any stopped members: the switch then ends by itself.'
      const page = `(${SITES_PAGE}#an-interrupted-switch)`
      return {
        wait: 'check again in a few seconds: the group may still finish or abandon the switch by itself',
        'fail-over-to-target': `${restore} Or, ${failover(group)} at ${toSite}. That loses no acknowledged message. Do not fail over to ${fromSite}: ${toSite} may already accept messages ${page}`,
        'restore-link': `${restore} Or, ${failover()} at ${toSite}. What the groups that are still active at ${fromSite} have accepted since the cut is then missing until "site return". This group cannot fail over alone, because it must rejoin them ${page}`,
        'ask-former-site': `${restore} If that takes too long, run at ${fromSite}, and follow its advice: ${cli} status -e ${fromEndpoints.join(',')}. That site may have abandoned the switch and accept messages, so fail over to ${toSite} only on that advice, or if ${fromSite} is lost ${page}`,
      }[remedy]
    },
  }),
  'epoch-superseded': declared({
    meaning:
      'A member is fenced, so a later epoch has superseded the whole group. `successorId` is its cluster id.',
    fields: { clusterId: TEXT, successorId: optional(TEXT), hasSites: FLAG },
    text: ({ clusterId, successorId }) =>
      `cluster "${clusterId}" is superseded${successorId === undefined ? '' : `, and "${successorId}" survives`}: messages that it still accepts do not reach its successor`,
    situation: ({ hasSites }) => (hasSites ? SUPERSEDED : undefined),
    advice: ({ hasSites }, { cli }) => (hasSites ? returnAdvice(cli) : successorAdvice(cli)),
  }),
  'link-down': declared({
    meaning: 'A member cannot reach running members.',
    fields: { memberId: NUMBER, peerIds: NUMBERS, peerEndpoints: TEXTS },
    text: ({ memberId, peerIds, peerEndpoints }) =>
      `member ${memberId} cannot reach ${peerIds.map((id, index) => `member ${id} at ${peerEndpoints[index]}`).join(' or ')}`,
    advice: () =>
      `check firewalls, routes and name resolution between these peer addresses, in both directions; members reconnect automatically (${runbook('network-partition')})`,
  }),
  'link-impaired': declared({
    meaning:
      'Heartbeats pass from a member to its peer, but data waits. `bytesPerSecond` is what gets through.',
    fields: { memberId: NUMBER, peerId: NUMBER, bytesPerSecond: NUMBER },
    text: ({ memberId, peerId, bytesPerSecond }) =>
      `the link from member ${memberId} to member ${peerId} is impaired: heartbeats pass, but data waits, and only ${bytesText(bytesPerSecond)}/s get through`,
    advice: (_link, { cli }) =>
      `check the MTU, packet loss and bandwidth of the host that the impaired links share; "${cli} doctor" probes with large frames (${runbook('impaired-link')})`,
  }),
  'link-tls-failed': declared({
    meaning: 'TLS keeps a member from connecting to a peer.',
    fields: { memberId: NUMBER, peerId: NUMBER, error: TEXT },
    text: ({ memberId, peerId, error }) => `member ${memberId} cannot connect to member ${peerId}: ${error}`,
    advice: () => TLS_LINK_ADVICE,
  }),
  'link-refused': declared({
    meaning:
      'A member refuses a peer, or the peer refuses it. `problem` is a [problem code](#problem-codes).',
    fields: { ...MEMBER, peerId: NUMBER, problem: TEXT, detail: TEXT },
    text: (link) => `${who(link)} and member ${link.peerId}: ${link.detail}`,
  }),
  'digests-differ': declared({
    meaning: 'The states of members differ, and no majority agrees.',
    fields: { memberIds: NUMBERS, endpoints: TEXTS, index: NUMBER },
    text: ({ memberIds, endpoints, index }) =>
      `the digests of ${whoAll(memberIds, endpoints)} differ at index ${index}, and no majority tells which is right`,
    advice: () => 'bring the other members back: the majority tells which one is damaged',
  }),
  'kept-quota-exceeded': declared({
    meaning:
      'The [limit on kept data](../operating/retention.md#the-size-limit) refuses the sends of one owner. `overrunBytes` is 0 if the owner has only used up its share. With `overdueBytes`, the cause is the [overdue messages](../operating/retention.md#overdue-messages) of slow readers, and an `overrunBytes` of 0 means that a disk is short of space. A name is absent if the reader may not list it. Commands that wait for health ignore this finding.',
    fields: {
      owner: oneOf('topic', 'ledgers', 'mqtt'),
      topic: optional(TEXT),
      slowestGroup: optional(TEXT),
      keptBytes: NUMBER,
      overrunBytes: NUMBER,
      quotaBytes: NUMBER,
      overdueBytes: optional(NUMBER),
    },
    text: ({ owner, topic, slowestGroup, keptBytes, overrunBytes, quotaBytes, overdueBytes }) => {
      const sends = `sends to ${topic === undefined ? 'a topic that you may not list' : `topic "${topic}"`} are refused`
      const refused = {
        topic: `${sends}: it keeps`,
        ledgers: 'appends to ledgers are refused: they keep',
        mqtt: 'MQTT wills and retained messages are refused: they keep',
      }[owner]
      const excess = overrunBytes > 0 ? 'which does not fit' : 'its whole share of'
      const cause = slowestGroup === undefined ? '' : `; consumer group "${slowestGroup}" is furthest behind`
      const quota = `the quota of ${bytesText(quotaBytes)} for kept data`
      if (overdueBytes === undefined) return `${refused} ${bytesText(keptBytes)}, ${excess} ${quota}${cause}`
      const limit = overrunBytes > 0 ? `which do not fit ${quota}` : 'and a disk is short of space'
      return `${sends}: slow readers are still owed ${bytesText(overdueBytes)} of overdue messages, ${limit}${cause}`
    },
    advice: ({ owner, topic = 'TOPIC', slowestGroup, overrunBytes, overdueBytes }, { cli }) => {
      if (overdueBytes !== undefined)
        return `let the holders of the overdue messages catch up, release their messages, or ${overrunBytes > 0 ? 'raise retention.bytes' : 'add disk space'} (docs/operating/retention.md#overdue-messages)`
      const consume =
        slowestGroup === undefined
          ? `consume any messages that wait for a first reader (${cli} topic describe ${topic}), `
          : `let consumer group "${slowestGroup}" catch up, delete its subscription if the topic has others (${cli} ${isJmsGroup(slowestGroup) ? 'amqp subscription list' : `subscription delete ${slowestGroup} ${topic}, or subscription update with --no-keep-unconsumed`}), `
      const free = {
        topic: `${consume}keep less (${cli} topic update ${topic}), purge the topic or its dead letters (${cli} topic purge)`,
        ledgers: `trim or delete ledgers (${cli} ledger list)`,
        mqtt: 'delete unused retained messages',
      }[owner]
      return `${free}, or raise retention.bytes (docs/operating/retention.md#keeping-messages-longer)`
    },
  }),
  'registration-failed': declared({
    meaning: 'Members cannot register with a name server.',
    fields: {
      memberIds: NUMBERS,
      address: TEXT,
      error: TEXT,
      remedy: oneOf('correct-tls', 'trust-address', 'restore-network', 'start-name-server'),
    },
    text: ({ memberIds, address, error }) =>
      `${membersText(memberIds)} cannot register with name server ${address}: ${error}`,
    advice: ({ memberIds, address, remedy }) =>
      ({
        'correct-tls': `correct peerTls.mode or the certificates of name server ${address} and of the members (${runbook('peer-tls-fails')})`,
        'trust-address': `add the address of ${membersText(memberIds)} to trustedNetworks of name server ${address}, and reload it`,
        'restore-network': `restore the network from ${membersText(memberIds)} to name server ${address}, which the other members reach (${runbook('network-partition')})`,
        'start-name-server': `start name server ${address}, or restore the network to it (${runbook('name-server-down')})`,
      })[remedy],
  }),
  'endpoint-unreachable': declared({
    meaning: 'An endpoint that is no member does not answer.',
    fields: { endpoint: TEXT, error: TEXT },
    text: ({ endpoint, error }) => `endpoint ${endpoint} does not answer: ${error}`,
    advice: ({ endpoint }) =>
      `if ${endpoint} is a name server, start it; if it was a member, remove it from the list of endpoints`,
  }),
  'access-denied': declared({
    meaning:
      'A server runs, but does not serve `status`. `memberId` is absent for an endpoint that is no member.',
    fields: { memberId: optional(NUMBER), endpoint: TEXT, denied: oneOf('credentials', 'tls'), error: TEXT },
    text: ({ memberId, endpoint, denied, error }) => {
      const server = memberId === undefined ? `endpoint ${endpoint}` : who({ memberId, endpoint })
      return denied === 'tls'
        ? `TLS between this command and ${server} failed: ${error}`
        : `${server} is running, but refuses this command's credentials: ${error}`
    },
    advice: ({ denied }) =>
      denied === 'tls'
        ? `give the cluster's CA with --ca FILE or DLEDGER_CA, and --cert and --key-file if a client certificate is required; or use --profile FILE (${runbook('status-is-denied')})`
        : `set DLEDGER_ACCESS_KEY and DLEDGER_SECRET_KEY, or use --profile FILE, for a user that may read the cluster (${runbook('status-is-denied')})`,
  }),
}

/** The only advice for the members of a superseded site, which may have the only copy of acknowledged messages. */
export function returnAdvice(cli: string): string {
  return `keep clients away from the superseded members, and keep their data. To save the messages that only they have and make them standbys, ${rowAdvice(SUPERSEDED, { cli })} (${SITES_PAGE}#returning-the-old-site)`
}

function successorAdvice(cli: string): string {
  return `a recovery has superseded this cluster: stop its members, and give --endpoints a member of the new cluster. Keep their data: ${exportAdvice(cli)} (${runbook('fenced-member')})`
}
