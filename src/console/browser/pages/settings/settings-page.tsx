/** The keys of the whole broker group, which can be changed online. */
import '../config/config.css'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import {
  deletesData,
  keysOf,
  parseSetting,
  settingText,
  updatesOf,
} from '../../../../base/attributes/setting-values.ts'
import { SETTINGS } from '../../../../base/attributes/settings.ts'
import { keepingWarnings } from '../../../../base/text/keeping-text.ts'
import type { SettingEntry, SettingsPreview } from '../../../../rpc/generated/settings-types.ts'
import {
  Badge,
  Button,
  Card,
  Checkbox,
  type Column,
  common,
  formatBytes,
  formatNumber,
  FormDialog,
  language,
  Loaded,
  Notice,
  Page,
  rpc,
  Table,
  Text,
  useRpc,
  visible,
} from '../../kit/index.ts'
import { CoverageNotice } from '../access/changes.tsx'
import { changeSettings, faultOf, labelOf, SettingField } from './changes.tsx'
import { t } from './strings.ts'

const UNREAD_SHOWN_MAX = 10
const KEYS = keysOf('group')

/** The route `#/settings`. */
export function SettingsPage(): JSX.Element {
  const list = useRpc('dledger.v1.Settings/List', { scope: 'group' })
  const [edited, setEdited] = useState<SettingEntry | undefined>(undefined)
  const columns: Column<SettingEntry>[] = [
    { key: 'key', title: t.setting, render: ({ key }) => <About name={key} /> },
    {
      key: 'value',
      title: t.value,
      render: ({ key, value }) =>
        value === undefined ? (
          <span class="muted nowrap">{t.noLimit}</span>
        ) : (
          <code>{settingText(key, value)}</code>
        ),
    },
    { key: 'source', title: t.source, render: (entry) => <Source entry={entry} /> },
    {
      key: 'actions',
      title: common.actions,
      align: 'right',
      render: (entry) =>
        SETTINGS.has(entry.key) && (
          <Button size="small" label={t.editTitle(entry.key)} onClick={() => setEdited(entry)}>
            {common.edit}
          </Button>
        ),
    },
  ]
  return (
    <Page title={t.settings} description={t.settingsIntro}>
      <Loaded query={list}>
        {({ settings, coverage }) => (
          <>
            <CoverageNotice coverage={coverage} />
            <Card>
              <Table
                label={t.settings}
                columns={columns}
                rows={settings.toSorted((a, b) => KEYS.indexOf(a.key) - KEYS.indexOf(b.key))}
                rowKey={({ key, brokerGroup = '' }) => `${key} ${brokerGroup}`}
              />
            </Card>
          </>
        )}
      </Loaded>
      {edited && <SettingDialog entry={edited} onClose={() => setEdited(undefined)} />}
    </Page>
  )
}

function About({ name }: { readonly name: string }): JSX.Element {
  return (
    <div class="config-about">
      <div class="row">
        <span class="config-key">{labelOf(name)}</span>
        <code>{name}</code>
      </div>
      <p>{SETTINGS.get(name)?.help[language.value]}</p>
    </div>
  )
}

function Source({ entry: { source, brokerGroup } }: { readonly entry: SettingEntry }): JSX.Element {
  return (
    <div class="row">
      {source === 'set' ? (
        <Badge tone="info">{t.set}</Badge>
      ) : (
        <Badge>{source === 'file' ? t.file : t.default}</Badge>
      )}
      {brokerGroup !== undefined && <Text value={brokerGroup} />}
    </div>
  )
}

/** Changes a key in all broker groups. A change with a loss or a warning takes a second submission. */
function SettingDialog({
  entry,
  onClose,
}: {
  readonly entry: SettingEntry
  readonly onClose: () => void
}): JSX.Element {
  const id = { scope: 'group', name: '', key: entry.key } as const
  const [form, setForm] = useState({
    text: entry.value === undefined ? '' : settingText(entry.key, entry.value),
    unsets: false,
  })
  // A preview is valid only for the input from which it was made.
  const [previewed, setPreviewed] = useState<{ form: typeof form; preview: SettingsPreview } | undefined>(
    undefined,
  )
  const [accepted, setAccepted] = useState<typeof form | undefined>(undefined)
  const preview = previewed?.form === form ? previewed.preview : undefined
  const isLoss = preview !== undefined && deletesData(preview)
  const isValid = form.unsets || (form.text.trim() !== '' && faultOf(id, form.text) === undefined)
  const submit = async (): Promise<boolean> => {
    const changes = [{ ...id, value: form.unsets ? undefined : parseSetting(id, form.text) }]
    if (preview === undefined) {
      const found = await rpc('dledger.v1.Settings/Preview', { changes: updatesOf(changes) })
      if ((found.coverage?.missing.length ?? 0) > 0) throw new Error(t.incomplete)
      setPreviewed({ form, preview: found })
      if (deletesData(found) || warningsOf(found).length > 0) return false
    }
    await changeSettings(changes, isLoss)
    return true
  }
  return (
    <FormDialog
      title={t.editTitle(entry.key)}
      submitLabel={warningsOf(preview).length > 0 ? t.saveAnyway : common.save}
      isDestructive={isLoss}
      canSubmit={isValid && (!isLoss || accepted === form)}
      onSubmit={submit}
      onClose={onClose}
    >
      <SettingField
        id={id}
        value={form.text}
        onChange={(text) => setForm({ ...form, text })}
        disabled={form.unsets}
      />
      {entry.source === 'set' && (
        <Checkbox label={t.unset} value={form.unsets} onChange={(unsets) => setForm({ ...form, unsets })} />
      )}
      {warningsOf(preview).map((warning) => (
        <Notice key={warning} tone="warn">
          {visible(warning)}
        </Notice>
      ))}
      {isLoss && (
        <>
          <Loss preview={preview} />
          <Checkbox
            label={t.acceptLoss}
            value={accepted === form}
            onChange={(isOn) => setAccepted(isOn ? form : undefined)}
          />
        </>
      )}
    </FormDialog>
  )
}

function warningsOf(preview: SettingsPreview | undefined): string[] {
  return preview === undefined ? [] : [...preview.warnings, ...keepingWarnings(preview.keeping)]
}

function Loss({ preview }: { readonly preview: SettingsPreview }): JSX.Element {
  const { deletedBytes, deletedMessages, unread, rolledBackTransactions } = preview
  return (
    <Notice tone="bad" title={t.deletes}>
      {deletedBytes + deletedMessages > 0 && (
        <p>{t.deletesLog(formatBytes(deletedBytes), formatNumber(deletedMessages))}</p>
      )}
      {rolledBackTransactions > 0 && <p>{t.rollsBack(formatNumber(rolledBackTransactions))}</p>}
      {unread.length > 0 && <strong>{t.unread}</strong>}
      {unread.slice(0, UNREAD_SHOWN_MAX).map(({ topic, consumerGroup, messages }) => (
        <p key={`${topic} ${consumerGroup}`}>
          {visible(
            consumerGroup === ''
              ? t.unreadByAll(topic, formatNumber(messages))
              : t.unreadBy(topic, consumerGroup, formatNumber(messages)),
          )}
        </p>
      ))}
      {unread.length > UNREAD_SHOWN_MAX && <p>{t.more(unread.length - UNREAD_SHOWN_MAX)}</p>}
    </Notice>
  )
}
