/** The findings that come from comparing a broker group with the other groups of its cluster. Pure. */
import { countText } from '../../base/text/count-text.ts'
import {
  type Commands,
  declared,
  FLAG,
  membersText,
  NUMBER,
  NUMBERS,
  rowAdvice,
  runbook,
  TEXT,
  TEXTS,
} from './declaration.ts'
import { SITES_PAGE } from './group-declarations.ts'
import { differentSites, UNJOINED } from './situations.ts'

const DRIFT = runbook('drift-between-groups')
const REPEAT_TOPIC_COMMAND = `unless a change is still running, repeat the topic or cluster command that was interrupted (${DRIFT})`

export const CLUSTER_DECLARATIONS = {
  'group-down': declared({
    meaning: 'The cluster records a group of which no member answers.',
    fields: { group: TEXT },
    text: () =>
      'the cluster records this group: its messages, ordered keys and ledgers are unavailable until it returns',
    advice: ({ group }, { cli }) =>
      `if the group was restored from a backup, run "${cli} cluster join -e" with one member of each group; if it is lost for good, remove it: ${cli} cluster remove ${group} --force --accept-data-loss (${runbook('broker-group-down')})`,
  }),
  'group-draining': declared({
    meaning: 'The group takes no new messages.',
    fields: { group: TEXT },
    text: () => 'the group is draining: it takes no new messages',
    advice: ({ group }, { cli }) =>
      `follow the progress with "${cli} cluster drain ${group}", then remove the group (${runbook('draining-group')})`,
  }),
  'removed-group-runs': declared({
    meaning: 'A group that was removed from the cluster still runs.',
    fields: { otherGroup: TEXT },
    text: ({ otherGroup }) => `group ${otherGroup} was removed from the cluster and still runs`,
    advice: ({ otherGroup }) =>
      `take ${otherGroup} out of all endpoint lists and stop its members (${runbook('draining-group')})`,
  }),
  'group-link-down': declared({
    meaning: 'Members cannot reach another group that has a leader.',
    fields: { group: TEXT, memberIds: NUMBERS, otherGroup: TEXT },
    text: ({ memberIds, otherGroup }) =>
      `${membersText(memberIds)} cannot reach group ${otherGroup}, which has a leader`,
    advice: ({ group, otherGroup }) =>
      `check the network and peerTls between the peer ports of ${group} and ${otherGroup} (${runbook('groups-cut-off-from-each-other')})`,
  }),
  'active-sites-differ': declared({
    meaning:
      'The group is active at `site`, and others at `toSite`. `isReady`: the standbys there follow their leaders.',
    fields: { site: TEXT, toSite: TEXT, otherGroups: TEXTS, isReady: FLAG },
    text: ({ site, toSite, otherGroups }) =>
      `this group is active at site ${site}, and ${otherGroups.join(', ')} at site ${toSite}: the cluster depends on both sites`,
    situation: ({ toSite }) => differentSites(toSite),
    advice: ({ toSite, isReady }, { cli }) =>
      `${isReady ? '' : `once the standbys at ${toSite} are healthy, `}${rowAdvice(differentSites(toSite), { cli })} (${SITES_PAGE}#switching-sites)`,
  }),
  'group-replaced': declared({
    meaning: 'A recorded group now has another cluster id.',
    fields: { otherGroup: TEXT, clusterId: TEXT, otherClusterId: TEXT },
    text: ({ otherGroup, clusterId, otherClusterId }) =>
      `this group records group ${otherGroup} with the cluster id "${clusterId}", but it now has "${otherClusterId}"`,
    situation: () => UNJOINED,
    advice: ({ otherGroup }, { cli }) =>
      `if ${otherGroup} was restored or recovered, ${rowAdvice(UNJOINED, { cli })} (${runbook('restored-group')})`,
  }),
  'record-one-sided': declared({
    meaning: 'The group records another group that does not record it.',
    fields: { otherGroup: TEXT },
    text: ({ otherGroup }) => `this group records group ${otherGroup}, which does not record it`,
    advice: repeatClusterCommand,
  }),
  'record-missing': declared({
    meaning: 'Another group records `recordedGroup`, and this group does not.',
    fields: { otherGroup: TEXT, recordedGroup: TEXT },
    text: ({ otherGroup, recordedGroup }) =>
      `group ${otherGroup} records group ${recordedGroup}, and this group does not`,
    advice: repeatClusterCommand,
  }),
  'record-id-differs': declared({
    meaning: 'Two groups record `recordedGroup` with different cluster ids.',
    fields: { otherGroup: TEXT, recordedGroup: TEXT, clusterId: TEXT, otherClusterId: TEXT },
    text: ({ otherGroup, recordedGroup, clusterId, otherClusterId }) =>
      `group ${recordedGroup} has the cluster id "${clusterId}" here and "${otherClusterId}" in group ${otherGroup}`,
    advice: repeatClusterCommand,
  }),
  'record-state-differs': declared({
    meaning: 'Two groups record `recordedGroup` in different states.',
    fields: { otherGroup: TEXT, recordedGroup: TEXT, state: TEXT, otherState: TEXT },
    text: ({ otherGroup, recordedGroup, state, otherState }) =>
      `group ${recordedGroup} is ${state} here and ${otherState} in group ${otherGroup}`,
    advice: repeatClusterCommand,
  }),
  'placement-changing': declared({
    meaning: "A change of a topic's placement has not finished.",
    fields: { topic: TEXT, placement: TEXTS, nextPlacement: TEXTS },
    text: ({ topic, placement, nextPlacement }) =>
      `the placement of topic "${topic}" is changing from ${placement.join(', ')} to ${nextPlacement.join(', ')}: sends of the keys that move are refused`,
    advice: () => REPEAT_TOPIC_COMMAND,
  }),
  'placement-differs': declared({
    meaning: 'Two groups have different placements of a topic.',
    fields: {
      topic: TEXT,
      otherGroup: TEXT,
      placement: TEXTS,
      epoch: NUMBER,
      otherPlacement: TEXTS,
      otherEpoch: NUMBER,
    },
    text: ({ topic, otherGroup, placement, epoch, otherPlacement, otherEpoch }) =>
      `topic "${topic}" has ${placementText(placement, epoch)} here and ${placementText(otherPlacement, otherEpoch)} in group ${otherGroup}`,
    advice: () => REPEAT_TOPIC_COMMAND,
  }),
  'topic-missing': declared({
    meaning: 'A topic is placed on a group that does not have it.',
    fields: { topic: TEXT, otherGroup: TEXT },
    text: ({ topic, otherGroup }) =>
      `topic "${topic}" is placed on group ${otherGroup}, which does not have it`,
    advice: () => REPEAT_TOPIC_COMMAND,
  }),
  'topic-type-differs': declared({
    meaning: 'A topic has another message type in another group.',
    fields: { topic: TEXT, otherGroup: TEXT },
    text: ({ topic, otherGroup }) => `topic "${topic}" has another message type in group ${otherGroup}`,
    advice: () =>
      `repeat "topic update --type", or delete the topic in the groups where its type is wrong, and create it again (${DRIFT})`,
  }),
  'former-topic-kept': declared({
    meaning: 'A rejoin has kept a topic read-only that the cluster has created again with another type.',
    fields: { topic: TEXT, group: TEXT },
    text: ({ topic }) =>
      `the group keeps the messages of a former topic "${topic}" of another type, read-only`,
    advice: ({ topic, group }, { cli }) =>
      `when they are consumed, delete them: ${cli} topic delete ${topic} --broker-groups ${group}`,
  }),
  'forward-missing': declared({
    meaning: 'Other groups forward `topic` to `target`, and this group does not.',
    fields: { topic: TEXT, target: TEXT },
    text: ({ topic, target }) =>
      `topic "${topic}" is forwarded to "${target}" in other groups, but not in this one`,
    advice: (_, { cli }) =>
      `run "${cli} cluster sync" to start the forward there, or stop it in all groups (${DRIFT})`,
  }),
  'consumer-group-differs': declared({
    meaning: 'A consumer group has other settings in another group.',
    fields: { consumerGroup: TEXT, otherGroup: TEXT },
    text: ({ consumerGroup, otherGroup }) =>
      `consumer group "${consumerGroup}" has different settings in group ${otherGroup}`,
    advice: (_, { cli }) => repeatForAll(`"${cli} group"`),
  }),
  'users-differ': declared({
    meaning: 'Another group has other users or policies.',
    fields: { otherGroup: TEXT },
    text: ({ otherGroup }) => `users or policies differ from those of group ${otherGroup}`,
    advice: (_, { cli }) => repeatForAll(`"${cli} user" or "${cli} acl"`),
  }),
  'settings-differ': declared({
    meaning: 'Another group has other settings or quotas.',
    fields: { otherGroup: TEXT },
    text: ({ otherGroup }) => `settings or quotas differ from those of group ${otherGroup}`,
    advice: (_, { cli }) => repeatForAll(`"${cli} config" or "${cli} quota"`),
  }),
  'topic-quotas-differ': declared({
    meaning: 'A topic has other quotas in another group.',
    fields: { topic: TEXT, otherGroup: TEXT },
    text: ({ topic, otherGroup }) => `topic "${topic}" has different quotas in group ${otherGroup}`,
    advice: (_, { cli }) => repeatForAll(`"${cli} quota"`),
  }),
  'more-differences': declared({
    meaning: 'There are `count` more findings like the preceding ones.',
    fields: { count: NUMBER },
    text: ({ count }) => `and ${countText(count, 'more difference')} of this kind`,
  }),
}

function repeatClusterCommand(_: object, { cli }: Commands): string {
  return `repeat the "${cli} cluster" command that was interrupted: join, drain or remove (${DRIFT})`
}

function repeatForAll(command: string): string {
  return `unless that is intended, repeat the ${command} command for all groups (${DRIFT})`
}

function placementText(placement: readonly string[], epoch: number): string {
  return placement.length === 0 ? 'no placement' : `the placement ${placement.join(', ')} (epoch ${epoch})`
}
