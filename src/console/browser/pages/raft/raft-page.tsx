/** `#/raft?group=NAME`: one broker group in detail, by default that of the member that serves the page. */
import './raft.css'
import type { JSX } from 'preact'
import type { BrokerGroupStatus, ClusterStatus } from '../../../../rpc/generated/monitor-types.ts'
import { Card, Empty, Loaded, Notice, Page, param, Text, useQuery, visible } from '../../kit/index.ts'
import { Diagram, Legend } from './diagram.tsx'
import { Elections } from './elections.tsx'
import { GroupPicker } from './group-picker.tsx'
import { AnomalyNotice, LinkMatrix } from './links.tsx'
import { Replication } from './replication.tsx'
import { loadStatus, summaryText, VerdictBadge } from './status.tsx'
import { t } from './strings.ts'
import { topologyOf } from './topology.ts'
import { TransferButton } from './transfer.tsx'

export function RaftPage(): JSX.Element {
  const query = useQuery(loadStatus, [])
  return (
    <Page
      title={t.title}
      description={query.data && t.observedBy(query.data.observerId, query.data.observerGroup)}
    >
      <Loaded query={query}>{(status) => <Groups status={status} />}</Loaded>
    </Page>
  )
}

function Groups({ status }: { readonly status: ClusterStatus }): JSX.Element {
  const name = param('group', status.observerGroup)
  const group = status.groups.find((one) => one.group === name)
  return (
    <>
      {(status.groups.length > 1 || group === undefined) && (
        <GroupPicker groups={status.groups} selected={name} />
      )}
      {group === undefined ? (
        <Empty title={t.noSuchGroup(visible(name))} />
      ) : (
        <Group
          key={name}
          group={group}
          observerId={name === status.observerGroup ? status.observerId : undefined}
        />
      )}
    </>
  )
}

function Group({
  group,
  observerId,
}: {
  readonly group: BrokerGroupStatus
  readonly observerId: number | undefined
}): JSX.Element {
  const topology = topologyOf(group)
  const { nodes, anomalies } = topology
  const isLinked =
    nodes.length > 1 &&
    group.leaderId !== 0 &&
    anomalies.length === 0 &&
    group.links.every(({ state }) => state === 'up')
  return (
    <>
      <Card
        title={
          <span class="row">
            <Text value={group.group} />
            <VerdictBadge group={group} />
          </span>
        }
        description={summaryText(group)}
        actions={<TransferButton group={group} topology={topology} />}
      >
        <div class="raft-group">
          <div class="raft-stage">
            <Diagram group={group.group} topology={topology} observerId={observerId} />
            {nodes.length > 1 && <Legend />}
          </div>
          {nodes.length > 1 && (
            <div class="stack">
              {isLinked && <Notice tone="good">{t.allLinked}</Notice>}
              {anomalies.map((anomaly) => (
                <AnomalyNotice key={JSON.stringify(anomaly)} anomaly={anomaly} />
              ))}
              <LinkMatrix group={group} />
              <p class="raft-hint">{t.arrowsHint}</p>
            </div>
          )}
        </div>
      </Card>
      <Replication nodes={nodes} />
      <Elections group={group} />
    </>
  )
}
