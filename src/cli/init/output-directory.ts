/** Writes the output of `dledger init`. It never replaces a file. */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { type Deployment, directoryOf, INSTALL_SCRIPT } from './deployment.ts'
import { hostFiles } from './host-files.ts'
import { installScript } from './install-script.ts'

/** The copy of the printed steps. No host name can equal it, because host names are in lower case. */
export const STEPS_FILE = 'README'

/**
 * Writes one directory for each host, and `steps`, into `out`, which must be missing or empty. Throws `BrokerError`
 * ILLEGAL_OPERATION otherwise, or if a write fails; what was written by then is removed.
 */
export function writeDeployment(deployment: Deployment, out: string, steps: string): void {
  const created: string[] = []
  try {
    mkdirSync(out, { recursive: true })
    if (readdirSync(out).length > 0) throw new Error('it is not empty, and init never overwrites files')
    for (const host of deployment.hosts) {
      const directory = join(out, directoryOf(host))
      mkdirSync(directory)
      created.push(directory)
      writeHost(deployment, host, directory)
    }
    writeFileSync(join(out, STEPS_FILE), `${steps}\n`, { flag: 'wx' })
  } catch (cause) {
    for (const directory of created) rmSync(directory, { recursive: true, force: true })
    throw new BrokerError('ILLEGAL_OPERATION', `cannot write to ${out}: ${messageOf(cause)}`, { cause })
  }
}

function writeHost(deployment: Deployment, host: string, directory: string): void {
  const files = hostFiles(deployment, host)
  for (const { path, text, isPrivate } of files) {
    writeFileSync(join(directory, posix.basename(path)), text, {
      flag: 'wx',
      mode: isPrivate ? 0o600 : 0o644,
    })
  }
  writeFileSync(join(directory, INSTALL_SCRIPT), installScript(deployment, host, files), {
    flag: 'wx',
    mode: 0o755,
  })
}
