/** Resets a group's offsets in two steps. A reset can be confirmed only for the request whose preview is shown. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Json, ViewRequest, ViewResponse } from '../../../server/api.ts'
import type { resetPreviewView } from '../../../server/views/catalog/reset.ts'
import {
  Badge,
  Checkbox,
  type Column,
  FormDialog,
  formatNumber,
  Notice,
  rpc,
  SelectField,
  Table,
  Text,
  TextField,
  toast,
  view,
} from '../../kit/index.ts'
import { timeIn, wholeIn } from '../catalog/input.ts'
import { brokerGroupColumn, countColumn, GapNotices, useForm } from '../catalog/parts.tsx'
import { shared } from '../catalog/strings.ts'
import { t } from './strings.ts'

type Request = ViewRequest<typeof resetPreviewView>
type Preview = Json<ViewResponse<typeof resetPreviewView>>
type Row = Preview['rows'][number]

interface Form extends Record<'topic' | 'time' | 'offset' | 'queue' | 'brokerGroup', string> {
  readonly to: Request['to']
}

const TARGETS = ['earliest', 'latest', 'time', 'offset'] as const
const ROWS_PER_PAGE = 8

/** `topics` are offered as suggestions; the group can be reset in any topic. */
export function ResetDialog(props: {
  readonly group: string
  readonly topic: string
  readonly topics: readonly string[]
  readonly brokerGroups: readonly string[]
  readonly onClose: () => void
}): JSX.Element {
  const { group } = props
  const [form, bind] = useForm<Form>({
    topic: props.topic,
    to: 'earliest',
    time: '',
    offset: '0',
    queue: '',
    brokerGroup: '',
  })
  const [last, setLast] = useState<{ readonly form: Form; readonly preview: Preview } | undefined>(undefined)
  const preview = last?.form === form ? last.preview : undefined
  // Preview and reset share a button, so a double click or a repeated Enter must not confirm.
  const [armed, setArmed] = useState<Preview | undefined>(undefined)
  const isArmed = armed === preview
  const isOfOneGroup = form.to === 'offset' || form.queue !== ''
  const submit = async (): Promise<boolean> => {
    const request = requestOf(group, form)
    if (preview === undefined) {
      setLast({ form, preview: await view<typeof resetPreviewView>('reset-preview', request) })
      return false
    }
    await rpc('dledger.v1.Admin/ResetOffsets', request)
    toast(t.resetDone(group, request.topic))
    return true
  }
  const brokerGroups = [
    { value: '', label: t.allBrokerGroups },
    ...props.brokerGroups.map((value) => ({ value, label: value })),
  ]
  return (
    <FormDialog
      title={`${t.reset}: ${group}`}
      size="wide"
      submitLabel={preview ? t.reset : t.preview}
      isDestructive={preview !== undefined}
      canSubmit={preview === undefined || isArmed}
      onSubmit={submit}
      onClose={props.onClose}
    >
      <div class="form-grid">
        <TextField label={shared.topic} {...bind('topic')} suggestions={props.topics} required mono />
        <SelectField
          label={t.resetTo}
          {...bind('to')}
          options={TARGETS.map((value) => ({ value, label: t[value] }))}
        />
        {form.to === 'time' && (
          <TextField
            label={t.time}
            {...bind('time')}
            type="datetime-local"
            step={1}
            required
            hint={shared.localTime}
          />
        )}
        {form.to === 'offset' && (
          <TextField label={t.offset} {...bind('offset')} type="number" min={0} required />
        )}
        <TextField label={shared.queue} {...bind('queue')} type="number" min={0} hint={t.allQueues} />
        {props.brokerGroups.length > 1 && (
          <SelectField
            label={shared.brokerGroup}
            {...bind('brokerGroup')}
            required={isOfOneGroup}
            hint={isOfOneGroup ? t.oneBrokerGroup : undefined}
            options={brokerGroups}
          />
        )}
      </div>
      {preview && <Changes preview={preview} />}
      {preview && (
        <Checkbox
          label={t.resetConfirm}
          value={isArmed}
          onChange={(isOn) => setArmed(isOn ? preview : undefined)}
        />
      )}
    </FormDialog>
  )
}

function requestOf(group: string, { topic, to, time, offset, queue, brokerGroup }: Form): Request {
  const value = to === 'time' ? timeIn(t.time, time) : to === 'offset' ? wholeIn(t.offset, offset) : 0
  const brokerGroups = brokerGroup === '' ? [] : [brokerGroup]
  return {
    group,
    topic: topic.trim(),
    to,
    value,
    brokerGroups,
    ...(queue !== '' && { queueId: wholeIn(shared.queue, queue) }),
  }
}

function Changes({ preview }: { readonly preview: Preview }): JSX.Element {
  const { rows, redrivenSkipped, unlistedLiteTopics } = preview
  const total = (countOf: (row: Row) => number): string =>
    formatNumber(rows.reduce((sum, row) => sum + countOf(row), 0))
  const columns: Column<Row>[] = [
    ...brokerGroupColumn(rows),
    {
      key: 'queue',
      title: shared.queue,
      render: (row) => <Text value={row.liteTopic ?? String(row.queueId)} />,
    },
    {
      key: 'current',
      title: t.current,
      align: 'right',
      render: (row) => (row.current === null ? '–' : formatNumber(row.current)),
    },
    { key: 'target', title: t.target, align: 'right', render: (row) => formatNumber(row.offset) },
    { key: 'change', title: t.change, render: (row) => <Change row={row} /> },
    countColumn('after', t.lagAfter, (row) => row.lagAfter),
  ]
  return (
    <>
      <GapNotices gaps={preview.gaps} />
      <Notice
        tone="warn"
        title={t.resetSummary(
          total((row) => row.lagBefore ?? 0),
          total((row) => row.lagAfter),
        )}
      >
        <p>{t.resetHint}</p>
        {redrivenSkipped > 0 && <p>{t.redrivenSkipped(formatNumber(redrivenSkipped))}</p>}
        {unlistedLiteTopics > 0 && <p>{t.unlistedLite(formatNumber(unlistedLiteTopics))}</p>}
      </Notice>
      <Table
        label={t.preview}
        prefix="preview-"
        pageSize={ROWS_PER_PAGE}
        columns={columns}
        rows={rows}
        rowKey={(row) => `${row.brokerGroup}/${row.queueId}`}
      />
    </>
  )
}

/** By the difference in lag, because messages past the committed offset can be acknowledged already. */
function Change({ row: { lagBefore, lagAfter } }: { readonly row: Row }): JSX.Element {
  if (lagBefore === null) return <span class="muted">{t.notRead}</span>
  if (lagAfter === lagBefore) return <span class="muted">{t.unchanged}</span>
  const count = formatNumber(Math.abs(lagAfter - lagBefore))
  return lagAfter > lagBefore ? (
    <Badge tone="info">{t.replays(count)}</Badge>
  ) : (
    <Badge tone="warn">{t.skips(count)}</Badge>
  )
}
