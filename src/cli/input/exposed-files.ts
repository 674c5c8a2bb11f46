/** Warns of the secret files of a command that other users can read. */
import { join } from 'node:path'
import type { Command } from 'commander'
import { exposedFileWarning, readConfigText } from '../../config/config-text.ts'
import type { Environment } from '../../config/environment.ts'
import { SECRET_FILES } from '../../ops/deployment/host-set.ts'

const KEY_OPTIONS = ['backupKeyFile', 'secretFile', 'caKey']
/** The options that name settings files. Such a file gets a warning only if it holds a secret. */
const SETTINGS_OPTIONS = ['s3Config', 'groupProfile', 'fromProfile']

/** The profile and the client key depend on the context, so `run-cli.ts` checks them. */
export function exposedFileWarnings(command: Command, env: Environment): string[] {
  const { ca } = command.opts<{ ca?: string }>()
  const defaults: Environment = {
    s3Config: env['DLEDGER_S3_CONFIG'],
    backupKeyFile: env['DLEDGER_BACKUP_KEY_FILE'],
    caKey: ca?.replace(/(?:\.\w+)?$/, '.key'),
  }
  const filesOf = (names: readonly string[]): string[] =>
    names
      .filter((name) => command.options.some((option) => option.attributeName() === name))
      .flatMap((name) => command.opts<Environment>()[name] ?? defaults[name] ?? [])
  const directories = ['deploy', 'restore'].includes(command.name()) ? command.args : []
  return [
    ...filesOf(KEY_OPTIONS),
    // Only a regular file gets a warning, so no pipe is consumed here.
    ...filesOf(SETTINGS_OPTIONS).filter((file) => exposedFileWarning(file) !== undefined && hasSecret(file)),
    ...directories.flatMap((path) => [join(path, SECRET_FILES.profile), join(path, SECRET_FILES.caKey)]),
  ].flatMap((file) => exposedFileWarning(file) ?? [])
}

/** The command itself reports a file that cannot be read. */
function hasSecret(file: string): boolean {
  try {
    return /^[^#\n]*(?:secretKey|sessionToken)/m.test(readConfigText(file))
  } catch {
    return false
  }
}
