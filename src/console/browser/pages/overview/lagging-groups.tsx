/** The consumer groups with the most unacknowledged messages. */
import type { JSX } from 'preact'
import type { groupsView } from '../../../server/views/catalog/lists.ts'
import {
  Button,
  Card,
  Empty,
  formatNumber,
  href,
  Loaded,
  type Query,
  TextLink,
  useQuery,
  view,
} from '../../kit/index.ts'
import { Missing } from './missing.tsx'
import { t } from './strings.ts'

const REQUEST = { sort: 'lag', isDescending: true, filter: 'lagging', limit: 6 } as const

type LagReading = Awaited<ReturnType<typeof groupsView.run>>

/** The lag of the cluster and of its groups. Without any leader, the request would only wait for one and fail, so it is not made. */
export function useLag(isLeaderless: boolean): Query<LagReading> {
  return useQuery((signal) => view<typeof groupsView>('groups', REQUEST, signal), [], {
    isEnabled: !isLeaderless,
  })
}

export function LaggingGroups({
  query,
  isLeaderless,
}: {
  readonly query: Query<LagReading>
  readonly isLeaderless: boolean
}): JSX.Element {
  return (
    <Card
      title={t.mostLag}
      actions={
        <Button size="small" variant="ghost" href={href(['groups'], { sort: '-lag' })}>
          {t.viewAll}
        </Button>
      }
    >
      {isLeaderless && <Empty title={t.needsLeader} />}
      <Loaded query={query}>
        {({ rows, gaps }) => (
          <>
            {rows.length === 0 && <Empty title={t.noLag} />}
            <ul class="overview-list">
              {rows.map(({ name, lag }) => (
                <li key={name} class="overview-lag">
                  <TextLink href={href(['groups', name])} value={name} />
                  <meter value={lag} max={rows[0]?.lag} aria-hidden="true" />
                  <b>{formatNumber(lag)}</b>
                </li>
              ))}
            </ul>
            <Missing names={gaps.missing.map(({ brokerGroup }) => brokerGroup)} />
          </>
        )}
      </Loaded>
    </Card>
  )
}
