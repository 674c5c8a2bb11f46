/** A virtual machine with Debian's kernel under QEMU's software emulation: its disks, its console and its power. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { keepLogs } from '../../../harness/kept-logs.ts'
import { freePort } from '../../../harness/ports.ts'
import { isAlive, killHard, projectFolder, tailOf, track } from '../../../harness/processes.ts'
import { sleep } from '../../../harness/wait.ts'

export type FileSystem = 'ext4' | 'xfs'

/** The devices of one server in the guest. */
export interface Devices {
  readonly disk: string
  /** Output to this terminal goes to the host's `logFile`, so logging touches no disk of the guest. */
  readonly terminal: string
  readonly logFile: string
  /** This port of the host's loopback leads to the same port of the guest. */
  readonly port: number
}

/** Only guards against a hang. */
const WAIT_MS_MAX = 600_000
const POLL_MS = 100
/**
 * A panic ends the emulator. With `norandmaps`, processes share translated code.
 * The later options turn off work that is slow or unreliable under emulation.
 */
const KERNEL_OPTIONS =
  'console=ttyS0 quiet panic=-1 norandmaps mitigations=off cryptomgr.notests no_timer_check'
/** The cipher is the default one. The default key derivation would take minutes under emulation. */
const LUKS_OPTIONS = '--type luks2 --pbkdf pbkdf2 --pbkdf-force-iterations 1000'

export class Guest {
  readonly #folder = mkdtempSync(join(tmpdir(), 'dledger-guest-'))
  readonly #consoleFile = join(this.#folder, 'console.log')
  readonly #servers: { readonly name: string; readonly port: number }[] = []
  #qemu: ChildProcess | null = null
  #lastCommand = Promise.resolve()

  constructor() {
    onHost('test/suites/guest/build-image.sh', process.execPath, this.#folder)
  }

  /** Adds a disk that is blank or has an empty `fileSystem`, a terminal and a port. They exist from the next boot. */
  async addDevices(fileSystem: FileSystem | null): Promise<Devices> {
    const name = `${fileSystem ?? 'disk'}-${this.#servers.length}`
    const path = join(this.#folder, name)
    onHost('truncate', '--size=2G', path)
    if (fileSystem !== null) onHost(`mkfs.${fileSystem}`, '-q', path)
    // QEMU records a new qcow2 cluster only at a flush. With one block a cluster, a cut also loses unflushed appends.
    onHost('qemu-img', 'convert', '-f', 'raw', '-O', 'qcow2', '-o', 'cluster_size=4k', path, `${path}.qcow2`)
    rmSync(path)
    const port = await freePort()
    const index = this.#servers.push({ name, port }) - 1
    return { disk: `/dev/vd${'bcdefghi'[index]}`, terminal: `/dev/hvc${index}`, logFile: `${path}.log`, port }
  }

  async powerOn(): Promise<void> {
    const output = openSync(this.#consoleFile, 'a')
    const booted = this.#nextStatus('the boot')
    this.#qemu = track(
      spawn('qemu-system-x86_64', this.#qemuArguments(), {
        cwd: this.#folder,
        stdio: ['pipe', output, output],
      }),
    )
    closeSync(output)
    await booted
  }

  /** Kills the emulator before the call returns, and resolves when it has exited. */
  async cutPower(): Promise<void> {
    if (this.#qemu !== null) await killHard(this.#qemu)
  }

  /** Runs one line in the guest's shell, after the earlier ones. Rejects if any of them failed. */
  run(command: string): Promise<void> {
    this.#lastCommand = this.#lastCommand.then(() => this.#execute(command))
    return this.#lastCommand
  }

  async #execute(command: string): Promise<void> {
    const status = this.#nextStatus(command)
    this.#qemu?.stdin?.write(`${command}\n`)
    if ((await status) !== 0) throw this.#failure(`${command} failed`, this.#consoleFile)
  }

  /** Opens the LUKS volume on `disk` as /dev/mapper/`name`. With `isNew`, first creates it. */
  async unlock(disk: string, name: string, { isNew }: { readonly isNew: boolean }): Promise<void> {
    if (isNew) await this.run(`printf key | cryptsetup luksFormat -q ${LUKS_OPTIONS} --key-file - ${disk}`)
    await this.run(`printf key | cryptsetup open --key-file - ${disk} ${name}`)
  }

  /** Waits for a match in the text that the guest appends to `logFile` after this call. */
  async nextOutput(what: string, logFile: string, pattern: RegExp): Promise<RegExpExecArray> {
    const start = readFileSync(logFile).length
    const deadline = performance.now() + WAIT_MS_MAX
    while (performance.now() < deadline) {
      await sleep(POLL_MS)
      const match = pattern.exec(readFileSync(logFile).toString('utf8', start))
      if (match !== null) return match
      if (!isAlive(this.#qemu)) throw this.#failure(`QEMU exited during ${what}`, this.#consoleFile)
    }
    throw this.#failure(`timed out waiting for ${what}`, logFile)
  }

  async remove(): Promise<void> {
    await this.cutPower()
    keepLogs(this.#folder)
    rmSync(this.#folder, { recursive: true })
  }

  async #nextStatus(what: string): Promise<number> {
    const [, status] = await this.nextOutput(what, this.#consoleFile, /\[status (\d+)]/)
    return Number(status)
  }

  #failure(message: string, logFile: string): Error {
    return new Error(`${message}\n${tailOf(logFile, 40)}`)
  }

  #qemuArguments(): string[] {
    const forwards = this.#servers.map(({ port }) => `hostfwd=tcp:127.0.0.1:${port}-:${port}`)
    return [
      ['-nodefaults', '-no-user-config', '-no-reboot', '-display', 'none', '-serial', 'stdio'],
      ['-accel', 'tcg', '-cpu', 'Westmere,+rdrand', '-smp', '1', '-m', '2G'],
      ['-kernel', 'vmlinuz', '-initrd', 'initrd', '-append', KERNEL_OPTIONS],
      ['-netdev', `user,id=net,restrict=on,ipv6=off,${forwards.join(',')}`],
      ['-device', 'virtio-net-pci,netdev=net,romfile=', '-device', 'virtio-serial-pci'],
      ['-drive', 'file=opt.img,format=raw,if=virtio,readonly=on'],
      ...this.#servers.flatMap(({ name }) => [
        ['-drive', `file=${name}.qcow2,format=qcow2,if=virtio,cache=writeback`],
        ['-chardev', `file,id=${name},path=${name}.log,append=on`, '-device', `virtconsole,chardev=${name}`],
      ]),
    ].flat()
  }
}

function onHost(program: string, ...args: string[]): void {
  execFileSync(program, args, { cwd: projectFolder(), stdio: 'pipe' })
}
