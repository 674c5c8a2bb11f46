/** `import`: creates the topics, consumer groups and users of a RocketMQ cluster's files. */
import type { Command } from 'commander'
import { BrokerError, type ErrorCode } from '../../base/errors.ts'
import { type AdminClient, withAdmin } from '../../ops/clients/admin-client.ts'
import { type ScopeOptions, scopeOf } from '../clients/cluster-scope.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import { withCommonOptions } from '../options/cli-options.ts'
import { escapeLineBreaks } from '../output/control-characters.ts'
import { say } from '../output/terminal.ts'
import { planOffsets } from '../../ops/import/import-offsets.ts'
import { type Catalog, type ImportStep, planImport } from '../../ops/import/import-plan.ts'
import { importUsers } from '../../ops/import/import-users.ts'
import { readMetadata } from '../../ops/import/metadata-file.ts'

const EXAMPLES = `Examples:
  mqadmin exportMetadata -n old:9876 -c DefaultCluster -f export
  dledger-cli import export --dry-run   show what would change, and what cannot be carried over
  dledger-cli import export             create the topics and consumer groups; safe to repeat
  dledger-cli import store/config conf/plain_acl.yml   a broker's own files, and its accounts

Files hold no messages. "dledger-cli migrate" copies the backlog and the positions of a running cluster.
`

/** Refusals of one entry. Any other error ends the import. */
const ENTRY_ERRORS: readonly ErrorCode[] = [
  'BAD_REQUEST',
  'FORBIDDEN',
  'GROUP_EXISTS',
  'ILLEGAL_GROUP',
  'ILLEGAL_OPERATION',
  'ILLEGAL_TOPIC',
  'LIMIT_REACHED',
  'TOPIC_EXISTS',
]
const ACTIONS = ['create', 'update', 'unchanged', 'skip', 'fail'] as const

interface ImportOptions extends ScopeOptions {
  readonly dryRun?: true
}

/** Adds the command. */
export function addImportCommand(program: Command): void {
  withCommonOptions(program.command('import <PATH...>'))
    .description(
      'import topics, consumer groups and users from "mqadmin exportMetadata" or from the files of a broker',
    )
    .option('--dry-run', 'report what would happen, and change nothing')
    .addHelpText('before', EXAMPLES)
    .action(importMetadata)
}

async function importMetadata(paths: readonly string[], options: ImportOptions): Promise<void> {
  const files = await readMetadata(paths)
  const dryRun = options.dryRun === true
  const steps: ImportStep[] = []
  const report = (step: ImportStep): void => {
    steps.push(step)
    if (options.json !== true) say(stepText(step))
  }
  await withAdmin(options, async (client) => {
    const run = async (planned: readonly ImportStep[]): Promise<void> => {
      for (const step of planned) report(dryRun ? step : await applyStep(client, step))
    }
    const catalog = await readCatalog(client, options)
    await run(planImport(files, catalog))
    await run(await planOffsets(client, files, catalog, steps))
  })
  for await (const step of importUsers(options, files, dryRun)) report(step)
  const notes = files.flatMap(({ source, otherSections }) =>
    otherSections.map((section) => `the section ${section} of ${source}`),
  )
  const counts = ACTIONS.map(
    (action) => [action, steps.filter((step) => step.action === action).length] as const,
  )
  if (steps.some(({ action }) => action === 'fail')) process.exitCode = EXIT.failed
  if (options.json === true) {
    const entries = steps.map(({ calls: _calls, ...entry }) => entry)
    say(JSON.stringify({ dryRun, entries, notes, counts: Object.fromEntries(counts) }))
    return
  }
  for (const line of notes) say(`not carried over: ${escapeLineBreaks(line)}`)
  const summary = counts.map(([action, count]) => `${action} ${count}`).join(', ')
  say(`${dryRun ? 'Dry run, nothing was changed' : 'Done'}: ${summary}.`)
}

/** Runs the calls of a step. A refusal of this entry becomes its result; other errors are thrown. */
export async function applyStep(client: Pick<AdminClient, 'call'>, step: ImportStep): Promise<ImportStep> {
  try {
    for (const { name, request } of step.calls) await client.call(name, request)
    return step
  } catch (error) {
    if (!(error instanceof BrokerError) || !ENTRY_ERRORS.includes(error.code)) throw error
    return { ...step, action: 'fail', detail: error.message }
  }
}

/** Throws INCOMPLETE unless every broker group answers. */
export async function readCatalog(client: AdminClient, options: ScopeOptions): Promise<Catalog> {
  const { topics, coverage } = await client.call('ListTopics', {})
  const { groups, coverage: groupCoverage } = await client.call('ListGroups', {})
  if (coverage === undefined) return { topics, groups, brokerGroups: [] }
  if (coverage.missing.length > 0 || (groupCoverage?.missing.length ?? 0) > 0) {
    throw new BrokerError('INCOMPLETE', 'nothing was imported, because a broker group did not answer')
  }
  const scope = scopeOf(options).brokerGroups
  if (scope.length > 0) return { topics, groups, brokerGroups: scope }
  const { brokerGroups } = await client.call('DescribeMember', {})
  const active = brokerGroups.filter(({ state }) => state === 'active').map(({ name }) => name)
  return { topics, groups, brokerGroups: active }
}

export function stepText({ action, kind, name, detail, notes }: ImportStep): string {
  const lines = [
    `${action.padEnd(9)} ${kind} ${name} (${detail})`,
    ...notes.map((line) => `          not carried over: ${line}`),
  ]
  return lines.map(escapeLineBreaks).join('\n')
}
