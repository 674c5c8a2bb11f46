/** `import`: creates the topics, consumer groups and users of a RocketMQ cluster's files. */
import type { Command } from 'commander'
import { withAdmin } from '../clients/admin-calls.ts'
import { type ScopeOptions, scopeOf } from '../clients/cluster-scope.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import { withCommonOptions } from '../options/cli-options.ts'
import { escapeLineBreaks } from '../output/control-characters.ts'
import { say } from '../output/terminal.ts'
import type { ImportStep } from '../../ops/import/import-plan.ts'
import { readMetadata } from '../../ops/import/metadata-file.ts'
import { openInput } from '../input/byte-input.ts'
import { callAccess, changeAccess } from '../clients/access-client.ts'
import { runImport } from '../../ops/import/run-import.ts'
import type { UserAccess } from '../../ops/import/import-users.ts'

const EXAMPLES = `Examples:
  mqadmin exportMetadata -n old:9876 -c DefaultCluster -f export
  dledger-cli import export --dry-run   show what would change, and what cannot be carried over
  dledger-cli import export             create the topics and consumer groups; safe to repeat
  dledger-cli import store/config conf/plain_acl.yml   a broker's own files, and its accounts

Files hold no messages. "dledger-cli migrate" copies the backlog and the positions of a running cluster.
`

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
  const files = await readMetadata(paths, openInput)
  const dryRun = options.dryRun === true
  const access: UserAccess = {
    call: (name, request) => callAccess(options, name, request),
    change: (name, request) => changeAccess(options, name, request),
  }
  const steps: ImportStep[] = []
  await withAdmin(options, async (admin) => {
    for await (const step of runImport({ files, dryRun, ...scopeOf(options) }, admin, access)) {
      steps.push(step)
      if (options.json !== true) say(stepText(step))
    }
  })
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

export function stepText({ action, kind, name, detail, notes }: ImportStep): string {
  const lines = [
    `${action.padEnd(9)} ${kind} ${name} (${detail})`,
    ...notes.map((line) => `          not carried over: ${line}`),
  ]
  return lines.map(escapeLineBreaks).join('\n')
}
