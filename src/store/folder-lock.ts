/**
 * Ensures that only one process uses a data directory. The kernel lock `lock.kernel` is authoritative, and is taken
 * before any other write.
 *
 * The first release does not know that lock, so its protocol is followed too. A file `lock.<number>` names the owner by
 * pid, start time and boot id, which are meaningful only within one pid namespace. A member of that release in another
 * namespace is detected by LevelDB's locks on its databases.
 *
 * Only the highest number counts. Its file is never removed, only superseded by the next one. A process acquires the
 * lock by exclusively creating the file with the next number and then verifying that it is the highest. So if several
 * processes see the same dead owner, exactly one succeeds it.
 */
import { randomUUID } from 'node:crypto'
import { link, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { z } from 'zod'
import { BrokerError } from '../base/errors.ts'
import { makeDirectoryDurably } from './durable-files.ts'
import { hasCode } from './has-code.ts'
import { isOpenElsewhere, type KernelLock, tryKernelLock } from './kernel-lock.ts'

export const KERNEL_LOCK = 'lock.kernel'
/** The LevelDB databases that a running member has open. */
const DATABASES = ['tables', 'index']
const LOCK_NAME = /^lock\.(\d{1,12})$/
/** Each failed attempt means that another process acquired or released the lock. */
const ATTEMPTS_MAX = 10

const OWNER_SCHEMA = z.object({ pid: z.int().min(1), started: z.string(), boot: z.string() })
type Owner = z.infer<typeof OWNER_SCHEMA>

export class FolderLock {
  readonly #folder: string
  readonly #number: number
  readonly #kernel: KernelLock
  #held = true

  private constructor(folder: string, number: number, kernel: KernelLock) {
    this.#folder = folder
    this.#number = number
    this.#kernel = kernel
  }

  /** Takes the lock, creating the directory durably if needed. Throws FOLDER_REFUSED while any process holds it. */
  static async take(folder: string): Promise<FolderLock> {
    await makeDirectoryDurably(folder)
    const kernel = await tryKernelLock(join(folder, KERNEL_LOCK))
    if (kernel === undefined) throw await inUse(folder)
    try {
      return new FolderLock(folder, await takeNextNumber(folder), kernel)
    } catch (error) {
      await kernel.release()
      throw error
    }
  }

  async release(): Promise<void> {
    if (!this.#held) return
    this.#held = false
    try {
      await makeNext(this.#folder, this.#number + 1, 'free\n')
    } finally {
      await this.#kernel.release()
    }
  }
}

/** Throws FOLDER_REFUSED while another process holds the directory. It takes no lock, so it needs no disk space. */
export async function refuseInUse(folder: string): Promise<void> {
  if (await isOpenElsewhere(join(folder, KERNEL_LOCK))) throw await inUse(folder)
  await refuseOwner(folder, await highestLock(folder))
}

/** The pid of the directory's owner, if it runs in this pid namespace. Unlike `refuseInUse`, it writes nothing. */
export async function runningOwner(folder: string): Promise<number | undefined> {
  const owner = await ownerOf(lockPath(folder, await highestLock(folder)))
  return owner !== undefined && (await isAlive(owner)) ? owner.pid : undefined
}

async function refuseOwner(folder: string, highest: number): Promise<void> {
  const owner = await ownerOf(lockPath(folder, highest))
  if (owner !== undefined && (await isAlive(owner))) throw await inUse(folder)
  for (const name of DATABASES) if (await isOpenElsewhere(join(folder, name))) throw await inUse(folder)
}

/** Excludes a process that takes no kernel lock on the directory. */
async function takeNextNumber(folder: string): Promise<number> {
  const text = `${JSON.stringify(await describeProcess(process.pid))}\n`
  for (let i = 0; i < ATTEMPTS_MAX; i++) {
    const highest = await highestLock(folder)
    await refuseOwner(folder, highest)
    if (await makeNext(folder, highest + 1, text)) return highest + 1
  }
  throw new BrokerError('FOLDER_REFUSED', `The lock of data folder ${folder} could not be taken.`)
}

/** Identifies a process uniquely. The strings are empty on systems without /proc. */
export async function describeProcess(pid: number): Promise<Owner> {
  const stat = await readOrUndefined(`/proc/${pid}/stat`)
  // The name in parentheses may contain spaces; the start time is the 22nd field, the 20th after the name.
  // A zombie or dead process (state Z or X) no longer owns anything.
  const fields = stat?.slice(stat.lastIndexOf(')') + 2).split(' ') ?? []
  const ended = fields[0] === 'Z' || fields[0] === 'X'
  const started = (ended ? undefined : fields[19]) ?? ''
  const boot = (await readOrUndefined('/proc/sys/kernel/random/boot_id'))?.trim() ?? ''
  return { pid, started, boot }
}

/**
 * Atomically creates the lock file with this number and text, and removes the lower ones. Returns false if another
 * process has created this number or a higher one; the number then confers no ownership.
 */
export async function makeNext(folder: string, number: number, text: string): Promise<boolean> {
  const path = lockPath(folder, number)
  const own = join(folder, `lock-${randomUUID()}`)
  await writeFile(own, text, { flag: 'wx', mode: 0o600 })
  try {
    await link(own, path)
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return false
    throw error
  } finally {
    await rm(own, { force: true })
  }
  if ((await highestLock(folder)) !== number) {
    await rm(path, { force: true })
    return false
  }
  for (const lower of await lockNumbers(folder)) {
    if (lower < number) await rm(lockPath(folder, lower), { force: true })
  }
  return true
}

function lockPath(folder: string, number: number): string {
  return join(folder, `lock.${number}`)
}

async function lockNumbers(folder: string): Promise<number[]> {
  const names = await readdir(folder)
  return names.flatMap((name) => {
    const digits = LOCK_NAME.exec(name)?.[1]
    return digits === undefined ? [] : [Number(digits)]
  })
}

/** 0 when there is none. */
async function highestLock(folder: string): Promise<number> {
  return Math.max(0, ...(await lockNumbers(folder)))
}

/** Names the owner if this process can see it. */
async function inUse(folder: string): Promise<BrokerError> {
  const pid = await runningOwner(folder)
  const who = pid === undefined ? 'another process, which may run in another container' : `the process ${pid}`
  const cause = Object.assign(new Error('the directory is locked'), { code: 'EBUSY' })
  return new BrokerError('FOLDER_REFUSED', `The data folder ${folder} is in use by ${who}.`, { cause })
}

async function isAlive(owner: Owner): Promise<boolean> {
  const now = await describeProcess(owner.pid)
  if (now.boot !== owner.boot) return false
  if (now.started !== '' || owner.started !== '') return now.started === owner.started
  try {
    process.kill(owner.pid, 0)
    return true
  } catch (error) {
    return hasCode(error, 'EPERM')
  }
}

/** `undefined` if the lock file was released, is missing, or was torn by a crash. */
async function ownerOf(path: string): Promise<Owner | undefined> {
  const text = await readOrUndefined(path)
  try {
    return OWNER_SCHEMA.safeParse(JSON.parse(text ?? '')).data
  } catch {
    return undefined
  }
}

async function readOrUndefined(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, 'utf8')
  } catch (error) {
    if (hasCode(error, 'ENOENT') || hasCode(error, 'ESRCH')) return undefined
    throw error
  }
}
