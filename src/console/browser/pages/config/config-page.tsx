/** The configuration that the serving member uses. The server omits secrets. */
import './config.css'
import type { JSX } from 'preact'
import type { ConfigEntry } from '../../../../rpc/generated/admin-types.ts'
import {
  Badge,
  Card,
  Checkbox,
  type Column,
  Loaded,
  Page,
  param,
  SearchBox,
  session,
  setParams,
  strings,
  Table,
  tableState,
  Text,
  Toolbar,
  useRpc,
  visible,
} from '../../kit/index.ts'
import { codeSpans, readableValue, selectEntries } from './entries.ts'

const t = strings({
  en: {
    title: 'Configuration',
    intro: (group: string, id: number) =>
      `The settings in effect on member ${id} of ${group}, without secrets. Each member has its own configuration file.`,
    search: 'Search settings',
    changedOnly: 'Only changed',
    key: 'Key',
    value: 'Value',
    default: 'Default',
    changed: 'Changed',
    setOnline: 'Set online',
    setOnlineHint: 'The value was set under Settings, and overrides the file.',
    reloadable: 'Reloadable',
    reloadableHint: 'SIGHUP applies a change without a restart.',
    needsRestart: 'Restart needed',
    needsRestartHint: 'The file has another value, which takes effect after a restart.',
    redacted: 'hidden',
    unset: 'not set',
    derived: 'see default',
    allDefault: 'Every key has its default value',
  },
  zh: {
    title: '配置',
    intro: (group, id) => `${group} 的成员 ${id} 当前生效的配置，不含密钥。每个成员有各自的配置文件。`,
    search: '搜索配置项、值或说明',
    changedOnly: '仅显示已修改',
    key: '配置项',
    value: '值',
    default: '默认值',
    changed: '已修改',
    setOnline: '在线设置',
    setOnlineHint: '该值在“设置”中设定，会覆盖配置文件。',
    reloadable: '可热加载',
    reloadableHint: '发送 SIGHUP 即可生效，无需重启。',
    needsRestart: '需要重启',
    needsRestartHint: '配置文件中的值已更改，重启后生效。',
    redacted: '已隐藏',
    unset: '未设置',
    derived: '见默认值',
    allDefault: '所有配置项均为默认值',
  },
})

/** The route `#/config`. */
export function ConfigPage(): JSX.Element {
  const config = useRpc('dledger.v1.Admin/DescribeConfig', {})
  const info = session.value
  const isChangedOnly = param('changed') === '1'
  const columns: Column<ConfigEntry>[] = [
    { key: 'key', title: t.key, sort: (entry) => entry.key, render: (entry) => <About entry={entry} /> },
    { key: 'value', title: t.value, render: (entry) => <Value entry={entry} /> },
    {
      key: 'default',
      title: t.default,
      render: (entry) => (
        <div class="config-default">
          <Markdown text={entry.defaultValue || '–'} />
        </div>
      ),
    },
  ]
  return (
    <Page title={t.title} description={info && t.intro(visible(info.group), info.member)}>
      <Loaded query={config}>
        {({ entries }) => (
          <Card>
            <Toolbar>
              <SearchBox label={t.search} />
              <Checkbox
                label={t.changedOnly}
                value={isChangedOnly}
                onChange={(isOn) => setParams({ changed: isOn ? 1 : undefined, page: undefined })}
              />
            </Toolbar>
            <Table
              label={t.title}
              columns={columns}
              rows={selectEntries(entries, tableState().search, isChangedOnly)}
              rowKey={(entry) => entry.key}
              empty={t.allDefault}
            />
          </Card>
        )}
      </Loaded>
    </Page>
  )
}

function About({ entry }: { readonly entry: ConfigEntry }): JSX.Element {
  return (
    <div class="config-about">
      <div class="row">
        <code class="config-key">{entry.key}</code>
        {!entry.isDefault && <Badge tone="info">{t.changed}</Badge>}
        {entry.isSetOnline && <Badge title={t.setOnlineHint}>{t.setOnline}</Badge>}
        {entry.isReloadable && <Badge title={t.reloadableHint}>{t.reloadable}</Badge>}
        {entry.needsRestart && (
          <Badge tone="warn" title={t.needsRestartHint}>
            {t.needsRestart}
          </Badge>
        )}
      </div>
      <p>
        <Markdown text={entry.description} />
      </p>
    </div>
  )
}

function Value({ entry }: { readonly entry: ConfigEntry }): JSX.Element {
  if (entry.isRedacted) return <span class="muted nowrap">{t.redacted}</span>
  if (entry.value === '')
    return <span class="muted nowrap">{entry.defaultValue === '' ? t.unset : t.derived}</span>
  const readable = readableValue(entry)
  return (
    <>
      <Text value={entry.value} mono />
      {readable !== undefined && <span class="muted nowrap"> ({readable})</span>}
    </>
  )
}

function Markdown({ text }: { readonly text: string }): JSX.Element {
  return (
    <span lang="en">
      {codeSpans(text).map((part, at) => (at % 2 === 0 ? part : <code key={at}>{part}</code>))}
    </span>
  )
}
