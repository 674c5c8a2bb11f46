/** `quota set|unset|list`: limits on what a user, a namespace or a topic may send. */
import { Argument, type Command } from 'commander'
import { keysOf, parseSetting, settingText } from '../../base/attributes/setting-values.ts'
import { QUOTA_SETTINGS, type QuotaKey, SETTINGS, type SettingScope } from '../../base/attributes/settings.ts'
import type { QuotasCalls, QuotaUse } from '../../rpc/generated/quotas-types.ts'
import { brokerGroupColumn, emptyText } from '../clients/cluster-scope.ts'
import { scopedCallerOf } from '../clients/service-calls.ts'
import { changeSettings } from '../clients/settings-client.ts'
import { asUsage, UsageError } from '../../ops/exit-codes.ts'
import { type CommonOptions, withCommonOptions } from '../options/cli-options.ts'
import { bytesText, listText } from '../../ops/format.ts'
import { note, say, terminalWidth } from '../output/terminal.ts'
import { tableText } from '../output/text-table.ts'
import { cliCommand } from '../../ops/program-path.ts'

const EXAMPLES = `Examples:
  dledger-cli quota set user shop --messages 1000 --bytes 5MiB   limit the send rate of a user
  dledger-cli quota set namespace staging --connections 50
  dledger-cli quota set topic audit --stored 20GiB
  dledger-cli quota list                                         show the use and the refusals
  dledger-cli quota unset user shop --bytes                      remove one quota; without a flag, all

Each broker group of a cluster allows the whole quota. Receives and acknowledgements are never refused.
`
const CALL_MS = 5_000
const call = scopedCallerOf<QuotasCalls>('dledger.v1.Quotas', CALL_MS)
const SCOPES = ['user', 'namespace', 'topic'] as const

const FLAGS = [
  { flag: 'messages', value: 'N', key: 'quota.messagesPerSecond', help: 'messages per second' },
  { flag: 'bytes', value: 'SIZE', key: 'quota.bytesPerSecond', help: 'bytes per second' },
  { flag: 'connections', value: 'N', key: 'quota.connections', help: 'connections that send' },
  { flag: 'stored', value: 'SIZE', key: 'quota.storedBytes', help: 'bytes that a topic stores' },
] as const satisfies readonly { flag: string; value: string; key: QuotaKey; help: string }[]

type Flags<Value> = CommonOptions & { readonly [Flag in (typeof FLAGS)[number]['flag']]?: Value }

/** Adds the command with its verbs. */
export function addQuotaCommand(program: Command): void {
  const quota = program.command('quota').description('limit what a user, a namespace or a topic may send')
  quota.addHelpText('before', EXAMPLES)
  const verb = (name: string, description: string, [scope, subject] = ['<SCOPE>', '<NAME>']): Command =>
    withCommonOptions(quota.command(name))
      .description(description)
      .addArgument(new Argument(scope).choices(SCOPES))
      .argument(subject)
  const setting = verb('set', 'set quotas of a user, namespace or topic').action(set)
  const unsetting = verb('unset', 'remove the named quotas, or all, of a user, namespace or topic').action(
    unset,
  )
  for (const { flag, value, help } of FLAGS) {
    setting.option(`--${flag} <${value}>`, `the most ${help}`)
    unsetting.option(`--${flag}`, `the quota on ${help}`)
  }
  verb('list', 'list the quotas with their current use and refusals', ['[SCOPE]', '[NAME]']).action(list)
}

/** Throws for a flag that does not apply to the scope, and returns those that do, as text. */
function checkFlags(scope: SettingScope, options: Flags<unknown>): string {
  const valid = FLAGS.filter(({ key }) => QUOTA_SETTINGS[key].scopes.some((one) => one === scope))
  const text = listText(valid.map(({ flag }) => `--${flag}`))
  const wrong = FLAGS.find((one) => options[one.flag] !== undefined && !valid.includes(one))
  if (wrong === undefined) return text
  throw new UsageError(`--${wrong.flag} does not apply to a ${scope}; the flags are ${text}`)
}

async function set(scope: SettingScope, name: string, options: Flags<string>): Promise<void> {
  const flags = checkFlags(scope, options)
  const changes = FLAGS.flatMap(({ flag, key }) => {
    const text = options[flag]
    return text === undefined
      ? []
      : { scope, name, key, value: asUsage(() => parseSetting({ scope, key }, text)) }
  })
  if (changes.length === 0) throw new UsageError(`give at least one of ${flags}`)
  await changeSettings(options, changes)
  const limits = changes.map(({ key, value }) => `${labelOf(key)} ${settingText(key, value)}`)
  say(options.json ? JSON.stringify({ set: changes }) : `Limited ${scope} ${name}: ${limits.join(', ')}.`)
}

async function unset(scope: SettingScope, name: string, options: Flags<true>): Promise<void> {
  checkFlags(scope, options)
  const named = FLAGS.filter(({ flag }) => options[flag]).map(({ key }) => key)
  const changes = (named.length > 0 ? named : keysOf(scope)).map((key) => ({
    scope,
    name,
    key,
    value: undefined,
  }))
  await changeSettings(options, changes)
  const which = named.length > 0 ? ` on ${listText(named.map(labelOf))}` : ''
  say(
    options.json ? JSON.stringify({ unset: changes }) : `There is now no quota${which} for ${scope} ${name}.`,
  )
}

async function list(
  scope: string | undefined,
  name: string | undefined,
  options: CommonOptions,
): Promise<void> {
  const { quotas: all, warnings } = await call(options, 'List', {})
  for (const warning of warnings) note(`warning: ${warning}`)
  const quotas = all.filter((one) => one.scope === (scope ?? one.scope) && one.name === (name ?? one.name))
  if (options.json) say(JSON.stringify({ quotas }))
  else if (quotas.length > 0) say(quotaTable(quotas))
  else say(emptyText(`No such quota is set. To set one: ${cliCommand()} quota set SCOPE NAME --messages N`))
}

function quotaTable(quotas: readonly QuotaUse[]): string {
  return tableText(
    [
      { head: 'SCOPE', worth: 9, cell: ({ scope }) => scope },
      { head: 'NAME', worth: 9, cell: ({ name }) => name },
      { head: 'QUOTA', worth: 9, cell: ({ key }) => labelOf(key) },
      ...brokerGroupColumn(quotas),
      { head: 'LIMIT', worth: 8, right: true, cell: ({ key, limit }) => settingText(key, limit) },
      { head: 'USED', worth: 7, right: true, cell: usedText },
      { head: 'REFUSED', worth: 6, right: true, cell: ({ refusals }) => String(refusals) },
      { head: 'STATE', worth: 5, cell: ({ refusing }) => (refusing ? 'refusing' : 'ok') },
    ],
    quotas,
    terminalWidth(),
  )
}

function usedText({ key, used }: QuotaUse): string {
  return SETTINGS.get(key)?.kind === 'size' ? bytesText(used) : String(Math.round(used))
}

/** The key of a newer version has no label. */
function labelOf(key: string): string {
  return SETTINGS.get(key)?.label.en.toLowerCase() ?? key
}
