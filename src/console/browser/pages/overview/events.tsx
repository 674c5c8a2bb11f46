/** The newest events of the cluster. */
import { CircleAlert, Info, TriangleAlert } from 'lucide-preact'
import type { JSX } from 'preact'
import type { clusterEventsView } from '../../../server/views/cluster.ts'
import type { ClusterEvent } from '../../../../rpc/generated/monitor-types.ts'
import {
  Badge,
  Card,
  Empty,
  Loaded,
  param,
  Segmented,
  setParams,
  Time,
  useQuery,
  view,
  Prose,
  visible,
} from '../../kit/index.ts'
import { eventText } from './event-text.ts'
import { Missing } from './missing.tsx'
import { t } from './strings.ts'

const EVENTS_MAX = 50
const SEVERITIES = {
  info: [Info, 'muted'],
  warning: [TriangleAlert, 'text-warn'],
  error: [CircleAlert, 'text-bad'],
} as const

export function Events({ namesGroups }: { readonly namesGroups: boolean }): JSX.Element {
  const query = useQuery(
    (signal) => view<typeof clusterEventsView>('cluster-events', { limit: EVENTS_MAX }, signal),
    [],
  )
  const filter = param('events') === 'problems' ? 'problems' : ''
  const options = [
    { value: '', label: t.all },
    { value: 'problems', label: t.onlyProblems },
  ]
  return (
    <Card
      title={t.events}
      actions={
        <Segmented
          label={t.events}
          value={filter}
          options={options}
          onChange={(events) => setParams({ events })}
        />
      }
    >
      <Loaded query={query}>
        {({ events, missing }) => {
          const shown = events.filter(({ severity }) => filter === '' || severity !== 'info')
          return (
            <>
              {shown.length === 0 ? (
                <Empty title={filter === '' ? t.noEvents : t.noProblems} />
              ) : (
                <ul class="overview-list overview-events" aria-label={t.events} tabIndex={0}>
                  {shown.map((event, at) => (
                    <Row key={at} event={event} namesGroup={namesGroups} />
                  ))}
                </ul>
              )}
              <Missing names={missing.map(({ id, group }) => t.memberOf(id, group))} />
            </>
          )
        }}
      </Loaded>
    </Card>
  )
}

function Row({
  event,
  namesGroup,
}: {
  readonly event: ClusterEvent
  readonly namesGroup: boolean
}): JSX.Element {
  const severity = event.severity === 'warning' || event.severity === 'error' ? event.severity : 'info'
  const [Icon, color] = SEVERITIES[severity]
  return (
    <li>
      <Icon size={15} class={color} role="img" aria-label={t[severity]} />
      <span>
        {namesGroup && (
          <>
            <Badge>{visible(event.group)}</Badge>{' '}
          </>
        )}
        <Prose value={eventText(event)} />
      </span>
      <span class="muted nowrap">
        <Time ms={event.timeMs} relative />
      </span>
    </li>
  )
}
