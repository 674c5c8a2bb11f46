/** Creating, editing and deleting a consumer group. */
import type { JSX } from 'preact'
import {
  ATTEMPTS_MAX,
  DELIVERY_ATTEMPTS_DEFAULT,
  GROUP_NAME_LENGTH_MAX,
  LITE_SUBSCRIPTION_QUOTA,
  LITE_SUBSCRIPTION_QUOTA_MAX,
  PRIORITY_FACTOR_MAX,
} from '../../../base/limits.ts'
import type { GroupSummary, UpdateGroupRequest } from '../../../rpc/generated/admin-types.ts'
import {
  Checkbox,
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
import { durationIn, durationText, timeIn, wholeIn } from '../catalog/input.ts'
import { type Bind, BrokerGroupsField, useForm } from '../catalog/parts.tsx'
import { shared } from '../catalog/strings.ts'
import { t } from './strings.ts'

interface Form
  extends Record<
    | 'name'
    | 'start'
    | 'time'
    | 'attempts'
    | 'delays'
    | 'initial'
    | 'longest'
    | 'multiplier'
    | 'priorityFactor'
    | 'liteQuota',
    string
  > {
  readonly backoff: 'list' | 'exponential'
  readonly fifo: boolean
  readonly liteExclusive: boolean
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
  const submit = async (): Promise<void> => {
    const name = form.name.trim()
    if (group !== undefined) {
      await rpc('dledger.v1.Admin/UpdateGroup', { name, ...policyOf(form) })
      return toast(shared.saved(name))
    }
    const { start, brokerGroups } = form
    const startTimeMs = start === 'time' ? timeIn(t.time, form.time) : 0
    await rpc('dledger.v1.Admin/CreateGroup', { name, start, startTimeMs, brokerGroups, ...policyOf(form) })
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
      <RetryFields backoff={form.backoff} bind={bind} />
      <div class="form-grid">
        <TextField
          label={t.priorityFactor}
          {...bind('priorityFactor')}
          type="number"
          min={0}
          max={PRIORITY_FACTOR_MAX}
          required
          hint={t.priorityFactorHint}
        />
        <TextField
          label={t.liteQuota}
          {...bind('liteQuota')}
          type="number"
          min={1}
          max={LITE_SUBSCRIPTION_QUOTA_MAX}
          required
        />
      </div>
      <Checkbox
        label={t.fifo}
        {...bind('fifo')}
        disabled={hasRead}
        hint={hasRead ? t.fifoFixed : undefined}
      />
      <Checkbox label={t.liteExclusive} {...bind('liteExclusive')} />
      <BrokerGroupsField all={props.brokerGroups ?? []} {...bind('brokerGroups')} />
    </FormDialog>
  )
}

/** Asks for the group's name, deletes the group and returns to the list. */
export function deleteGroup(name: string): Promise<boolean> {
  const action = async (): Promise<void> => {
    const { warnings } = await rpc('dledger.v1.Admin/DeleteGroup', { name })
    toast(shared.deleted(name))
    for (const warning of warnings) toast(warning, 'warn')
    navigate(href(['groups']))
  }
  return confirm({
    title: t.deleteTitle(name),
    body: t.deleteBody,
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

function RetryFields({
  backoff,
  bind,
}: {
  readonly backoff: Form['backoff']
  readonly bind: Bind<Form>
}): JSX.Element {
  return (
    <>
      <div class="form-grid">
        <TextField
          label={t.attempts}
          {...bind('attempts')}
          type="number"
          min={1}
          max={ATTEMPTS_MAX}
          required
          hint={t.attemptsHint}
        />
        <SelectField
          label={t.backoff}
          {...bind('backoff')}
          options={(['list', 'exponential'] as const).map((value) => ({ value, label: t[value] }))}
        />
      </div>
      {backoff === 'list' ? (
        <TextField label={t.delays} {...bind('delays')} hint={t.delaysHint} />
      ) : (
        <div class="form-grid">
          <TextField label={t.initial} {...bind('initial')} required />
          <TextField label={t.longest} {...bind('longest')} required />
          <TextField label={t.multiplier} {...bind('multiplier')} type="number" min={1} step="any" required />
        </div>
      )}
    </>
  )
}

function formOf(group: GroupSummary | undefined): Form {
  return {
    name: group?.name ?? '',
    start: 'default',
    time: '',
    attempts: String(group?.attemptsMax ?? DELIVERY_ATTEMPTS_DEFAULT),
    backoff: group?.backoffMultiplier ? 'exponential' : 'list',
    delays: group?.backoffDelaysMs.map((ms) => durationText(ms) || '0s').join(', ') ?? '',
    initial: durationText(group?.backoffInitialMs || 1_000),
    longest: durationText(group?.backoffMaxMs || 600_000),
    multiplier: String(group?.backoffMultiplier || 2),
    priorityFactor: String(group?.priorityFactor ?? PRIORITY_FACTOR_MAX),
    liteQuota: String(group?.liteSubscriptionQuota || LITE_SUBSCRIPTION_QUOTA),
    fifo: group?.fifo ?? false,
    liteExclusive: group?.liteExclusive ?? false,
    brokerGroups: [],
  }
}

function policyOf(form: Form): Partial<UpdateGroupRequest> {
  const backoff =
    form.backoff === 'list'
      ? {
          backoffDelaysMs: form.delays
            .split(',')
            .filter((text) => text.trim() !== '')
            .map((text) => durationIn(t.delays, text)),
        }
      : {
          backoffInitialMs: durationIn(t.initial, form.initial),
          backoffMaxMs: durationIn(t.longest, form.longest),
          backoffMultiplier: Number(form.multiplier),
        }
  return {
    attemptsMax: wholeIn(t.attempts, form.attempts),
    fifo: form.fifo,
    liteExclusive: form.liteExclusive,
    priorityFactor: wholeIn(t.priorityFactor, form.priorityFactor),
    liteSubscriptionQuota: wholeIn(t.liteQuota, form.liteQuota),
    ...backoff,
  }
}
