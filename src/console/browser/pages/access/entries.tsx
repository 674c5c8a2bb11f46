/** Policy entries: their table columns, and the dialogs that set and delete one. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { displayResource, resourcesOf } from '../../../../base/text/display-names.ts'
import { ACTIONS, ALL_ACTIONS } from '../../../../base/access/access.ts'
import { includesAll, parseActions } from '../../../../base/access/access-text.ts'
import type { AclEntry } from '../../../../rpc/generated/access-types.ts'
import {
  Badge,
  Checkbox,
  type Column,
  common,
  confirm,
  FormDialog,
  Notice,
  SelectField,
  Text,
  TextField,
} from '../../kit/index.ts'
import { change } from './changes.tsx'
import { type EntryForm, parseEntry, replacedEntry } from './inputs.ts'
import { t } from './strings.ts'

/** The columns that every table of entries has. */
export function entryColumns(): Column<AclEntry>[] {
  return [
    {
      key: 'resource',
      title: t.resource,
      sort: (entry) => entry.resource,
      render: (entry) => <Text value={displayResource(entry.resource)} mono />,
    },
    {
      key: 'decision',
      title: t.decision,
      sort: (entry) => entry.decision,
      render: (entry) =>
        entry.decision === 'Deny' ? <Badge tone="bad">{t.deny}</Badge> : <Badge tone="good">{t.allow}</Badge>,
    },
    { key: 'actions', title: t.actions, render: (entry) => entry.actions.join(', ') },
    {
      key: 'sources',
      title: t.sources,
      render: ({ sourceIps }) =>
        sourceIps.length === 0 ? (
          <span class="muted">{t.anySource}</span>
        ) : (
          <Text value={sourceIps.join(', ')} mono />
        ),
    },
  ]
}

/** Adds an entry, or changes `edited`, whose resource and decision identify it and are therefore fixed. */
export function EntryDialog(props: {
  readonly user: string
  readonly entries: readonly AclEntry[]
  readonly edited: AclEntry | undefined
  readonly onClose: () => void
}): JSX.Element {
  const { user, edited } = props
  const [form, setForm] = useState<EntryForm>(() => ({
    resource: edited?.resource ?? '',
    actions: parseActions(edited?.actions ?? []),
    sources: edited?.sourceIps.join(', ') ?? '',
    decision: edited?.decision === 'Deny' ? 'Deny' : 'Allow',
  }))
  const set = (changes: Partial<EntryForm>): void => setForm((last) => ({ ...last, ...changes }))
  const isEdit = edited !== undefined
  const replaced = isEdit ? undefined : replacedEntry(form, props.entries)
  const submit = (): Promise<void> =>
    change(
      'dledger.v1.Access/SetPolicy',
      {
        user,
        entries: (edited ? [form.resource] : resourcesOf(form.resource.trim())).map((resource) =>
          parseEntry({ ...form, resource }),
        ),
      },
      t.entrySaved,
    )
  return (
    <FormDialog
      title={t.entryTitle(user)}
      submitLabel={common.save}
      onSubmit={submit}
      onClose={props.onClose}
    >
      <TextField
        label={t.resource}
        hint={t.resourceHint}
        placeholder="Topic:orders*"
        value={edited ? displayResource(form.resource) : form.resource}
        onChange={(resource) => set({ resource })}
        disabled={isEdit}
        mono
        required
      />
      <SelectField
        label={t.decision}
        value={form.decision}
        onChange={(decision) => set({ decision })}
        disabled={isEdit}
        options={[
          { value: 'Allow', label: t.allow },
          { value: 'Deny', label: t.deny },
        ]}
      />
      <fieldset>
        <legend>{t.actions}</legend>
        <div class="access-actions">
          <Checkbox
            label="All"
            value={includesAll(form.actions)}
            onChange={(isOn) => set({ actions: isOn ? ALL_ACTIONS : [] })}
          />
          {ACTIONS.map((action) => (
            <Checkbox
              key={action}
              label={action}
              value={form.actions.includes(action)}
              onChange={(isOn) =>
                set({
                  actions: ACTIONS.filter((other) =>
                    other === action ? isOn : form.actions.includes(other),
                  ),
                })
              }
            />
          ))}
        </div>
      </fieldset>
      <TextField
        label={t.sources}
        hint={t.sourcesHint}
        value={form.sources}
        onChange={(sources) => set({ sources })}
        mono
      />
      {replaced && <Notice tone="warn">{t.replaces(replaced.actions.join(', '))}</Notice>}
    </FormDialog>
  )
}

/** Asks, then deletes the entry. An entry with the same resource and the other decision stays. */
export function deleteEntry(user: string, { resource, decision }: AclEntry): Promise<boolean> {
  return confirm({
    title: t.deleteEntryTitle,
    body: (decision === 'Deny' ? t.deleteDenyBody : t.deleteAllowBody)(user, displayResource(resource)),
    confirmLabel: common.delete,
    action: () =>
      change('dledger.v1.Access/DeletePolicy', { user, resources: [resource], decision }, t.entryDeleted),
  })
}
