/** Expands `${VAR}` and `${VAR:-default}` in configuration values, and a leading `~` in paths. */
import { readdirSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { isAbsolute, resolve } from 'node:path'
import type { Environment } from './environment.ts'

/** `$${` is a literal `${`. */
const REFERENCE = /\$\$\{|\$\{([^}]*?)(?::-([^}]*))?\}/g

/** The result of an expansion. Each fault and the warning continue a sentence that starts with the key. */
export interface Expansion {
  readonly value: unknown
  readonly faults: readonly string[]
  readonly warning?: string
}

/** Expands the variables in all strings of a value. A variable that is unset or empty and has no default is a fault. */
export function expandValue(input: unknown, env: Environment): Expansion {
  const faults: string[] = []
  const substitute = (reference: string, name: string | undefined, fallback: string | undefined): string => {
    if (name === undefined) return '${'
    const value = Object.hasOwn(env, name) ? (env[name] ?? '') : ''
    if (value !== '') return value
    if (fallback === undefined)
      faults.push(`uses ${reference}, but that environment variable is unset or empty`)
    return fallback ?? reference
  }
  const expand = (value: unknown): unknown => {
    if (typeof value === 'string') return value.replace(REFERENCE, substitute)
    if (Array.isArray(value)) return value.map(expand)
    if (typeof value !== 'object' || value === null) return value
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, expand(item)]))
  }
  return { value: expand(input), faults }
}

/**
 * Expands a path and resolves it against `base`. If the unexpanded path already holds data, that path is kept, with a
 * warning: a member must never lose its data directory to an expansion.
 */
export function expandPath(text: string, base: string, env: Environment): Expansion {
  const { value, faults } = expandValue(text, env)
  const expanded = String(value).replace(/^~(?=\/|$)/, () => env['HOME'] || homedir())
  const absolute = (path: string): string => (path === '' || isAbsolute(path) ? path : resolve(base, path))
  const literal = absolute(text)
  if (expanded === text && faults.length === 0) return { value: literal, faults }
  if (!holdsData(literal)) return { value: absolute(expanded), faults }
  const warning = `is not expanded, because the literal path ${literal} already holds data; to use the expanded path, stop the server and move the data there`
  return { value: literal, faults: [], warning }
}

/** As `expandPath`, for the path of a file to read. An unset variable stays as written, so the reader's error shows it. */
export function resolveWrittenPath(text: string, base: string): string {
  return String(expandPath(text, base, process.env).value)
}

/** Whether there is a file, or a directory that is not empty. */
export function holdsData(path: string): boolean {
  try {
    return !statSync(path).isDirectory() || readdirSync(path).length > 0
  } catch (error) {
    // A path that cannot be examined may hold data. Opening it later reports the cause.
    const code: unknown = error instanceof Error ? Reflect.get(error, 'code') : undefined
    return code !== 'ENOENT' && code !== 'ENOTDIR'
  }
}
