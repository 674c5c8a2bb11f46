/**
 * Slows disks with a control group that limits write IOPS on one device, in cgroup v1 (`blkio`) or v2 (`io`). A network
 * namespace hides the cgroup file system, so it is accessed through the supervisor's root. Requires root.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isLeftBy, prefixOf } from './resource-names.ts'

export class Throttle {
  readonly #root: string
  readonly #prefix: string

  /** `supervisor` is the id of the process that created the run. The control groups are named after it. */
  constructor(supervisor: number) {
    this.#root = rootOf(join('/proc', String(supervisor), 'root', 'sys', 'fs', 'cgroup'))
    this.#prefix = prefixOf(supervisor)
  }

  /** Whether this host supports throttling. */
  get isPossible(): boolean {
    return this.#root !== ''
  }

  /** Throttles the process's writes to the device (MAJOR:MINOR). Returns a function that lifts the limit. */
  slow(pid: number, device: string, writesPerSecond: number): () => void {
    const group = join(this.#root, `${this.#prefix}${pid}`)
    mkdirSync(group, { recursive: true })
    const first = join(group, 'blkio.throttle.write_iops_device')
    const isFirst = existsSync(first)
    const set = (limit: string): void =>
      writeFileSync(isFirst ? first : join(group, 'io.max'), `${device} ${limit}`)
    set(isFirst ? String(writesPerSecond) : `wiops=${writesPerSecond}`)
    writeFileSync(join(group, 'cgroup.procs'), String(pid))
    return () => set(isFirst ? '0' : 'wiops=max')
  }
}

/** Removes the control groups created by process `creator`, or by all dead processes. They must be empty. */
export function removeThrottles(creator?: number): void {
  const root = rootOf('/sys/fs/cgroup')
  if (root === '') return
  for (const name of readdirSync(root)) if (isLeftBy(name, creator)) removeGroup(join(root, name))
}

function removeGroup(folder: string): void {
  try {
    rmdirSync(folder)
  } catch (error) {
    // Another process may remove it concurrently.
    if (existsSync(folder)) throw error
  }
}

/** The directory under this mount for I/O control groups, or empty if they are unavailable. */
function rootOf(mount: string): string {
  if (process.getuid?.() !== 0) return ''
  if (existsSync(join(mount, 'blkio', 'blkio.throttle.write_iops_device'))) return join(mount, 'blkio')
  try {
    const control = join(mount, 'cgroup.subtree_control')
    if (!readFileSync(control, 'utf8').includes('io')) writeFileSync(control, '+io')
    return mount
  } catch {
    return ''
  }
}
