/** Small disks for tests: tmpfs mounts in a temporary directory. Requires root. */
import { execFileSync } from 'node:child_process'
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'

const FILLER = 'filler'
const CHUNK_BYTES = 1024 * 1024
const mounted = new Set<string>()

process.on('exit', () => {
  for (const folder of mounted) unmount(folder)
})

/** The reason why small disks are unavailable, or empty if they are available. */
export const NO_SMALL_DISKS =
  process.platform === 'linux' && process.getuid?.() === 0 ? '' : 'only root may mount'

export class SmallDisks {
  readonly #root = mkdtempSync(join(tmpdir(), 'dledger-disks-'))
  readonly #bytes: number

  /** `bytes` is the size of each disk. */
  constructor(bytes: number) {
    this.#bytes = bytes
  }

  /** Creates a disk and returns its mount point. */
  mount(name: string): string {
    const folder = join(this.#root, name)
    mkdirSync(folder)
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${this.#bytes}`, 'tmpfs', folder])
    mounted.add(folder)
    return folder
  }

  /** Unmounts all disks, even those still in use. */
  close(): void {
    for (const folder of mounted) if (folder.startsWith(this.#root)) unmount(folder)
    rmSync(this.#root, { recursive: true, force: true })
  }
}

/** Fills the disk that holds `folder` until at most `leaveBytes` are free. */
export function fill(folder: string, leaveBytes: number): void {
  const file = openSync(join(folder, FILLER), 'a')
  try {
    for (let free = freeBytes(folder); free > leaveBytes; free = freeBytes(folder)) {
      writeSync(file, Buffer.alloc(Math.min(CHUNK_BYTES, free - leaveBytes)))
    }
  } finally {
    closeSync(file)
  }
}

/** As `fill`, but yields after each chunk, so that the clients in this process keep running. */
export async function fillGradually(folder: string, leaveBytes: number): Promise<void> {
  do {
    fill(folder, Math.max(leaveBytes, freeBytes(folder) - CHUNK_BYTES))
    await setImmediate()
  } while (freeBytes(folder) > leaveBytes)
}

/** Removes the data that `fill` wrote. */
export function clear(folder: string): void {
  rmSync(join(folder, FILLER))
}

function freeBytes(folder: string): number {
  const { bavail, bsize } = statfsSync(folder)
  return bavail * bsize
}

function unmount(folder: string): void {
  execFileSync('umount', ['--lazy', folder])
  mounted.delete(folder)
}
