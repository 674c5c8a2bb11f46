/** Runs `data export` and prints its result. */
import { shellWord } from '../../base/text/shell-word.ts'
import type { SecurityFlags } from '../../ops/clients/security.ts'
import { type ExportRequest, exportForCluster } from '../../ops/data/export-directory.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import { noteCoverage } from '../clients/cluster-scope.ts'
import { type CommonOptions, endpointsOf } from '../options/cli-options.ts'
import { progressFor } from '../output/progress.ts'
import { note, say } from '../output/terminal.ts'
import { exportText } from './export-text.ts'

export interface ExportOptions extends CommonOptions, SecurityFlags, Omit<ExportRequest, 'directory'> {}

export async function runExport(directory: string, options: ExportOptions): Promise<void> {
  const result = await exportForCluster({ ...options, directory }, endpointsOf(options).addresses, {
    note,
    startProgress: () => progressFor(options),
    onCoverage: noteCoverage,
  })
  for (const warning of result.warnings) note(`warning: ${warning}. Export another member's data too.`)
  // A script must not delete a copy that the file does not replace.
  if (result.warnings.length > 0) process.exitCode = EXIT.failed
  say(options.json === true ? JSON.stringify(result) : exportText(result, connectionFlags(options)))
}

/** The flags with which this command reached the cluster, each after a space. */
function connectionFlags({ endpoints, profile, tls, ca, cert, keyFile }: ExportOptions): string {
  const values = { '-e': endpoints, '--profile': profile, '--ca': ca, '--cert': cert, '--key-file': keyFile }
  const flags = Object.entries(values).flatMap(([flag, value]) =>
    value === undefined ? [] : ` ${flag} ${shellWord(value)}`,
  )
  return flags.join('') + (tls === true ? ' --tls' : '')
}
