/** Creating, editing and deleting a consumer group. */
import type { JSX } from 'preact'
import { changes, entriesOf, settingsIn } from '../../../../base/attributes/attribute.ts'
import {
  type BackoffSettings,
  GROUP_ATTRIBUTES,
  GROUP_OPTIONS,
  withoutLeveledOptions,
} from '../../../../base/attributes/group.ts'
import { GROUP_NAME_LENGTH_MAX } from '../../../../base/limits.ts'
import type { GroupSummary } from '../../../../rpc/generated/admin-types.ts'
import {
  common,
  confirm,
  FormDialog,
  href,
  navigate,
  rpc,
  SelectField,
  TextField,
  toast,
} from '../../kit/index.ts'
import { useAttributes } from '../catalog/attributes.tsx'
import { durationIn, durationText, timeIn } from '../catalog/input.ts'
import { BrokerGroupsField, useForm } from '../catalog/parts.tsx'
import { shared } from '../catalog/strings.ts'
import { withUnconsumedOfGroup } from '../catalog/unconsumed.ts'
import { t } from './strings.ts'

interface Form
  extends Record<
    'name' | 'start' | 'time' | 'delays' | 'initial' | 'longest' | 'multiplier' | 'parent',
    string
  > {
  readonly backoff: 'list' | 'exponential'
  readonly brokerGroups: readonly string[]
}

/** Edits `group`, or creates a group without it. `UpdateGroup` replaces the whole policy, so the form holds all of it. */
export function GroupDialog(props: {
  readonly group?: GroupSummary
  readonly hasRead?: boolean
  readonly brokerGroups?: readonly string[]
  readonly onClose: () => void
}): JSX.Element {
  const { group, hasRead } = props
  const [form, bind] = useForm(formOf(group))
  const { field, values } = useAttributes(GROUP_ATTRIBUTES, group)
  const options = entriesOf(GROUP_OPTIONS).filter(([, { flag }]) => flag !== undefined)
  const submit = async (): Promise<void> => {
    const name = form.name.trim()
    const liteBindTopic = form.parent.trim()
    const policy = { ...backoffOf(form), ...values(), ...(liteBindTopic !== '' && { liteBindTopic }) }
    if (group !== undefined) {
      const changed = changes(
        GROUP_OPTIONS,
        settingsIn(GROUP_OPTIONS, group),
        settingsIn(GROUP_OPTIONS, policy),
      )
      await rpc('dledger.v1.Admin/UpdateGroup', { name, ...withoutLeveledOptions(policy), ...changed })
      return toast(shared.saved(name))
    }
    const { start, brokerGroups } = form
    const startTimeMs = start === 'time' ? timeIn(t.time, form.time) : 0
    await rpc('dledger.v1.Admin/CreateGroup', { name, start, startTimeMs, brokerGroups, ...policy })
    toast(shared.createdName(name))
    navigate(href(['groups', name]))
  }
  return (
    <FormDialog
      title={group ? t.edit(group.name) : t.create}
      size="wide"
      submitLabel={group ? common.save : common.create}
      onSubmit={submit}
      onClose={props.onClose}
    >
      {group === undefined && (
        <>
          <TextField
            label={common.name}
            {...bind('name')}
            required
            mono
            hint={shared.nameHint(GROUP_NAME_LENGTH_MAX)}
          />
          <SelectField label={t.start} {...bind('start')} options={startOptions()} hint={t.startHint} />
          {form.start === 'time' && (
            <TextField
              label={t.time}
              {...bind('time')}
              type="datetime-local"
              step={1}
              required
              hint={shared.localTime}
            />
          )}
        </>
      )}
      <div class="form-grid">
        {field('attemptsMax')}
        <SelectField
          label={t.backoff}
          {...bind('backoff')}
          options={(['list', 'exponential'] as const).map((value) => ({ value, label: t[value] }))}
        />
      </div>
      {form.backoff === 'list' ? (
        <TextField label={t.delays} {...bind('delays')} hint={t.delaysHint} />
      ) : (
        <div class="form-grid">
          <TextField label={t.initial} {...bind('initial')} required />
          <TextField label={t.longest} {...bind('longest')} required />
          <TextField label={t.multiplier} {...bind('multiplier')} type="number" min={1} step="any" required />
        </div>
      )}
      <div class="form-grid">
        {options.filter(([, { kind }]) => kind !== 'boolean').map(([key]) => field(key))}
      </div>
      {options.filter(([, { kind }]) => kind === 'boolean').map(([key]) => field(key))}
      {field('fifo', hasRead ? { disabled: true, hint: t.fifoFixed } : {})}
      {field('liteExclusive')}
      {!hasRead && <TextField label={t.parentTopic} {...bind('parent')} mono hint={t.parentTopicHint} />}
      <BrokerGroupsField all={props.brokerGroups ?? []} {...bind('brokerGroups')} />
    </FormDialog>
  )
}

/** Asks for the group's name, deletes the group and returns to the list. */
export async function deleteGroup(name: string): Promise<boolean> {
  const action = async (): Promise<void> => {
    const { warnings } = await rpc('dledger.v1.Admin/DeleteGroup', { name })
    toast(shared.deleted(name))
    for (const warning of warnings) toast(warning, 'warn')
    navigate(href(['groups']))
  }
  return confirm({
    title: t.deleteTitle(name),
    body: await withUnconsumedOfGroup(t.deleteBody, name),
    confirmLabel: t.deleteGroup,
    typeToConfirm: name,
    action,
  })
}

/** The values of `start` with their labels. */
export function startOptions(): readonly { readonly value: string; readonly label: string }[] {
  return [
    { value: 'default', label: t.startDefault },
    ...(['earliest', 'latest', 'time'] as const).map((value) => ({ value, label: t[value] })),
  ]
}

function formOf(group: GroupSummary | undefined): Form {
  return {
    name: group?.name ?? '',
    start: 'default',
    time: '',
    parent: '',
    backoff: group?.backoffMultiplier ? 'exponential' : 'list',
    delays: group?.backoffDelaysMs.map((ms) => durationText(ms) || '0s').join(', ') ?? '',
    initial: durationText(group?.backoffInitialMs || 1_000),
    longest: durationText(group?.backoffMaxMs || 600_000),
    multiplier: String(group?.backoffMultiplier || 2),
    brokerGroups: [],
  }
}

function backoffOf(form: Form): Partial<BackoffSettings> {
  if (form.backoff === 'list') {
    const delays = form.delays.split(',').filter((text) => text.trim() !== '')
    return { backoffDelaysMs: delays.map((text) => durationIn(t.delays, text)) }
  }
  return {
    backoffInitialMs: durationIn(t.initial, form.initial),
    backoffMaxMs: durationIn(t.longest, form.longest),
    backoffMultiplier: Number(form.multiplier),
  }
}
