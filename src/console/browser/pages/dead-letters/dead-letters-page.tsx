/** The consumer groups that have dead letters, and the dead letters of one group. */
import { CircleCheck, Download, Redo2 } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { MessageRow } from '../../../server/views/messages/body.ts'
import type { DeadLetterGroups, deadLetterGroupsView } from '../../../server/views/messages/dead-letters.ts'
import type { MessagePage, messageSearchView } from '../../../server/views/messages/search.ts'
import type { QueueStatus } from '../../../../rpc/generated/admin-types.ts'
import {
  apiErrorOf,
  Badge,
  Button,
  Card,
  type Column,
  Empty,
  href,
  Loaded,
  matches,
  numberColumn,
  Page,
  type PageProps,
  param,
  rpc,
  SearchBox,
  Table,
  tableState,
  TextLink,
  Toolbar,
  Unknown,
  useQuery,
  view,
} from '../../kit/index.ts'
import {
  CoverageNotice,
  CursorPager,
  DEAD_LETTER_PREFIX,
  messageColumns,
  placeText,
  rowKey,
  TopicLink,
} from '../messages/parts.tsx'
import { ExportDialog } from './export-dialog.tsx'
import { RedriveDialog } from './redrive-dialog.tsx'
import { planRedrive, planSelection, type RedrivePlan } from './redrive-plan.ts'
import { t } from './strings.ts'

interface Letters extends Pick<MessagePage, 'rows' | 'next' | 'coverage'> {
  readonly queues: readonly QueueStatus[]
}

/** `#/dead-letters` and `#/dead-letters/GROUP`. */
export function DeadLettersPage({ path: [group] }: PageProps): JSX.Element {
  return group === undefined ? <Groups /> : <GroupLetters key={group} group={group} />
}

function Groups(): JSX.Element {
  const query = useQuery((signal) => view<typeof deadLetterGroupsView>('dead-letter-groups', {}, signal), [])
  const columns: Column<DeadLetterGroups['groups'][number]>[] = [
    {
      key: 'group',
      title: t.group,
      sort: ({ group }) => group,
      render: ({ group }) => <TextLink href={href(['dead-letters', group])} value={group} />,
    },
    numberColumn('messages', t.title, ({ messages }) => messages),
  ]
  return (
    <Page title={t.title} description={t.description}>
      <Toolbar>
        <SearchBox label={t.searchGroups} />
      </Toolbar>
      <Loaded query={query}>
        {({ groups, coverage }) => (
          <>
            <CoverageNotice coverage={coverage} />
            <Card>
              <Table
                label={t.groups}
                columns={columns}
                rows={groups.filter(({ group }) => matches(tableState().search, group))}
                rowKey={({ group }) => group}
                defaultSort="-messages"
                empty={<Empty icon={CircleCheck} title={t.none} />}
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  )
}

function GroupLetters({ group }: { readonly group: string }): JSX.Element {
  const cursor = param('cursor')
  const query = useQuery((signal) => loadLetters(group, cursor, signal), [cursor])
  const [plan, setPlan] = useState<RedrivePlan | undefined>(undefined)
  const [isExporting, setExporting] = useState(false)
  const [keys, setKeys] = useState<readonly string[]>([])
  // Only rows that are shown count, so a selection never covers another page or a dead letter that is gone.
  const selected = query.data?.rows.filter((row) => keys.includes(rowKey(row))) ?? []
  const select = (row: MessageRow, isOn: boolean): void =>
    setKeys([...selected.filter((one) => one !== row), ...(isOn ? [row] : [])].map(rowKey))
  const queues = query.data?.queues ?? []
  const all = planRedrive(queues)
  const { id, queue, offset, stored, labels, body } = messageColumns()
  const columns: Column<MessageRow>[] = [
    {
      key: 'select',
      title: '',
      render: (row) => (
        <input
          type="checkbox"
          aria-label={t.select(placeText(row))}
          checked={selected.includes(row)}
          onChange={(event) => select(row, event.currentTarget.checked)}
        />
      ),
    },
    {
      key: 'origin',
      title: `${id.title} / ${t.originalTopic}`,
      render: (row) => (
        <>
          {id.render(row)}
          {row.originalTopic ? <TopicLink topic={row.originalTopic} /> : <Unknown />}
        </>
      ),
    },
    stored,
    queue,
    offset,
    labels,
    body,
    {
      key: 'redrive',
      title: '',
      align: 'right',
      render: (row) => (
        <Button
          size="small"
          icon={Redo2}
          label={t.redriveUpTo}
          onClick={() => setPlan(planRedrive(queues, row))}
        />
      ),
    },
  ]
  const actions = (
    <>
      <Button href={href(['groups', group])}>{t.group}</Button>
      <Button icon={Download} disabled={all.count === 0} onClick={() => setExporting(true)}>
        {t.export}
      </Button>
      <Button icon={Redo2} disabled={selected.length === 0} onClick={() => setPlan(planSelection(selected))}>
        {t.redriveSelected}
      </Button>
      <Button variant="primary" icon={Redo2} disabled={all.count === 0} onClick={() => setPlan(all)}>
        {t.redriveAll}
      </Button>
    </>
  )
  return (
    <Page
      title={group}
      description={t.groupDescription}
      crumbs={[{ label: t.title, href: href(['dead-letters']) }]}
      badges={all.count > 0 && <Badge tone="bad">{t.count(all.count)}</Badge>}
      actions={actions}
    >
      <Loaded query={query}>
        {({ rows, next, coverage }) => (
          <>
            <CoverageNotice coverage={coverage} />
            <Card>
              <Table
                label={t.title}
                columns={columns}
                rows={rows}
                rowKey={rowKey}
                empty={<Empty icon={CircleCheck} title={all.count === 0 ? t.none : t.noMore} />}
              />
            </Card>
            <CursorPager next={next} />
          </>
        )}
      </Loaded>
      {plan && <RedriveDialog group={group} plan={plan} onClose={() => setPlan(undefined)} />}
      {isExporting && <ExportDialog group={group} onClose={() => setExporting(false)} />}
    </Page>
  )
}

async function loadLetters(group: string, cursor: string, signal: AbortSignal): Promise<Letters> {
  const topic = DEAD_LETTER_PREFIX + group
  try {
    const page = await view<typeof messageSearchView>(
      'message-search',
      { by: 'browse', topic, cursor },
      signal,
    )
    const { queues, coverage } = await rpc('dledger.v1.Admin/DescribeTopic', { name: topic }, signal)
    return { ...page, queues, coverage: coverage?.missing.length ? coverage : page.coverage }
  } catch (error) {
    if (apiErrorOf(error).code !== 'TOPIC_NOT_FOUND') throw error
    // The first dead letter creates the topic. This call fails if the group does not exist either.
    const { coverage } = await rpc('dledger.v1.Admin/DescribeGroup', { name: group }, signal)
    return { rows: [], next: '', queues: [], coverage }
  }
}
