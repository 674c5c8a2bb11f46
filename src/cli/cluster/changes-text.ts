/** Prints what a cluster-wide change did, or would do. */
import type { ClusterChanges } from '../../rpc/generated/cluster-types.ts'
import type { CommonOptions } from '../options/cli-options.ts'
import { note, say } from '../output/terminal.ts'

export interface ChangeOptions extends CommonOptions {
  readonly dryRun?: true
}

export const DRY_RUN = ['--dry-run', 'run the checks and show the changes without making them'] as const

/** With `--json`, prints all of `result`. `conclusion` follows the changes unless this is a dry run. */
export function reportChanges(
  options: ChangeOptions,
  result: Partial<ClusterChanges> & Pick<ClusterChanges, 'changes'> & { readonly group?: string },
  conclusion: string,
): void {
  const dryRun = options.dryRun === true
  if (options.json === true) return say(JSON.stringify({ ...result, dryRun }))
  sayChanges(options, result.changes)
  for (const warning of result.warnings ?? []) note(`warning: ${warning}`)
  say(dryRun ? 'Dry run: nothing was changed.' : conclusion)
}

export function sayChanges({ dryRun }: ChangeOptions, changes: readonly string[]): void {
  for (const change of changes) say(`${dryRun === true ? 'Would' : 'Done:'} ${change}`)
}
