/** Browses the entries of a ledger. The URL parameter `from` is the first index, and `entry` is the open one. */
import { ChevronLeft, ChevronRight, ChevronsLeft, ChevronsRight, type LucideIcon } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { EntryRow, ledgerEntriesView, ledgerEntryView } from '../../../server/views/messages/ledger.ts'
import {
  Button,
  Card,
  type Column,
  common,
  Dialog,
  formatBytes,
  hrefWith,
  Loaded,
  navigate,
  param,
  setParams,
  Table,
  Time,
  useQuery,
  view,
} from '../../kit/index.ts'
import { BodyViewer } from '../messages/body-viewer.tsx'
import { PreviewText } from '../messages/parts.tsx'
import { integerParam } from '../messages/search-params.ts'
import { t } from './strings.ts'

/** Without `from`, it shows the last page and follows new entries. */
export function Entries({ ledger }: { readonly ledger: string }): JSX.Element {
  const query = useQuery(
    async (signal) =>
      view<typeof ledgerEntriesView>('ledger-entries', { ledger, fromIndex: integerParam('from') }, signal),
    [param('from')],
    { keepsPrevious: true },
  )
  const { previous, next } = query.data ?? {}
  const columns: Column<EntryRow>[] = [
    {
      key: 'index',
      title: t.index,
      render: ({ index }) => (
        <a class="mono" href={hrefWith({ entry: index })}>
          {index}
        </a>
      ),
    },
    {
      key: 'appended',
      title: t.appended,
      render: (row) => (
        <span class="nowrap">
          <Time ms={row.appendedAtMs} hasMilliseconds />
        </span>
      ),
    },
    { key: 'body', title: t.body, render: (row) => <PreviewText preview={row.preview} /> },
    {
      key: 'size',
      title: t.size,
      align: 'right',
      render: (row) => <span class="nowrap">{formatBytes(row.bytes)}</span>,
    },
  ]
  const pageButton = (
    icon: LucideIcon,
    label: string,
    isEnabled: boolean,
    from: number | undefined,
  ): JSX.Element => (
    <Button
      size="small"
      icon={icon}
      label={label}
      disabled={!isEnabled}
      onClick={() => navigate(hrefWith({ from }))}
    />
  )
  const actions = (
    <>
      <IndexForm />
      {pageButton(ChevronsLeft, common.first, previous !== undefined, 1)}
      {pageButton(ChevronLeft, common.previous, previous !== undefined, previous)}
      {pageButton(ChevronRight, common.next, next !== undefined, next)}
      {pageButton(ChevronsRight, common.last, param('from') !== '', undefined)}
    </>
  )
  return (
    <Card title={t.entries} actions={actions}>
      <Loaded query={query}>
        {({ rows }) => (
          <Table
            label={t.entries}
            columns={columns}
            rows={rows}
            rowKey={({ index }) => index}
            empty={t.noEntries}
          />
        )}
      </Loaded>
      {param('entry') !== '' && <EntryDialog key={param('entry')} ledger={ledger} />}
    </Card>
  )
}

function IndexForm(): JSX.Element {
  const [from, setFrom] = useState('')
  const submit = (event: Event): void => {
    event.preventDefault()
    navigate(hrefWith({ from }))
  }
  return (
    <form onSubmit={submit}>
      <input
        class="input"
        type="number"
        min={1}
        aria-label={t.goTo}
        placeholder={t.goTo}
        value={from}
        onInput={(event) => setFrom(event.currentTarget.value)}
      />
    </form>
  )
}

function EntryDialog({ ledger }: { readonly ledger: string }): JSX.Element {
  const query = useQuery(
    async (signal) =>
      view<typeof ledgerEntryView>('ledger-entry', { ledger, index: integerParam('entry') ?? 0 }, signal),
    [],
    { pollMs: 0 },
  )
  return (
    <Dialog title={t.entry(param('entry'))} size="wide" onClose={() => setParams({ entry: undefined })}>
      <Loaded query={query}>
        {({ index, body }) => <BodyViewer bytes={body} name={`${ledger}-${index}`} />}
      </Loaded>
    </Dialog>
  )
}
