/** The live tail: polls with a cursor and keeps the newest rows. */
import { Eraser, Pause, Play, Radio } from 'lucide-preact'
import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { MessageRow } from '../../../server/views/messages/body.ts'
import type { messageTailView, TailPage } from '../../../server/views/messages/tail.ts'
import {
  Badge,
  Button,
  Card,
  Empty,
  ErrorNotice,
  formatNumber,
  Loading,
  Notice,
  Table,
  useQuery,
  view,
} from '../../kit/index.ts'
import { BodyDialog } from './body-dialog.tsx'
import { CoverageNotice, messageColumns } from './parts.tsx'
import { t } from './strings.ts'

const TAIL_POLL_MS = 1_000
const ROWS_MAX = 200

interface Shown {
  /** Newest first. A position is no key here, because a recreated topic repeats it. */
  readonly rows: readonly (MessageRow & { readonly sequence: number })[]
  readonly skipped: number
}

/** Give it the topic as its key. A pause keeps the cursor, so resuming continues from there. */
export function Tail({ topic }: { readonly topic: string }): JSX.Element {
  const [isPaused, setPaused] = useState(false)
  const [shown, setShown] = useState<Shown>({ rows: [], skipped: 0 })
  const [opened, setOpened] = useState<MessageRow | undefined>(undefined)
  const cursor = useRef<TailPage['cursor'] | undefined>(undefined)
  const poll = async (signal: AbortSignal): Promise<TailPage> => {
    const page = await view<typeof messageTailView>('message-tail', { topic, cursor: cursor.current }, signal)
    if (signal.aborted) return page
    cursor.current = page.cursor
    setShown((last) => append(last, page))
    return page
  }
  const { data, error, refresh } = useQuery(poll, [], { pollMs: TAIL_POLL_MS, isEnabled: !isPaused })
  if (error && (error.isFinal || cursor.current === undefined))
    return <ErrorNotice error={error} onRetry={refresh} />
  if (cursor.current === undefined) return <Loading />

  const { id, queue, offset, stored, labels, body, size } = messageColumns()
  const bodyButton = (row: MessageRow): JSX.Element => (
    <button type="button" class="message-open" title={t.showBody} onClick={() => setOpened(row)}>
      {body.render(row)}
    </button>
  )
  const status = (
    <Badge hasDot tone={isPaused ? 'neutral' : error ? 'warn' : 'good'}>
      {isPaused ? t.paused : error ? t.interrupted : t.live}
    </Badge>
  )
  const actions = (
    <>
      {status}
      <Button size="small" icon={isPaused ? Play : Pause} onClick={() => setPaused(!isPaused)}>
        {isPaused ? t.resume : t.pause}
      </Button>
      <Button size="small" icon={Eraser} onClick={() => setShown({ rows: [], skipped: 0 })}>
        {t.clear}
      </Button>
    </>
  )
  return (
    <>
      <ErrorNotice error={error} onRetry={refresh} />
      <CoverageNotice coverage={data?.coverage} />
      {shown.skipped > 0 && (
        <Notice tone="warn" title={t.skipped(formatNumber(shown.skipped))}>
          {t.skippedHint}
        </Notice>
      )}
      <Card title={t.latest} description={t.latestHint(ROWS_MAX)} actions={actions}>
        <Table
          label={t.title}
          prefix="tail-"
          columns={[id, stored, queue, offset, labels, { ...body, render: bodyButton }, size]}
          rows={shown.rows}
          rowKey={({ sequence }) => sequence}
          empty={<Empty icon={Radio} title={isPaused ? t.paused : t.waiting} />}
        />
      </Card>
      {opened && <BodyDialog row={opened} onClose={() => setOpened(undefined)} />}
    </>
  )
}

function append(last: Shown, page: TailPage): Shown {
  const first = (last.rows[0]?.sequence ?? 0) + 1
  const added = page.rows.map((row, index) => ({ ...row, sequence: first + index })).reverse()
  return { rows: [...added, ...last.rows].slice(0, ROWS_MAX), skipped: last.skipped + page.skipped }
}
