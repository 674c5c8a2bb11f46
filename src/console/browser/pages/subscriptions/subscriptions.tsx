/** The subscriptions of one topic or of one consumer group. */
import { Plus } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type {
  Coverage,
  SubscriptionDescription,
  SubscriptionSummary,
} from '../../../../rpc/generated/admin-types.ts'
import {
  Badge,
  Button,
  Card,
  type Column,
  common,
  confirm,
  Empty,
  Facts,
  formatNumber,
  FormDialog,
  Loaded,
  Notice,
  rpc,
  SelectField,
  Table,
  TextField,
  Time,
  toast,
  useRpc,
  visible,
} from '../../kit/index.ts'
import { countColumn, GapNotices, NameLink, useForm, WrappingText } from '../catalog/parts.tsx'
import { shared } from '../catalog/strings.ts'
import { pageRequest } from '../home-lists/parts.tsx'
import { CursorPager } from '../messages/parts.tsx'
import { t } from './strings.ts'

const STARTS = ['default', 'earliest', 'latest', 'time'] as const

type Names = Pick<SubscriptionSummary, 'group' | 'topic'>

/** The tab that lists, creates, changes and deletes them. Give either name. */
export function Subscriptions({ group = '', topic = '' }: Partial<Names>): JSX.Element {
  const [isCreating, setCreating] = useState(false)
  const query = useRpc('dledger.v1.Admin/ListSubscriptions', { group, topic, ...pageRequest() })
  return (
    <Loaded query={query}>
      {({ subscriptions, next, coverage }) => (
        <>
          <Gaps coverage={coverage} />
          <Card
            title={shared.subscriptions}
            actions={
              <Button icon={Plus} onClick={() => setCreating(true)}>
                {t.create}
              </Button>
            }
          >
            <Table
              label={shared.subscriptions}
              columns={columns(group === '' ? 'group' : 'topic')}
              rows={subscriptions}
              rowKey={(one) => `${one.group} ${one.topic}`}
              empty={<Empty title={t.none}>{t.noneHint}</Empty>}
            />
          </Card>
          <CursorPager next={next} />
          {isCreating && <CreateDialog given={{ group, topic }} onClose={() => setCreating(false)} />}
        </>
      )}
    </Loaded>
  )
}

function columns(named: keyof Names): Column<SubscriptionSummary>[] {
  return [
    { key: 'name', title: shared[named], render: (one) => <NameLink page={`${named}s`} name={one[named]} /> },
    countColumn('lag', shared.lag, (one) => one.backlog),
    {
      key: 'kept',
      title: t.retention,
      render: ({ kept, keepsNothing, dormant }) => {
        if (dormant) return <Badge tone="warn">{t.dormant}</Badge>
        return keepsNothing === true ? t.keepsNothing : kept ? t.kept : t.notKept
      },
    },
    {
      key: 'start',
      title: t.start,
      render: ({ start, startTimeMs }) =>
        start === 'default' || start === 'earliest' ? t[start] : <Time ms={startTimeMs} />,
    },
    {
      key: 'filter',
      title: t.filter,
      render: ({ filter, filterType }) => (
        <WrappingText value={filterType === 'opaque' ? `${filter}…` : filter} mono />
      ),
    },
    {
      key: 'used',
      title: t.lastUsed,
      render: ({ inUse, usedMs }) => (inUse ? t.now : usedMs === 0 ? t.never : <Time ms={usedMs} relative />),
    },
    {
      key: 'keep',
      title: '',
      align: 'right',
      render: (one) => (
        <Button size="small" onClick={() => (one.keepsNothing === true ? keep(one) : keepNothing(one))}>
          {one.keepsNothing === true ? t.keep : t.keepNothing}
        </Button>
      ),
    },
    {
      key: 'delete',
      title: '',
      align: 'right',
      render: (one) => (
        <Button size="small" onClick={() => remove(one)}>
          {common.delete}
        </Button>
      ),
    },
  ]
}

function Gaps({ coverage }: { readonly coverage: Coverage | undefined }): JSX.Element | null {
  return coverage === undefined ? null : (
    <GapNotices gaps={{ ...coverage, warningCount: coverage.warnings.length }} />
  )
}

function keep({ group, topic }: Names): Promise<boolean> {
  return confirm({
    title: t.keep,
    body: <p>{visible(t.keepBody(group, topic))}</p>,
    confirmLabel: t.keep,
    action: () => update({ group, topic }, true),
  })
}

async function keepNothing({ group, topic }: Names): Promise<boolean> {
  const preview = await previewOf({ group, topic })
  const body = (
    <div class="stack">
      <p>{visible(t.keepNothingBody(group, topic))}</p>
      <Release preview={preview} />
      {preview?.noOtherKeeper === true && <Notice tone="warn">{t.firstReader}</Notice>}
    </div>
  )
  return confirm({
    title: t.keepNothing,
    body,
    confirmLabel: t.keepNothing,
    action: () => update({ group, topic }, false),
  })
}

async function update(names: Names, keepUnconsumed: boolean): Promise<void> {
  const { subscription, coverage } = await rpc('dledger.v1.Admin/UpdateSubscription', {
    ...names,
    keepUnconsumed,
  })
  const released = subscription?.releasedEarlier ?? 0
  toastAll([
    ...(released > 0 ? [t.releasedEarlier(formatNumber(released))] : []),
    ...(coverage?.warnings ?? []),
  ])
}

async function remove({ group, topic }: Names): Promise<boolean> {
  const preview = await previewOf({ group, topic })
  const body = (
    <div class="stack">
      <p>{visible(t.deleteBody(group, topic))}</p>
      <Release preview={preview} />
      {preview?.subscription?.inUse === true && <Notice tone="warn">{t.running}</Notice>}
    </div>
  )
  return confirm({
    title: t.delete,
    body,
    confirmLabel: common.delete,
    action: async () =>
      toastAll((await rpc('dledger.v1.Admin/DeleteSubscription', { group, topic })).warnings),
  })
}

/** A preview that fails must not prevent the change, which reports its own errors. */
function previewOf(names: Names): Promise<SubscriptionDescription | undefined> {
  return rpc('dledger.v1.Admin/DescribeSubscription', names).catch(() => undefined)
}

/** What becomes of a backlog that its subscription no longer keeps. */
function Release({ preview }: { readonly preview: SubscriptionDescription | undefined }): JSX.Element {
  if (preview === undefined) return <p>{shared.unconsumedUnknown}</p>
  return (
    <>
      <Gaps coverage={preview.coverage} />
      <Facts
        items={[
          [shared.lag, formatNumber(preview.subscription?.backlog)],
          [t.released, formatNumber(preview.released)],
          [t.keptForOthers, formatNumber(preview.keptForOthers)],
          [t.keptForNext, formatNumber(preview.keptForNext)],
          [t.releasedFailures, formatNumber(preview.releasedFailures)],
        ]}
      />
      {preview.overdue !== undefined && (
        <Notice tone="warn">{t.overdue(formatNumber(preview.overdue))}</Notice>
      )}
    </>
  )
}

function toastAll(sentences: readonly string[]): void {
  if (sentences.length > 0) toast(sentences.join(' '))
}

function CreateDialog({
  given,
  onClose,
}: {
  readonly given: Names
  readonly onClose: () => void
}): JSX.Element {
  const [{ group, topic, start, time }, bind] = useForm({ ...given, start: 'default', time: '' })
  const submit = async (): Promise<void> => {
    const startTimeMs = start === 'time' ? new Date(time).getTime() : 0
    const request = { group: group.trim(), topic: topic.trim(), start, startTimeMs }
    const { subscription, coverage } = await rpc('dledger.v1.Admin/CreateSubscription', request)
    const hints = [...(subscription?.kept ? [] : [t.notKeptHint]), ...(coverage?.warnings ?? [])]
    toast([t.owed(formatNumber(subscription?.backlog)), ...hints].join(' '))
  }
  return (
    <FormDialog title={t.create} submitLabel={common.create} onSubmit={submit} onClose={onClose}>
      {given.group === '' ? (
        <TextField label={shared.group} {...bind('group')} hint={t.groupHint} required mono />
      ) : (
        <TextField label={shared.topic} {...bind('topic')} required mono />
      )}
      <SelectField
        label={t.start}
        {...bind('start')}
        options={STARTS.map((value) => ({ value, label: t[value] }))}
      />
      {start === 'time' && (
        <TextField
          label={t.time}
          {...bind('time')}
          type="datetime-local"
          step={1}
          required
          hint={shared.localTime}
        />
      )}
    </FormDialog>
  )
}
