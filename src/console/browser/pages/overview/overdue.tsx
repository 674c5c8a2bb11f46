/** The largest holders of overdue messages in each broker group. Without any, nothing is shown. */
import type { JSX } from 'preact'
import { remedyFor } from '../../../../base/text/holder-remedy.ts'
import type { OverdueHolder } from '../../../../rpc/generated/admin-types.ts'
import type { BrokerGroupStatus } from '../../../../rpc/generated/monitor-types.ts'
import { Badge, Card, type Column, formatBytes, formatNumber, Table, Text } from '../../kit/index.ts'
import { t } from './strings.ts'

const KINDS = [
  'subscription',
  'deadLetters',
  'forward',
  'mqttSession',
  'mqttShare',
  'mqttRelay',
  'temporaryQueue',
  'transactions',
] as const

type Row = OverdueHolder & { readonly group: string; readonly key: string }

export function Overdue({ groups }: { readonly groups: readonly BrokerGroupStatus[] }): JSX.Element | null {
  const reports = groups.flatMap(({ group, leaderId, members }) => {
    const overdue = members.find(({ id }) => id === leaderId)?.status?.retention?.overdue
    return overdue ? { group, ...overdue } : []
  })
  if (reports.length === 0) return null
  const rows = reports.flatMap(({ group, holders }) =>
    holders.map((holder, at) => ({ ...holder, group, key: `${group} ${at}` })),
  )
  const total = (key: 'bytes' | 'holderCount'): number => reports.reduce((sum, one) => sum + one[key], 0)
  return (
    <Card title={t.overdue}>
      <p class="muted">{t.overdueHint(formatBytes(total('bytes')), rows.length, total('holderCount'))}</p>
      <Table label={t.overdue} columns={columns(groups.length > 1)} rows={rows} rowKey={({ key }) => key} />
    </Card>
  )
}

function columns(namesGroups: boolean): Column<Row>[] {
  const group: Column<Row> = {
    key: 'group',
    title: t.brokerGroup,
    render: (row) => <Text value={row.group} />,
  }
  return [
    ...(namesGroups ? [group] : []),
    {
      key: 'holder',
      title: t.holder,
      render: ({ kind, name = '', isAbsent }) => (
        <>
          {kindName(kind)} <Text value={name} /> {isAbsent && <Badge tone="warn">{t.absent}</Badge>}
        </>
      ),
    },
    { key: 'topic', title: t.topic, render: ({ topic = '' }) => <Text value={topic} /> },
    { key: 'messages', title: t.messages, align: 'right', render: (row) => formatNumber(row.messages) },
    { key: 'bytes', title: t.size, align: 'right', render: (row) => formatBytes(row.bytes) },
    {
      key: 'remedy',
      title: t.advice,
      render: (row) => {
        const { text, command } = remedyFor(row)
        return (
          <span lang="en">
            {text}: <Text value={`dledger-cli ${command}`} mono />
          </span>
        )
      },
    },
  ]
}

/** A newer member can report a kind that this page does not know. */
function kindName(kind: string): string {
  const known = KINDS.find((one) => one === kind)
  return known === undefined ? kind : t[known]
}
