/** The replication progress of each member of a group. */
import type { JSX } from 'preact'
import { Card, type Column, formatNumber, Table, Unknown, visible } from '../../kit/index.ts'
import { RoleBadge } from './status.tsx'
import { t } from './strings.ts'
import type { Node } from './topology.ts'

export function Replication({ nodes }: { readonly nodes: readonly Node[] }): JSX.Element {
  const figure = (
    key: 'term' | 'last' | 'commit' | 'applied' | 'match' | 'lag',
    read: (node: Node) => number | undefined,
  ): Column<Node> => ({
    key,
    title: t[key],
    align: 'right',
    render: (node) => (read(node) === undefined ? <Unknown /> : formatNumber(read(node))),
  })
  const columns: Column<Node>[] = [
    {
      key: 'member',
      title: t.member,
      render: ({ id, endpoint }) => (
        <span class="nowrap">
          <b>{t.memberName(id)}</b> <span class="muted">{visible(endpoint)}</span>
        </span>
      ),
    },
    { key: 'role', title: t.role, render: (node) => <RoleBadge node={node} /> },
    {
      key: 'leader',
      title: t.leader,
      render: ({ status }) =>
        status === undefined ? <Unknown /> : status.leaderId === 0 ? t.none : t.memberName(status.leaderId),
    },
    figure('term', ({ status }) => status?.term),
    figure('last', ({ status }) => status?.lastIndex),
    figure('commit', ({ status }) => status?.commitIndex),
    figure('applied', ({ status }) => status?.appliedIndex),
    figure('match', ({ matchIndex }) => matchIndex),
    figure('lag', ({ lag }) => lag),
  ]
  return (
    <Card title={t.replication} description={t.replicationHint}>
      <Table label={t.replication} prefix="members-" columns={columns} rows={nodes} rowKey={({ id }) => id} />
    </Card>
  )
}
