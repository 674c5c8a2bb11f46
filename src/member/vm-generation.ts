/** Reads the file of the key `vmGenerationFile`, whose content the hypervisor changes when it reverts or clones the machine. */
import { createHash } from 'node:crypto'
import { open } from 'node:fs/promises'
import { BrokerError, messageOf } from '../base/errors.ts'

/** Covers `struct vmclock_abi`, and QEMU's generation id at offset 40. */
const HEAD_BYTES = 112
/** Most of a VMClock page changes with the time, so only its generation counter counts (Linux, vmclock-abi.h). */
const VMCLOCK = { magic: 'VCLK', flagsAt: 24, hasCounter: 1 << 8, counterAt: 104 } as const

/** Throws CONFIG_INVALID. */
export async function readVmGeneration(path: string): Promise<string> {
  try {
    const buffer = await readHead(path)
    if (buffer.toString('latin1', 0, 4) !== VMCLOCK.magic)
      return createHash('sha256').update(buffer).digest('hex')
    if ((buffer.readUInt32LE(VMCLOCK.flagsAt) & VMCLOCK.hasCounter) === 0)
      throw new Error('the hypervisor provides no generation counter')
    return buffer.toString('hex', VMCLOCK.counterAt)
  } catch (cause) {
    throw new BrokerError('CONFIG_INVALID', `vmGenerationFile ${path} is unusable: ${messageOf(cause)}`, {
      cause,
    })
  }
}

async function readHead(path: string): Promise<Buffer> {
  const file = await open(path, 'r')
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, null)
    if (bytesRead === 0) throw new Error('it is empty')
    return buffer
  } finally {
    await file.close()
  }
}
