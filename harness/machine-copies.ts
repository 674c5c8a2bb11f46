/** Snapshots, reverts and clones of a member's data directory, as a hypervisor makes them. */
import { execFile } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { parse, stringify } from 'yaml'
import { loopbackPlace, Member } from './member.ts'

/** The keys of the listeners that a clone on the same host cannot open again. */
const LISTENER_KEYS = ['mqtt', 'amqp', 'remoting', 'metrics', 'console']

/** Copies the directory of a running member while it is suspended, and returns the path of the copy. */
export async function takeSnapshot(member: Member): Promise<string> {
  const snapshot = mkdtempSync(join(member.folder, 'snapshot-'))
  await member.signal('SIGSTOP')
  try {
    await copy(member.dataFolder, snapshot)
  } finally {
    await member.signal('SIGCONT')
  }
  // On another machine, the lock would name a process of another boot.
  for (const name of readdirSync(snapshot)) if (/^lock\.\d/.test(name)) rmSync(join(snapshot, name))
  return snapshot
}

/** Kills the member, and moves the snapshot into its directory. */
export async function revert(member: Member, snapshot: string): Promise<void> {
  await member.signal('SIGKILL')
  for (const name of readdirSync(member.dataFolder))
    rmSync(join(member.dataFolder, name), { recursive: true })
  await copy(snapshot, member.dataFolder)
  await promisify(execFile)('sync', ['-f', member.dataFolder])
  rmSync(snapshot, { recursive: true })
}

/** Starts a copy of a running member that listens elsewhere. Returns the function that removes it. */
export async function startClone(original: Member): Promise<() => Promise<void>> {
  const place = { ...(await loopbackPlace()), prefix: original.prefix }
  const clone = new Member(
    original.id,
    place,
    mkdtempSync(join(original.folder, 'clone-')),
    await takeSnapshot(original),
  )
  const keys = Object.entries(parse(readFileSync(original.configFile, 'utf8')) as object).filter(
    ([key]) => !LISTENER_KEYS.includes(key),
  )
  const listen = { peer: place.peerAddress, client: place.endpoint }
  writeFileSync(clone.configFile, stringify({ ...Object.fromEntries(keys), data: clone.dataFolder, listen }))
  clone.program = original.program
  clone.start()
  return async () => {
    await clone.signal('SIGKILL')
    clone.admin.close()
    rmSync(clone.dataFolder, { recursive: true })
  }
}

async function copy(from: string, to: string): Promise<void> {
  await promisify(execFile)('cp', ['-a', '--sparse=always', `${from}/.`, to])
}
