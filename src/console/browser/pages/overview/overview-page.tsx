/** `#/`: the health and traffic of the cluster. Each part loads by itself, so one that needs a leader delays no other. */
import './overview.css'
import type { JSX } from 'preact'
import { Loaded, Page, param, useQuery } from '../../kit/index.ts'
import { loadStatus } from '../raft/status.tsx'
import { Events } from './events.tsx'
import { Charts, KeyFigures, Scope, useHistory } from './figures.tsx'
import { LaggingGroups, useLag } from './lagging-groups.tsx'
import { MemberCards } from './member-cards.tsx'
import { Missing } from './missing.tsx'
import { Overdue } from './overdue.tsx'
import { t } from './strings.ts'
import { Verdict } from './verdict.tsx'

export function OverviewPage(): JSX.Element {
  const status = useQuery(loadStatus, [])
  const history = useHistory()
  const groups = status.data?.groups ?? []
  const selected = groups.filter(({ group }) => group === param('group'))
  const shown = selected.length > 0 ? selected : groups
  const isLeaderless = groups.length > 0 && groups.every(({ leaderId }) => leaderId === 0)
  const lagging = useLag(isLeaderless)
  const lag = isLeaderless ? undefined : lagging.data?.lag
  return (
    <Page title={t.title} actions={<Scope groups={groups} />}>
      <Loaded query={status}>{(data) => <Verdict status={data} />}</Loaded>
      <Loaded query={history}>
        {(data) => (
          <>
            <KeyFigures history={data} groups={shown} lag={lag} />
            <Charts history={data} lag={lag} />
            <Missing names={data.missing.map(({ id, group }) => t.memberOf(id, group))} />
          </>
        )}
      </Loaded>
      {shown.length > 0 && <MemberCards groups={shown} />}
      <Overdue groups={shown} />
      <div class="overview-pair">
        <LaggingGroups query={lagging} isLeaderless={isLeaderless} />
        <Events namesGroups={groups.length > 1} />
      </div>
    </Page>
  )
}
