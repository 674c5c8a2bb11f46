/** Removes what runs leave on this host, and heals the faults that they injected on other hosts. */
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { removeImages } from './cluster/image-disks.ts'
import { noNamespaces, removeNamespaces } from './cluster/namespaces.ts'
import { endProcesses, unmarked } from './cluster/processes.ts'
import { removeThrottles } from './cluster/throttle.ts'

/**
 * Kills the processes and removes the namespaces, control groups and disks of supervisor `creator`, or of all dead
 * supervisors. Returns the names of the namespaces.
 */
export function removeLeftovers(creator?: number): readonly string[] {
  if (process.platform === 'linux') endProcesses(creator)
  if (noNamespaces() !== '') return []
  const names = removeNamespaces(creator)
  removeThrottles(creator)
  removeImages(creator)
  return names
}

/**
 * Starts a process that cleans up if this one dies first (reaper.ts). `hostsFile` lists the hosts whose network it
 * must heal, and may be an empty string. Returns a function that stops it, to be called after a normal cleanup.
 */
export function startReaper(hostsFile: string): () => void {
  const program = join(import.meta.dirname, 'reaper.ts')
  const reaper = spawn(process.execPath, [program, String(process.pid), hostsFile], {
    stdio: ['pipe', 'ignore', 'ignore'],
    env: unmarked(),
    // Ctrl-C does not reach it.
    detached: true,
  })
  reaper.unref()
  reaper.stdin.on('error', () => undefined)
  return () => void reaper.kill('SIGKILL')
}
