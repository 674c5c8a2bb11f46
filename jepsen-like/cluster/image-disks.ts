/**
 * A disk of its own for each member: an ext4 file system in a file, mounted over the loop device. The file holds
 * exactly what reached the disk, so a power cut is a copy of it taken while nobody writes: what was not synced is
 * still in the file system's memory and is lost. Only root may; mounted inside a namespace of `ip netns exec`, it
 * is gone with the last process there.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import type { Prng } from '../../src/base/prng.ts'
import { isLeftBy, prefixOf } from './makers.ts'
import { type Tail, tailsOf, tear } from './torn-write.ts'

/** Room for what a member keeps however long the run is (stage.ts), and for its tables beside. */
const DISK_SIZE = '448M'
/** The file system syncs by itself only after this long, so that nothing survives by its kindness. */
const COMMIT_SECONDS = 600
/** What `FS_IOC_SHUTDOWN` of Linux is asked for, with the flag that writes nothing more: not even the journal. */
const SHUT_DOWN =
  'my $how = pack("L", 2); open(F, "<", $ARGV[0]) or die $!; ioctl(F, 0x8004587d, $how) or die $!'

/** Where images are kept in memory: a run is about the faults that it makes, not about a host's disk that is busy. */
const MEMORY = '/dev/shm'
/** With less room there they lie on the disk; in a container it is often tiny. */
const MEMORY_BYTES_MIN = 4 * 1024 ** 3

/** Where the images of the run of this maker lie. */
export function imagesFolder(maker: number): string {
  return join(hasRoom(MEMORY) ? MEMORY : tmpdir(), `${prefixOf(maker)}disks`)
}

function hasRoom(folder: string): boolean {
  if (!existsSync(folder)) return false
  const { bavail, bsize } = statfsSync(folder)
  return bavail * bsize >= MEMORY_BYTES_MIN
}

/** Removes the images of one maker, or of all makers that are gone. */
export function removeImages(maker?: number): void {
  for (const folder of [MEMORY, tmpdir()].filter((one) => existsSync(one))) {
    for (const name of readdirSync(folder)) {
      if (isLeftBy(name, maker)) rmSync(join(folder, name), { recursive: true, force: true })
    }
  }
}

export class ImageDisks {
  readonly #folder: string
  readonly #images: string
  readonly #ids = new Set<number>()
  /** What was written last, by member, while its power is off. */
  readonly #tails = new Map<number, readonly Tail[]>()

  /** The mount points lie in `folder`, the images in `images`. */
  constructor(folder: string, images = folder) {
    this.#folder = folder
    this.#images = images
    for (const one of [folder, images]) mkdirSync(one, { recursive: true })
  }

  /** Makes the disk of member `id`, mounts it and returns its folder. A disk that is mounted already is kept. */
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

  /** Everything written so far is on the disks. */
  sync(): void {
    for (const id of this.#ids) run('sync', '--file-system', this.folder(id))
  }

  /** Keeps what is on the disk at this moment. Nobody may write to it meanwhile. */
  freeze(id: number): void {
    this.#keep(id)
    this.#tails.set(id, tailsOf(this.folder(id)))
  }

  /**
   * Puts the disk back to what `freeze` kept. No process may use it. With a generator some sectors of what was written
   * and not synced are on the disk all the same; returns how many.
   */
  thaw(id: number, prng?: Prng): number {
    this.#mountKept(id)
    const sectors = prng === undefined ? 0 : tear(this.#tails.get(id) ?? [], prng)
    this.#tails.delete(id)
    return sectors
  }

  /** From now on every access fails with EIO, and what was not synced is gone. */
  fail(id: number): void {
    run('perl', '-e', SHUT_DOWN, this.folder(id))
  }

  /** A disk that failed works again. No process may use it. */
  mend(id: number): void {
    this.#keep(id)
    this.#mountKept(id)
  }

  /** The disk is gone for good, with all that was on it. */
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

  /** Always a copy: processes in other namespaces still have the old file system mounted, and it would be found again. */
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
