/** Open and parked transactions, which an operator can end in place of their producer. */
import { CircleCheck } from 'lucide-preact'
import type { JSX } from 'preact'
import type { Json } from '../../../server/api.ts'
import type { HalfMessage, transactionView } from '../../../server/views/messages/pending.ts'
import type { OpenTransaction } from '../../../../rpc/generated/transactions-types.ts'
import {
  Badge,
  Button,
  Card,
  type Column,
  common,
  confirm,
  Empty,
  Facts,
  formatBytes,
  formatNumber,
  href,
  Loaded,
  navigate,
  Page,
  type PageProps,
  param,
  rpc,
  Segmented,
  setParams,
  Stat,
  Stats,
  Table,
  Text,
  Time,
  toast,
  Toolbar,
  useQuery,
  useRpc,
  view,
} from '../../kit/index.ts'
import { BodyViewer } from '../messages/body-viewer.tsx'
import { CoverageNotice, CursorPager, Properties, TopicLink } from '../messages/parts.tsx'
import { t as message } from '../messages/strings.ts'
import { t } from './strings.ts'
import { TopicFilter } from './topic-filter.tsx'

const PAGE_TRANSACTIONS = 25

/** `#/transactions` and `#/transactions/ID`. */
export function TransactionsPage({ path: [id] }: PageProps): JSX.Element {
  return id === undefined ? <List /> : <Detail key={id} transactionId={id} />
}

function List(): JSX.Element {
  const request = {
    topic: param('topic'),
    parkedOnly: param('state') === 'parked',
    after: param('cursor'),
    limit: PAGE_TRANSACTIONS,
  }
  const query = useRpc('dledger.v1.Transactions/List', request)
  const columns: Column<OpenTransaction>[] = [
    {
      key: 'id',
      title: t.id,
      render: ({ transactionId }) => (
        <a class="message-id mono" href={href(['transactions', transactionId])}>
          <Text value={transactionId} />
        </a>
      ),
    },
    { key: 'topic', title: message.topic, render: ({ topic }) => <TopicLink topic={topic} /> },
    { key: 'state', title: message.state, render: (row) => <State transaction={row} /> },
    { key: 'opened', title: t.opened, render: (row) => <Time ms={row.openedMs} relative /> },
    {
      key: 'due',
      title: t.nextCheck,
      render: nextCheck,
    },
    { key: 'checks', title: t.checks, align: 'right', render: (row) => formatNumber(row.checks) },
    { key: 'size', title: message.size, align: 'right', render: (row) => formatBytes(row.size) },
    { key: 'end', title: '', align: 'right', render: (row) => <EndButtons transaction={row} size="small" /> },
  ]
  const states = [
    { value: '', label: message.all },
    { value: 'parked', label: t.parked },
  ]
  return (
    <Page title={t.title} description={t.description}>
      {query.data && (
        <Stats>
          <Stat label={t.open} value={formatNumber(query.data.open)} hint={t.openHint} />
          <Stat
            label={t.parked}
            value={formatNumber(query.data.parked)}
            hint={t.parkedHint}
            tone={query.data.parked > 0 ? 'warn' : undefined}
          />
        </Stats>
      )}
      <Toolbar>
        <Segmented
          label={message.state}
          value={request.parkedOnly ? 'parked' : ''}
          options={states}
          onChange={(state) => setParams({ state, cursor: '' })}
        />
        <TopicFilter />
      </Toolbar>
      <Loaded query={query}>
        {({ transactions, more, coverage }) => (
          <>
            <CoverageNotice coverage={coverage} />
            <Card>
              <Table
                label={t.title}
                columns={columns}
                rows={transactions}
                rowKey={({ transactionId }) => transactionId}
                empty={<Empty icon={CircleCheck} title={request.parkedOnly ? t.noneParked : t.none} />}
              />
            </Card>
            <CursorPager next={more ? (transactions.at(-1)?.transactionId ?? '') : ''} />
          </>
        )}
      </Loaded>
    </Page>
  )
}

function Detail({ transactionId }: { readonly transactionId: string }): JSX.Element {
  const query = useQuery(
    (signal) => view<typeof transactionView>('transaction', { transactionId }, signal),
    [],
    { pollMs: 0 },
  )
  const transaction = query.data?.transaction
  const list = href(['transactions'])
  return (
    <Page
      title={transactionId}
      crumbs={[{ label: t.title, href: list }]}
      badges={transaction && <State transaction={transaction} />}
      actions={
        transaction && <EndButtons transaction={transaction} size="normal" onEnded={() => navigate(list)} />
      }
    >
      <Loaded query={query}>
        {(half) => (
          <div class="message-layout">
            <Card title={message.body}>
              <BodyViewer {...half.body} name={half.messageId || 'message'} />
            </Card>
            <div class="stack">
              <Card title={message.attributes}>
                <Attributes {...half} />
              </Card>
              <Card title={message.properties}>
                <Properties properties={half.properties} />
              </Card>
            </div>
          </div>
        )}
      </Loaded>
    </Page>
  )
}

function Attributes({ transaction, messageId, tag, keys }: Json<HalfMessage>): JSX.Element | null {
  if (transaction === null) return null
  const { topic, brokerGroup, openedMs, parked, dueMs, checks } = transaction
  return (
    <Facts
      items={[
        [message.topic, <TopicLink key="topic" topic={topic} />],
        brokerGroup !== undefined && [message.brokerGroup, brokerGroup],
        [message.messageId, <Text key="id" value={messageId} mono />],
        [message.tag, tag === '' ? common.none : <Text value={tag} />],
        [message.keys, keys.length === 0 ? common.none : <Text value={keys.join(' ')} mono />],
        [t.opened, <Time key="opened" ms={openedMs} />],
        [parked ? t.parkedSince : t.nextCheck, <Time key="due" ms={dueMs} />],
        [t.checks, formatNumber(checks)],
      ]}
    />
  )
}

/** A check stays due until it reaches a producer. */
function nextCheck({ parked, dueMs }: OpenTransaction): JSX.Element {
  if (parked) return <span class="muted">{common.none}</span>
  return dueMs <= Date.now() ? <span title={t.dueHint}>{t.dueNow}</span> : <Time ms={dueMs} relative />
}

function State({ transaction: { parked } }: { readonly transaction: OpenTransaction }): JSX.Element {
  return (
    <Badge hasDot tone={parked ? 'warn' : 'info'}>
      {parked ? t.parked : t.open}
    </Badge>
  )
}

function EndButtons(props: {
  readonly transaction: OpenTransaction
  readonly size: 'small' | 'normal'
  readonly onEnded?: () => void
}): JSX.Element {
  const { transactionId, topic } = props.transaction
  const end = async (commit: boolean): Promise<void> => {
    const isEnded = await confirm({
      title: commit ? t.commitTitle : t.rollbackTitle,
      body: (commit ? t.commitBody : t.rollbackBody)(transactionId, topic),
      confirmLabel: commit ? t.commit : t.rollback,
      isDestructive: !commit,
      action: () => rpc('dledger.v1.Transactions/End', { transactionId, commit }),
    })
    if (!isEnded) return
    toast(commit ? t.committed : t.rolledBack)
    props.onEnded?.()
  }
  return (
    <span class="nowrap">
      <Button size={props.size} onClick={() => end(true)}>
        {t.commit}
      </Button>{' '}
      <Button size={props.size} onClick={() => end(false)}>
        {t.rollback}
      </Button>
    </span>
  )
}
