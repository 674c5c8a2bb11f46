/** Decides which named context a command uses, and resolves its settings. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Environment } from '../../config/environment.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { DEV_FILE, DEV_FOLDER } from '../../ops/clients/endpoints.ts'
import { resolveSecurity, type SecurityFlags, type SecuritySettings } from '../../ops/clients/security.ts'
import type { Context } from './contexts-file.ts'

const CLUSTER_VARIABLES = ['DLEDGER_PROFILE', 'DLEDGER_ENDPOINTS', 'NAMESRV_ADDR']

export interface Selection extends SecuritySettings {
  /** Says whether the current context applies, which the command line does not show. */
  readonly notice?: string
}

/**
 * As `resolveSecurity`, with contexts. The current context applies only if nothing else names a cluster, so that its
 * credentials never reach another one. `needsCluster`: the command contacts a cluster that its options do not name.
 */
export async function selectContext(
  flags: SecurityFlags,
  environment: Environment,
  directory: string,
  needsCluster: boolean,
): Promise<Selection> {
  if (flags.profile !== undefined && flags.context !== undefined)
    throw new UsageError('give either --context or --profile')
  const named = flags.context ?? (environment['DLEDGER_CONTEXT'] || undefined)
  const file = contextsPath(environment)
  if (flags.profile !== undefined || (named === undefined && !(needsCluster && existsSync(file))))
    return resolveSecurity(flags, environment)
  const { contextNamed, readContexts } = await import('./contexts-file.ts')
  const contexts = readContexts(file)
  if (named !== undefined) return settingsOf(contextNamed(contexts, named), flags, environment)
  const { current } = contexts
  if (current === null) return resolveSecurity(flags, environment)
  const override = overrideNotice(current, environment, directory)
  if (override !== undefined) return { ...(await resolveSecurity(flags, environment)), notice: override }
  return {
    ...(await settingsOf(contextNamed(contexts, current), flags, environment)),
    notice: `Using context ${current}.`,
  }
}

/** Where this user's contexts are stored. */
export function contextsPath(environment: Environment): string {
  const home = environment['HOME'] || environment['USERPROFILE'] || '/'
  const directory = environment['XDG_CONFIG_HOME'] || join(home, '.config')
  return environment['DLEDGER_CONTEXTS_FILE'] || join(directory, 'dledger', 'contexts.json')
}

/** Says what takes precedence over the current context, if anything does. */
export function overrideNotice(
  current: string,
  environment: Environment,
  directory: string,
): string | undefined {
  const variable = ['DLEDGER_CONTEXT', ...CLUSTER_VARIABLES].find((name) => environment[name])
  if (variable === undefined && !existsSync(join(directory, DEV_FOLDER, DEV_FILE))) return undefined
  return `Context ${current} applies here only with --context: ${variable ?? `the development cluster in ${DEV_FOLDER}`} takes precedence.`
}

/** A context replaces every variable that names a cluster. Throws `UsageError`, or CONFIG_INVALID for its profile. */
export async function settingsOf(
  written: Context,
  flags: SecurityFlags,
  environment: Environment,
): Promise<SecuritySettings> {
  const { resolveContext } = await import('./contexts-file.ts')
  const context = resolveContext(written, contextsPath(environment), environment)
  const others = Object.fromEntries(
    Object.entries(environment).filter(([name]) => !CLUSTER_VARIABLES.includes(name)),
  )
  if ('endpoints' in context)
    return { ...(await resolveSecurity(flags, others)), endpoints: context.endpoints }
  const { name, profile } = context
  const settings = await (flags.context === undefined
    ? resolveSecurity(flags, { ...others, DLEDGER_PROFILE: profile })
    : resolveSecurity({ ...flags, profile }, others))
  if (settings.endpoints !== undefined) return settings
  throw new UsageError(`context ${name} names no cluster: add "endpoints" to the profile ${profile}`)
}
