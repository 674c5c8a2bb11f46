/** A card for each member, those of the groups with the worst verdict first. */
import type { JSX } from 'preact'
import type { MemberStatus } from '../../../../rpc/generated/admin-types.ts'
import type { BrokerGroupStatus } from '../../../../rpc/generated/monitor-types.ts'
import { formatBytes, formatDuration, formatNumber, href, Text } from '../../kit/index.ts'
import { RoleBadge, worstFirst } from '../raft/status.tsx'
import { topologyOf } from '../raft/topology.ts'
import { t } from './strings.ts'

const GROUPS_SHOWN = 4

export function MemberCards({ groups }: { readonly groups: readonly BrokerGroupStatus[] }): JSX.Element {
  const cards = worstFirst(groups)
    .slice(0, GROUPS_SHOWN)
    .flatMap((group) =>
      topologyOf(group).nodes.map((node) => (
        <li key={`${group.group}/${node.id}`} class="card member-card">
          <div class="row">
            <a href={href(['raft'], { group: group.group })}>
              {groups.length > 1 && (
                <>
                  <Text value={group.group} /> ·{' '}
                </>
              )}
              {t.member(node.id)}
            </a>
            <RoleBadge node={node} />
            <span class="spacer" />
            <span class="muted">
              <Text value={node.endpoint} mono />
            </span>
          </div>
          {node.status === undefined ? (
            <p class="muted" lang="en">
              <Text value={node.error} />
            </p>
          ) : (
            <MemberFigures status={node.status} />
          )}
        </li>
      )),
    )
  return (
    <>
      <ul class="member-cards" aria-label={t.members}>
        {cards}
      </ul>
      {groups.length > GROUPS_SHOWN && <a href={href(['raft'])}>{t.showAll(groups.length)}</a>}
    </>
  )
}

function MemberFigures({ status }: { readonly status: MemberStatus }): JSX.Element {
  const { diskFreeBytes, diskTotalBytes, remotingConnections, revokedKeyCount = 0 } = status
  const figures = [
    [t.uptime, formatDuration(status.uptimeMs)],
    [t.memory, formatBytes(status.memoryBytes)],
    [t.applied, formatNumber(status.appliedIndex)],
    [t.version, <Text value={status.version} />],
    ...(remotingConnections === undefined ? [] : [[t.classic, formatNumber(remotingConnections)]]),
    ...(revokedKeyCount === 0 ? [] : [[t.revokedKeys, formatNumber(revokedKeyCount)]]),
  ]
  return (
    <>
      <dl>
        {figures.map(([label, value], at) => (
          <div key={at}>
            <dt>{label}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      {diskTotalBytes > 0 && (
        <div class="member-disk">
          <span>{t.disk}</span>
          <meter value={diskTotalBytes - diskFreeBytes} max={diskTotalBytes} aria-hidden="true" />
          <span>{t.free(formatBytes(diskFreeBytes), formatBytes(diskTotalBytes))}</span>
        </div>
      )}
    </>
  )
}
