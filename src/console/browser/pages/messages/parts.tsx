/** The cells, columns and notices that all lists of messages share. */
import { ChevronLeft, ChevronRight, ChevronsLeft } from 'lucide-preact'
import type { JSX } from 'preact'
import type { DEAD_LETTER_PREFIX as BROKER_PREFIX } from '../../../../broker/api/catalog.ts'
import type { MessageRow, Preview } from '../../../server/views/messages/body.ts'
import type { Coverage } from '../../../../rpc/generated/admin-types.ts'
import {
  Badge,
  Button,
  type Column,
  common,
  formatBytes,
  href,
  hrefWith,
  navigate,
  Notice,
  param,
  Table,
  Text,
  Time,
  visible,
} from '../../kit/index.ts'
import { t } from './strings.ts'
import './messages.css'

/** The page cannot import the broker's constant, but its type keeps the two equal. */
export const DEAD_LETTER_PREFIX: typeof BROKER_PREFIX = '%DLQ%'
const REMEMBERED_PAGES_MAX = 1_000

type Place = Pick<MessageRow, 'queueId' | 'queueOffset'> & { readonly brokerGroup?: string | undefined }

/** A cursor leads only forward, so the link to each page's predecessor is kept by the page's own link. */
const predecessors = new Map<string, string>()

/** The link to a message. The position selects among copies of an id; a pending message has none. */
export function messageHref(
  message: Place & Pick<MessageRow, 'topic' | 'messageId'>,
  isPending = false,
): string {
  const { topic, messageId, queueId: queue, queueOffset: offset, brokerGroup } = message
  return href(['messages', topic, messageId], isPending ? {} : { brokerGroup, queue, offset })
}

/** `broker-a/3` in a cluster, and otherwise `3`. */
export function queueText({ brokerGroup, queueId }: Place): string {
  return `${brokerGroup ? `${brokerGroup}/` : ''}${queueId}`
}

/** `queue 3, offset 17`. */
export function placeText(place: Place): string {
  return t.place(queueText(place), place.queueOffset)
}

/** The columns from which each list selects. */
export function messageColumns(
  isPending = false,
): Record<'id' | 'topic' | 'queue' | 'offset' | 'stored' | 'labels' | 'body' | 'size', Column<MessageRow>> {
  return {
    id: {
      key: 'id',
      title: t.messageId,
      render: (row) => (
        <a class="message-id mono" href={messageHref(row, isPending)} title={visible(row.messageId)}>
          <Text value={row.messageId || t.noId} />
        </a>
      ),
    },
    topic: { key: 'topic', title: t.topic, render: (row) => <TopicLink topic={row.topic} /> },
    queue: {
      key: 'queue',
      title: t.queue,
      render: (row) =>
        isPending ? <Badge tone="warn">{t.pending}</Badge> : <span class="nowrap">{queueText(row)}</span>,
    },
    offset: { key: 'offset', title: t.offset, render: (row) => (isPending ? '' : row.queueOffset) },
    stored: {
      key: 'stored',
      title: t.stored,
      render: (row) => (
        <span class="nowrap">
          <Time ms={row.storedMs} hasMilliseconds />
        </span>
      ),
    },
    labels: { key: 'labels', title: t.tagAndKeys, render: (row) => <Labels row={row} /> },
    body: { key: 'body', title: t.body, render: (row) => <PreviewText preview={row.preview} /> },
    size: {
      key: 'size',
      title: t.size,
      align: 'right',
      render: (row) => <span class="nowrap">{formatBytes(row.bodyBytes)}</span>,
    },
  }
}

/** A key that is unique among the messages in queues. */
export function rowKey(row: MessageRow): string {
  return `${row.topic} ${queueText(row)} ${row.queueOffset}`
}

/** The start of a body on one line. */
export function PreviewText({ preview }: { readonly preview: Preview }): JSX.Element {
  if (preview.type === 'omitted') return <div class="message-preview">{t.previewOmitted}</div>
  const text = preview.type === 'text' ? preview.text.replace(/\r?\n[ \t]*/g, ' ') : preview.text
  return (
    <div class="message-preview mono">
      {preview.type === 'hex' && <Badge>{t.binary}</Badge>}{' '}
      <Text value={`${text}${preview.truncated ? '…' : ''}`} />
    </div>
  )
}

/** A dead-letter topic leads to its group's dead letters. */
export function TopicLink({ topic }: { readonly topic: string }): JSX.Element {
  const isDeadLetters = topic.startsWith(DEAD_LETTER_PREFIX)
  const path = isDeadLetters ? ['dead-letters', topic.slice(DEAD_LETTER_PREFIX.length)] : ['topics', topic]
  return (
    <a class="message-topic" href={href(path)} title={visible(topic)}>
      <Text value={topic} />
    </a>
  )
}

/** A message's properties, sorted by name. */
export function Properties(props: { readonly properties: Readonly<Record<string, string>> }): JSX.Element {
  const rows = Object.entries(props.properties)
  if (rows.length === 0) return <p class="muted">{t.noProperties}</p>
  const columns: Column<[string, string]>[] = [
    {
      key: 'name',
      title: common.name,
      sort: ([name]) => name,
      render: ([name]) => <Text value={name} mono />,
    },
    { key: 'value', title: t.value, render: ([, value]) => <Text value={value} mono /> },
  ]
  return (
    <Table
      label={t.properties}
      prefix="properties-"
      defaultSort="name"
      columns={columns}
      rows={rows}
      rowKey={([name]) => name}
    />
  )
}

/** Names the broker groups that a response lacks. */
export function CoverageNotice({
  coverage,
}: {
  readonly coverage: Coverage | undefined
}): JSX.Element | null {
  if (coverage === undefined || coverage.missing.length === 0) return null
  return (
    <Notice tone="warn" title={t.incomplete}>
      {coverage.missing.map(({ brokerGroup, error }) => (
        <p key={brokerGroup}>{visible(t.groupMissing(brokerGroup, error))}</p>
      ))}
    </Notice>
  )
}

/** Pages through the URL parameter `cursor`. `next` is empty on the last page. */
export function CursorPager({ next }: { readonly next: string }): JSX.Element | null {
  const isFirst = param('cursor') === ''
  if (isFirst && next === '') return null
  const here = hrefWith({})
  const previous = isFirst ? undefined : predecessors.get(here)
  const forward = (): void => {
    const link = hrefWith({ cursor: next })
    if (predecessors.size >= REMEMBERED_PAGES_MAX) predecessors.clear()
    predecessors.set(link, here)
    navigate(link)
  }
  return (
    <div class="row cursor-pager">
      <span class="spacer" />
      <Button
        size="small"
        icon={ChevronsLeft}
        label={common.first}
        disabled={isFirst}
        onClick={() => navigate(hrefWith({ cursor: '' }))}
      />
      <Button
        size="small"
        icon={ChevronLeft}
        label={common.previous}
        disabled={previous === undefined}
        onClick={() => navigate(previous ?? here)}
      />
      <Button size="small" icon={ChevronRight} label={common.next} disabled={next === ''} onClick={forward} />
    </div>
  )
}

function Labels({ row: { tag, keys, keyCount } }: { readonly row: MessageRow }): JSX.Element {
  const text = `${keys.join(' ')}${keyCount > keys.length ? ' …' : ''}`
  return (
    <div class="message-labels" title={visible(`${tag} ${text}`.trim())}>
      {tag !== '' && (
        <Badge tone="info">
          <Text value={tag} />
        </Badge>
      )}{' '}
      <Text value={text} mono />
    </div>
  )
}
