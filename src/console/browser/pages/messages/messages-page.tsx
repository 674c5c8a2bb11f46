/** The Messages page: the live tail and the searches by id, key, text, time and offset. */
import { Search, SearchX } from 'lucide-preact'
import type { JSX } from 'preact'
import type { MessagePage, messageSearchView } from '../../../server/views/messages/search.ts'
import {
  Card,
  Empty,
  formatNumber,
  hrefWith,
  Loaded,
  Notice,
  Page,
  type PageProps,
  param,
  Table,
  Tabs,
  useQuery,
  useRpc,
  view,
} from '../../kit/index.ts'
import { MessageDetailPage } from './message-page.tsx'
import { CoverageNotice, CursorPager, messageColumns, rowKey } from './parts.tsx'
import { SearchForm } from './search-form.tsx'
import { currentMode, integerParam, type Mode } from './search-params.ts'
import { t } from './strings.ts'
import { Tail } from './tail.tsx'

/** `#/messages` and `#/messages/TOPIC/ID`. */
export function MessagesPage({ path: [topic, messageId = ''] }: PageProps): JSX.Element {
  if (topic === undefined) return <SearchPage />
  return (
    <MessageDetailPage key={`${topic} ${messageId} ${param('offset')}`} topic={topic} messageId={messageId} />
  )
}

function SearchPage(): JSX.Element {
  const mode = currentMode()
  const topic = param('topic')
  // These are only suggestions: a user who may not list topics can still type a name.
  const listed = useRpc('dledger.v1.Admin/ListTopics', {}, { pollMs: 0 }).data
  const tabs = [
    { id: 'tail', label: t.tail },
    { id: 'id', label: t.byId },
    { id: 'key', label: t.byKey },
    { id: 'text', label: t.byText },
    { id: 'time', label: t.byTime },
    { id: 'offset', label: t.byOffset },
  ]
  const needsValue = mode === 'id' || mode === 'key' || mode === 'text'
  const isComplete = (mode === 'id' || topic !== '') && (!needsValue || param(mode) !== '')
  const prompts: Partial<Record<Mode, string>> = { id: t.enterId, key: t.enterKey, text: t.enterText }
  return (
    <Page title={t.title} description={t.description}>
      <Tabs label={t.findBy} param="by" keep={['topic']} tabs={tabs} />
      <Card>
        <SearchForm
          key={hrefWith({ cursor: '', page: '' })}
          mode={mode}
          topics={listed?.topics.map(({ name }) => name) ?? []}
          brokerGroups={listed?.coverage?.brokerGroups ?? []}
        />
      </Card>
      {!isComplete && (
        <Card>
          <Empty icon={Search} title={prompts[mode] ?? t.enterTopic}>
            {t.readOnlyHint}
            {mode === 'text' && <p>{t.textHint}</p>}
          </Empty>
        </Card>
      )}
      {isComplete && (mode === 'tail' ? <Tail key={topic} topic={topic} /> : <Results mode={mode} />)}
    </Page>
  )
}

function Results({ mode }: { readonly mode: Exclude<Mode, 'tail'> }): JSX.Element {
  const query = useQuery((signal) => search(mode, signal), [hrefWith({ page: '' })], { pollMs: 0 })
  return (
    <Loaded query={query}>
      {({ rows, next, isPending, truncated, searched, coverage }) => {
        const { id, topic, queue, offset, stored, labels, body, size } = messageColumns(isPending)
        const empty = (
          <Empty icon={SearchX} title={next === '' ? t.noMessages : t.noneSoFar}>
            {next === '' ? t.noMessagesHint : t.noneSoFarHint}
            {mode === 'id' && <p>{t.classicIdHint}</p>}
          </Empty>
        )
        return (
          <>
            <CoverageNotice coverage={coverage} />
            {truncated && <Notice tone="warn">{mode === 'id' ? t.idTruncated : t.keyTruncated}</Notice>}
            <Card>
              <Table
                label={t.title}
                columns={[id, ...(mode === 'id' ? [topic] : []), stored, queue, offset, labels, body, size]}
                rows={rows}
                rowKey={rowKey}
                empty={empty}
              />
            </Card>
            {searched !== undefined && (
              <p class="muted" role="status">
                {t.searched(formatNumber(searched))} {next === '' ? t.searchEnded : t.noneSoFarHint}
              </p>
            )}
            <CursorPager next={next} />
          </>
        )
      }}
    </Loaded>
  )
}

async function search(mode: Exclude<Mode, 'tail'>, signal: AbortSignal): Promise<MessagePage> {
  const request = {
    by: mode === 'time' || mode === 'offset' ? 'browse' : mode,
    topic: param('topic'),
    value: param(mode === 'id' || mode === 'text' ? mode : 'key'),
    beginMs: integerParam('from'),
    endMs: integerParam('to'),
    queueId: integerParam('queue'),
    offset: integerParam('offset'),
    brokerGroup: param('brokerGroup'),
    tags: param('tags'),
    cursor: param('cursor'),
  } as const
  return view<typeof messageSearchView>('message-search', request, signal)
}
