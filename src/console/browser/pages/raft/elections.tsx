/** Who led a group when: a lane for each member, and a table of the terms. */
import type { JSX } from 'preact'
import type { clusterEventsView } from '../../../server/views/cluster.ts'
import type { BrokerGroupStatus } from '../../../../rpc/generated/monitor-types.ts'
import {
  Badge,
  Card,
  type Column,
  formatDuration,
  Loaded,
  Table,
  Time,
  Unknown,
  useQuery,
  view,
} from '../../kit/index.ts'
import { t } from './strings.ts'
import { barsOf, type Tenure, tenuresOf } from './timeline.ts'

const ROWS_PER_PAGE = 8
/** A narrower bar has no room for its term. */
const LABELED_WIDTH_MIN = 0.08

export function Elections({ group }: { readonly group: BrokerGroupStatus }): JSX.Element {
  const query = useQuery(
    (signal) => view<typeof clusterEventsView>('cluster-events', { limit: 1 }, signal),
    [group.term, group.leaderId],
    { keepsPrevious: true },
  )
  return (
    <Card title={t.elections} description={t.electionsHint}>
      <Loaded query={query}>
        {({ terms, timeMs }) => {
          const tenures = tenuresOf(terms, group.group)
          return (
            <>
              {tenures.length > 0 && (
                <Lanes ids={group.members.map(({ id }) => id)} tenures={tenures} nowMs={timeMs} />
              )}
              <Table
                label={t.elections}
                prefix="terms-"
                pageSize={ROWS_PER_PAGE}
                columns={columnsAt(timeMs)}
                rows={tenures.toReversed()}
                rowKey={({ term }) => term}
                empty={t.noElections}
              />
            </>
          )
        }}
      </Loaded>
    </Card>
  )
}

function Lanes(props: {
  readonly ids: readonly number[]
  readonly tenures: readonly Tenure[]
  readonly nowMs: number
}): JSX.Element {
  const bars = barsOf(props.tenures, props.nowMs)
  const ids = [...new Set([...props.ids, ...props.tenures.map(({ leaderId }) => leaderId)])].sort(
    (a, b) => a - b,
  )
  return (
    <div class="raft-lanes" aria-hidden="true">
      {[...ids, 0].map((id) => (
        <div key={id} class="raft-lane">
          <span>{id === 0 ? t.noLeader : t.memberName(id)}</span>
          <div class="raft-track">
            {bars
              .filter(({ leaderId }) => leaderId === id)
              .map(({ term, left, width }) => (
                // Preact sets an object's properties through the CSSOM, which the content security policy allows.
                <span
                  key={term}
                  class={id === 0 ? 'raft-bar raft-gap' : 'raft-bar'}
                  style={{ left: `${left * 100}%`, width: `${width * 100}%` }}
                  title={id === 0 ? t.noLeader : t.inTerm(term)}
                >
                  {id !== 0 && width >= LABELED_WIDTH_MIN && t.inTerm(term)}
                </span>
              ))}
          </div>
        </div>
      ))}
      <div class="raft-axis">
        <Time ms={props.tenures[0]?.startMs} />
        <span>{t.now}</span>
      </div>
    </div>
  )
}

function columnsAt(nowMs: number): Column<Tenure>[] {
  const causes = new Map([
    ['startup', t.startup],
    ['transfer', t.transferred],
    ['timeout', t.timeout],
  ])
  return [
    {
      key: 'term',
      title: t.term,
      render: ({ term, endMs }) => (
        <>
          <b>{term}</b> {endMs === undefined && <Badge tone="info">{t.current}</Badge>}
        </>
      ),
    },
    { key: 'leader', title: t.leader, render: ({ leaderId }) => t.memberName(leaderId) },
    { key: 'elected', title: t.elected, render: ({ startMs }) => <Time ms={startMs} /> },
    { key: 'cause', title: t.cause, render: ({ cause }) => causes.get(cause) ?? <Unknown /> },
    {
      key: 'leaderless',
      title: t.leaderless,
      align: 'right',
      render: ({ leaderlessMs }) => (leaderlessMs === undefined ? <Unknown /> : formatDuration(leaderlessMs)),
    },
    {
      key: 'led',
      title: t.ledFor,
      align: 'right',
      render: ({ startMs, endMs = nowMs }) => formatDuration(Math.max(0, endMs - startMs)),
    },
  ]
}
