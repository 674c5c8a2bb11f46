/** A thumbnail of each broker group, the worst verdict first, a page at a time. */
import { ChevronLeft, ChevronRight } from 'lucide-preact'
import type { JSX } from 'preact'
import type { BrokerGroupStatus } from '../../../../rpc/generated/monitor-types.ts'
import {
  Button,
  common,
  Empty,
  hrefWith,
  matches,
  SearchBox,
  setParams,
  tableState,
  Text,
  Toolbar,
} from '../../kit/index.ts'
import { Diagram } from './diagram.tsx'
import { VerdictBadge, worstFirst } from './status.tsx'
import { t } from './strings.ts'
import { topologyOf } from './topology.ts'

const GROUPS_PER_PAGE = 8

export function GroupPicker({
  groups,
  selected,
}: {
  readonly groups: readonly BrokerGroupStatus[]
  readonly selected: string
}): JSX.Element {
  const { search, offset } = tableState({ pageSize: GROUPS_PER_PAGE })
  const found = worstFirst(groups).filter(({ group }) => matches(search, group))
  const pageCount = Math.max(1, Math.ceil(found.length / GROUPS_PER_PAGE))
  const page = Math.min(pageCount, offset / GROUPS_PER_PAGE + 1)
  return (
    <>
      {(groups.length > GROUPS_PER_PAGE || search !== '') && (
        <Toolbar>
          <SearchBox label={t.searchGroups} />
          <span class="spacer" />
          <span class="muted">
            {page} / {pageCount}
          </span>
          <Button
            size="small"
            icon={ChevronLeft}
            label={common.previous}
            disabled={page === 1}
            onClick={() => setParams({ page: page - 1 })}
          />
          <Button
            size="small"
            icon={ChevronRight}
            label={common.next}
            disabled={page === pageCount}
            onClick={() => setParams({ page: page + 1 })}
          />
        </Toolbar>
      )}
      {found.length === 0 && <Empty title={common.noMatches} />}
      <nav class="raft-groups" aria-label={t.groups}>
        {found.slice((page - 1) * GROUPS_PER_PAGE, page * GROUPS_PER_PAGE).map((group) => (
          <a
            key={group.group}
            class="card"
            href={hrefWith({ group: group.group, 'terms-page': undefined })}
            aria-current={group.group === selected ? 'true' : undefined}
          >
            <Diagram group={group.group} topology={topologyOf(group)} isThumbnail />
            <div>
              <b>
                <Text value={group.group} />
              </b>
              <span class="row">
                <VerdictBadge group={group} />
              </span>
              <span class="muted">{t.inTerm(group.term)}</span>
            </div>
          </a>
        ))}
      </nav>
    </>
  )
}
