/**
 * One disk per member: an ext4 image mounted on a loop device. The image holds exactly what reached the disk, so a copy
 * taken while no process writes simulates a power cut: unsynced data is still in the page cache and is lost. Requires
 * root. A mount made under `ip netns exec` disappears with the last process in that namespace.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import type { Prng } from '../../src/base/prng.ts'
import { isLeftBy, prefixOf } from './resource-names.ts'
import { type Tail, tailsOf, tear } from './torn-write.ts'

/** Enough for a member's retained log (testbed.ts) and its tables, however long the run. */
const DISK_SIZE = '448M'
/** The journal commit interval. It is long so that unsynced data does not survive by accident. */
const COMMIT_SECONDS = 600
/** A Perl script that issues Linux's `FS_IOC_SHUTDOWN` with the flag that flushes nothing, not even the journal. */
const SHUT_DOWN =
  'my $how = pack("L", 2); open(F, "<", $ARGV[0]) or die $!; ioctl(F, 0x8004587d, $how) or die $!'

/** Images are kept in memory, so that a busy host disk does not add faults of its own. */
const MEMORY = '/dev/shm'
/** With less free space, as is common in containers, images are kept on disk. */
const MEMORY_BYTES_MIN = 4 * 1024 ** 3

/** The directory for the images of the run that process `creator` supervises. */
export function imagesFolder(creator: number): string {
  return join(hasRoom(MEMORY) ? MEMORY : tmpdir(), `${prefixOf(creator)}disks`)
}

function hasRoom(folder: string): boolean {
  if (!existsSync(folder)) return false
  const { bavail, bsize } = statfsSync(folder)
  return bavail * bsize >= MEMORY_BYTES_MIN
}

/** Removes the images created by process `creator`, or by all dead processes. */
export function removeImages(creator?: number): void {
  for (const folder of [MEMORY, tmpdir()].filter((one) => existsSync(one))) {
    for (const name of readdirSync(folder)) {
      if (isLeftBy(name, creator)) rmSync(join(folder, name), { recursive: true, force: true })
    }
  }
}

export class ImageDisks {
  readonly #folder: string
  readonly #images: string
  readonly #ids = new Set<number>()
  /** The file tails of each member whose power is off. */
  readonly #tails = new Map<number, readonly Tail[]>()

  /** The mount points are in `folder`, the images in `images`. */
  constructor(folder: string, images = folder) {
    this.#folder = folder
    this.#images = images
    for (const one of [folder, images]) mkdirSync(one, { recursive: true })
  }

  /** Creates and mounts the disk of member `id`, unless it is already mounted. Returns its mount point. */
  make(id: number): string {
    if (this.#ids.has(id)) return this.folder(id)
    run('truncate', '-s', DISK_SIZE, this.#image(id))
    run('mkfs.ext4', '-q', '-F', '-m', '0', this.#image(id))
    mkdirSync(this.folder(id), { recursive: true })
    this.#mount(id)
    return this.folder(id)
  }

  folder(id: number): string {
    return join(this.#folder, `disk-${id}`)
  }

  /** MAJOR:MINOR of the device. */
  deviceOf(id: number): string {
    const device = run('findmnt', '-n', '-o', 'SOURCE', this.folder(id)).trim()
    return readFileSync(`/sys/class/block/${basename(device)}/dev`, 'utf8').trim()
  }

  /** Syncs all disks. */
  sync(): void {
    for (const id of this.#ids) run('sync', '--file-system', this.folder(id))
  }

  /** Saves the disk's current image. No process may write to it meanwhile. */
  freeze(id: number): void {
    this.#keep(id)
    this.#tails.set(id, tailsOf(this.folder(id)))
  }

  /**
   * Reverts the disk to the image that `freeze` saved. No process may be using it. With `prng`, some unsynced sectors
   * survive as a torn write. Returns their number.
   */
  thaw(id: number, prng?: Prng): number {
    this.#mountKept(id)
    const sectors = prng === undefined ? 0 : tear(this.#tails.get(id) ?? [], prng)
    this.#tails.delete(id)
    return sectors
  }

  /** Makes every access fail with EIO, and discards unsynced data. */
  fail(id: number): void {
    run('perl', '-e', SHUT_DOWN, this.folder(id))
  }

  /** Repairs a failed disk. No process may be using it. */
  repair(id: number): void {
    this.#keep(id)
    this.#mountKept(id)
  }

  /** Destroys the disk and its contents. */
  lose(id: number): void {
    run('umount', '--lazy', this.folder(id))
    rmSync(this.#image(id), { force: true })
    this.#ids.delete(id)
  }

  close(): void {
    for (const id of this.#ids) this.lose(id)
  }

  #keep(id: number): void {
    run('cp', '--sparse=always', this.#image(id), `${this.#image(id)}-cut`)
  }

  /** Always mounts a copy: other namespaces still have the old file system mounted, and it would be reused. */
  #mountKept(id: number): void {
    run('umount', this.folder(id))
    renameSync(`${this.#image(id)}-cut`, this.#image(id))
    this.#mount(id)
  }

  #image(id: number): string {
    return join(this.#images, `disk-${id}.img`)
  }

  #mount(id: number): void {
    run('mount', '-o', `loop,commit=${COMMIT_SECONDS}`, this.#image(id), this.folder(id))
    this.#ids.add(id)
  }
}

function run(program: string, ...args: readonly string[]): string {
  return execFileSync(program, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
}
