/** The forwards from and to a topic. */
import { Forward } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { topicForwardsView } from '../../../server/views/catalog/details.ts'
import type { ForwardStatus } from '../../../../rpc/generated/admin-types.ts'
import {
  Badge,
  Button,
  Card,
  type Column,
  confirm,
  Empty,
  formatNumber,
  FormDialog,
  Loaded,
  rpc,
  SelectField,
  Table,
  tableState,
  TextField,
} from '../../kit/index.ts'
import { countColumn, GapNotices, NameLink, useForm } from '../catalog/parts.tsx'
import { useView } from '../catalog/use-view.ts'
import { t } from './strings.ts'

/** The tab that lists, starts and stops them. */
export function Forwards({ name }: { readonly name: string }): JSX.Element {
  const [isStarting, setStarting] = useState(false)
  const query = useView<typeof topicForwardsView>('topic-forwards', { ...tableState(), name })
  return (
    <Loaded query={query}>
      {({ rows, total, gaps }) => (
        <>
          <GapNotices gaps={gaps} />
          <Card
            title={t.forwards}
            actions={
              <Button icon={Forward} onClick={() => setStarting(true)}>
                {t.startForward}
              </Button>
            }
          >
            <Table
              label={t.forwards}
              columns={columns()}
              rows={rows}
              total={total}
              rowKey={({ from, to }) => `${from} ${to}`}
              empty={
                <Empty icon={Forward} title={t.noForwards}>
                  {t.noForwardsHint}
                </Empty>
              }
            />
          </Card>
          {isStarting && <StartDialog from={name} onClose={() => setStarting(false)} />}
        </>
      )}
    </Loaded>
  )
}

function columns(): Column<ForwardStatus>[] {
  return [
    { key: 'from', title: t.from, render: ({ from }) => <NameLink page="topics" name={from} /> },
    { key: 'to', title: t.to, render: ({ to }) => <NameLink page="topics" name={to} /> },
    {
      key: 'state',
      title: t.state,
      render: ({ closedTopic }) => (
        <Badge hasDot tone={closedTopic === '' ? 'good' : 'warn'}>
          {closedTopic === '' ? t.running : t.blocked(closedTopic)}
        </Badge>
      ),
    },
    countColumn('forwarded', t.forwarded, (one) => one.forwarded),
    countColumn('waiting', t.waiting, (one) => one.waiting),
    countColumn('missed', t.missed, (one) => one.missed),
    {
      key: 'stop',
      title: '',
      align: 'right',
      render: (one) => (
        <Button size="small" onClick={() => stop(one)}>
          {t.stop}
        </Button>
      ),
    },
  ]
}

function stop({ from, to, waiting }: ForwardStatus): Promise<boolean> {
  return confirm({
    title: t.stopForward,
    body: t.stopBody(from, to, formatNumber(waiting)),
    confirmLabel: t.stopForward,
    action: () => rpc('dledger.v1.Admin/StopForward', { from, to }),
  })
}

function StartDialog({
  from,
  onClose,
}: {
  readonly from: string
  readonly onClose: () => void
}): JSX.Element {
  const [{ to, start }, bind] = useForm({ to: '', start: 'earliest' })
  return (
    <FormDialog
      title={t.startForward}
      submitLabel={t.startForward}
      onSubmit={() => rpc('dledger.v1.Admin/StartForward', { from, to: to.trim(), start })}
      onClose={onClose}
    >
      <TextField label={t.target} {...bind('to')} required mono />
      <SelectField
        label={t.startAt}
        {...bind('start')}
        options={[
          { value: 'earliest', label: t.earliest },
          { value: 'latest', label: t.latest },
        ]}
      />
    </FormDialog>
  )
}
