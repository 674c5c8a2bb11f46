/** Saves server logs from a temporary directory, so that `.ci/run` can keep those of a failed part. */
import { copyFileSync, existsSync, mkdirSync, readdirSync } from 'node:fs'
import { basename, join } from 'node:path'

/** Copies the `*.log` files directly in `folder` to the directory that `KEPT_LOGS` names, if that variable is set. */
export function keepLogs(folder: string): void {
  const kept = process.env['KEPT_LOGS']
  if (kept === undefined || !existsSync(folder)) return
  const target = join(kept, basename(folder))
  mkdirSync(target, { recursive: true })
  for (const name of readdirSync(folder)) {
    if (name.endsWith('.log')) copyFileSync(join(folder, name), join(target, name))
  }
}
