/** The quotas of users, namespaces and topics. */
import { Plus } from 'lucide-preact'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { keysOf, parseSetting, settingText } from '../../../../base/attributes/setting-values.ts'
import { QUOTA_SETTINGS, type SettingChange } from '../../../../base/attributes/settings.ts'
import type { QuotaUse } from '../../../../rpc/generated/quotas-types.ts'
import type { SettingEntry } from '../../../../rpc/generated/settings-types.ts'
import {
  Badge,
  Button,
  Card,
  type Column,
  common,
  confirm,
  FormDialog,
  Loaded,
  matches,
  Page,
  SearchBox,
  SelectField,
  Table,
  tableState,
  Text,
  TextField,
  Toolbar,
  useRpc,
} from '../../kit/index.ts'
import { CoverageNotice } from '../access/changes.tsx'
import { changeSettings, faultOf, labelOf, SettingField } from './changes.tsx'
import { QuotaUseLine } from './quota-use.tsx'
import { t } from './strings.ts'

const SCOPES = ['user', 'namespace', 'topic'] as const

/** A user, namespace or topic with its quotas. A key has several entries if broker groups differ. */
interface Subject {
  readonly scope: (typeof SCOPES)[number]
  readonly name: string
  readonly entries: readonly SettingEntry[]
}

/** The route `#/quotas`. */
export function QuotasPage(): JSX.Element {
  const list = useRpc('dledger.v1.Settings/List', {})
  const uses = useRpc('dledger.v1.Quotas/List', {}).data?.quotas ?? []
  const [edited, setEdited] = useState<Subject | undefined>(undefined)
  const columns: Column<Subject>[] = [
    {
      key: 'name',
      title: common.name,
      sort: ({ name }) => name,
      render: ({ name }) => <Text value={name} mono />,
    },
    {
      key: 'scope',
      title: t.scope,
      sort: ({ scope }) => scope,
      render: ({ scope }) => <Badge>{t[scope]}</Badge>,
    },
    ...Object.keys(QUOTA_SETTINGS).map((key) => quotaColumn(key, uses)),
    {
      key: 'actions',
      title: common.actions,
      align: 'right',
      render: (subject) => (
        <span class="nowrap">
          <Button size="small" label={t.editTitle(subject.name)} onClick={() => setEdited(subject)}>
            {common.edit}
          </Button>{' '}
          <Button size="small" onClick={() => void removeQuotas(subject)}>
            {common.delete}
          </Button>
        </span>
      ),
    },
  ]
  const add = (
    <Button variant="primary" icon={Plus} onClick={() => setEdited({ scope: 'user', name: '', entries: [] })}>
      {t.addQuota}
    </Button>
  )
  return (
    <Page title={t.quotas} description={t.quotasIntro} actions={list.data && add}>
      <Loaded query={list}>
        {({ settings, coverage }) => (
          <>
            <CoverageNotice coverage={coverage} />
            <Card>
              <Toolbar>
                <SearchBox label={t.searchQuotas} />
              </Toolbar>
              <Table
                label={t.quotas}
                columns={columns}
                rows={subjectsOf(settings).filter(({ name }) => matches(tableState().search, name))}
                rowKey={({ scope, name }) => `${scope} ${name}`}
                empty={t.noQuotas}
              />
            </Card>
          </>
        )}
      </Loaded>
      {edited && <QuotaDialog subject={edited} onClose={() => setEdited(undefined)} />}
    </Page>
  )
}

function quotaColumn(key: string, uses: readonly QuotaUse[]): Column<Subject> {
  const copies = ({ entries }: Subject): SettingEntry[] => entries.filter((entry) => entry.key === key)
  const limits = (subject: Subject): JSX.Element | JSX.Element[] =>
    copies(subject).length === 0 ? (
      <span class="muted">–</span>
    ) : (
      copies(subject).map(({ value = 0, brokerGroup }) => (
        <div key={brokerGroup} class="nowrap">
          {settingText(key, value)}
          {brokerGroup !== undefined && <Text value={` (${brokerGroup})`} />}
        </div>
      ))
    )
  const render = (subject: Subject): JSX.Element => (
    <>
      {limits(subject)}
      {uses
        .filter((use) => use.key === key && use.scope === subject.scope && use.name === subject.name)
        .map((use) => (
          <QuotaUseLine key={use.brokerGroup} use={use} />
        ))}
    </>
  )
  return {
    key,
    title: labelOf(key),
    align: 'right',
    sort: (subject) => copies(subject)[0]?.value ?? 0,
    render,
  }
}

/** For a new subject, an empty field changes nothing. For an existing one, it removes the quota. */
function QuotaDialog({
  subject,
  onClose,
}: {
  readonly subject: Subject
  readonly onClose: () => void
}): JSX.Element {
  const isNew = subject.entries.length === 0
  const [scope, setScope] = useState(subject.scope)
  const [name, setName] = useState(subject.name)
  const [texts, setTexts] = useState<Readonly<Record<string, string>>>(() =>
    Object.fromEntries(subject.entries.map(({ key, value = 0 }) => [key, settingText(key, value)])),
  )
  const textOf = (key: string): string => texts[key] ?? ''
  const keys = keysOf(scope).filter((key) => !isNew || textOf(key).trim() !== '')
  const changeOf = (key: string): SettingChange => ({
    scope,
    name: name.trim(),
    key,
    value: textOf(key).trim() === '' ? undefined : parseSetting({ scope, key }, textOf(key)),
  })
  return (
    <FormDialog
      title={isNew ? t.addQuota : t.editTitle(name)}
      submitLabel={common.save}
      canSubmit={keys.length > 0 && keys.every((key) => faultOf({ scope, key }, textOf(key)) === undefined)}
      onSubmit={() => changeSettings(keys.map(changeOf))}
      onClose={onClose}
    >
      <div class="form-grid">
        <SelectField
          label={t.scope}
          value={scope}
          onChange={setScope}
          disabled={!isNew}
          options={SCOPES.map((value) => ({ value, label: t[value] }))}
        />
        <TextField label={common.name} value={name} onChange={setName} disabled={!isNew} mono required />
      </div>
      {keysOf(scope).map((key) => (
        <SettingField
          key={key}
          id={{ scope, key }}
          value={textOf(key)}
          onChange={(text) => setTexts((last) => ({ ...last, [key]: text }))}
        />
      ))}
    </FormDialog>
  )
}

function removeQuotas({ scope, name }: Subject): Promise<boolean> {
  return confirm({
    title: t.deleteQuotas(name),
    body: t.deleteQuotasBody,
    confirmLabel: common.delete,
    action: () => changeSettings(keysOf(scope).map((key) => ({ scope, name, key, value: undefined }))),
  })
}

function subjectsOf(settings: readonly SettingEntry[]): Subject[] {
  return SCOPES.flatMap((scope) => {
    const byName = new Map<string, SettingEntry[]>()
    for (const entry of settings) {
      if (entry.scope === scope) byName.set(entry.name, [...(byName.get(entry.name) ?? []), entry])
    }
    return Array.from(byName, ([name, entries]) => ({ scope, name, entries }))
  })
}
