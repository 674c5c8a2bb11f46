/** Which user runs the member of a data directory, for commands that an operator may run as root. */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { dirname, normalize } from 'node:path'
import {
  giveFilesTo,
  type IsOwnEntry,
  processUser,
  unusableFiles,
  type User,
} from '../../store/file-owners.ts'
import { BROKER_UNIT, INSTANCE } from '../deployment/host-set.ts'
import { shellWord } from '../../base/text/shell-word.ts'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const

/**
 * For root: the owner of the directory, or of its nearest existing ancestor. If that is root too, as on a new disk, the
 * user of an installed unit that names the directory. Anybody else is taken to be the member's user.
 */
export function memberUser(directory: string): User {
  const own = processUser()
  if (own.uid !== 0) return own
  let existing = directory
  while (!existsSync(existing)) existing = dirname(existing)
  const { uid, gid } = statSync(existing)
  return uid === 0 ? (unitUser(directory) ?? own) : { uid, gid }
}

/** Gives root's files to `user` at the disposal, or when a signal or a timeout ends the process before it. */
export function giveFilesAtEnd(directory: string, user: User, isOwn?: IsOwnEntry): Disposable {
  const finish = (): void => {
    process.off('exit', finish)
    try {
      giveFilesTo(directory, user, isOwn)
    } finally {
      for (const signal of SIGNALS) process.off(signal, interrupt)
    }
  }
  const interrupt = (signal: NodeJS.Signals): void => {
    finish()
    process.kill(process.pid, signal)
  }
  process.on('exit', finish)
  for (const signal of SIGNALS) process.on(signal, interrupt)
  return { [Symbol.dispose]: finish }
}

/** Describes the files of the directory that `user` cannot use, and the repair; `undefined` if there are none. */
export function ownershipFault(
  directory: string,
  user: User,
): { readonly message: string; readonly advice: string } | undefined {
  const [first, ...others] = unusableFiles(directory, user)
  if (first === undefined) return undefined
  const path = normalize(first.path)
  const name = nameOf(user.uid)
  const more = others.length === 0 ? '' : `, nor ${others.length} more`
  const message = `the user ${name} cannot use ${path}, which belongs to ${nameOf(first.stats.uid)}${more}`
  // The owner of the directory is probably the member's user, and the files must not be taken from it.
  if (path === normalize(directory) && first.stats.uid !== 0) {
    return { message, advice: `run this as the user of the member, such as ${nameOf(first.stats.uid)}` }
  }
  const repair = `sudo chown -R ${name}:${user.gid} ${shellWord(directory)}/`
  return { message, advice: `if the member runs as ${name}, stop it and run: ${repair}` }
}

function unitUser(directory: string): User | undefined {
  const unitOf = (name: string, path: string): string[] => {
    const lines = linesOf(`/etc/systemd/system/${name}.service`)
    return lines.includes(`ReadWritePaths=${path}`) ? lines : []
  }
  const lines = [
    ...unitOf(BROKER_UNIT, directory),
    ...unitOf(`${BROKER_UNIT}@`, `${dirname(directory)}/${INSTANCE}`),
  ]
  return accounts().find(({ name }) => lines.includes(`User=${name}`))
}

function nameOf(uid: number): string {
  return accounts().find((account) => account.uid === uid)?.name ?? String(uid)
}

function accounts(): (User & { readonly name: string })[] {
  return linesOf('/etc/passwd').map((line) => {
    const [name = '', , uid, gid] = line.split(':')
    return { name, uid: Number(uid), gid: Number(gid) }
  })
}

function linesOf(path: string): string[] {
  return existsSync(path) ? readFileSync(path, 'utf8').split('\n') : []
}
