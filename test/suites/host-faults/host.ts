/** Disks and groups that last for one test. Requires root. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { RawClient } from '../../../harness/clients/raw-client.ts'
import { Group, type GroupOptions } from '../../../harness/group.ts'
import type { Member } from '../../../harness/member.ts'
import { ImageDisks } from '../../../jepsen-like/cluster/image-disks.ts'
import { SmallDisks } from '../../../jepsen-like/cluster/small-disk.ts'
import { MIB } from '../../../src/base/units.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'

export const TOPIC = 'orders'
/** Options of `expect.poll`. */
export const SOON = { timeout: 30_000, interval: 200 } as const

export function run(program: string, ...args: readonly string[]): string {
  return execFileSync(program, args, { encoding: 'utf8' })
}

/** Returns the mount point of a tmpfs. */
export function smallDisk(mebibytes = 64): string {
  const disks = new SmallDisks(mebibytes * MIB)
  onTestFinished(() => disks.close())
  return disks.mount('disk')
}

/** Returns the mount point of an ext4 image. */
export function ext4Disk(): string {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-image-'))
  const disks = new ImageDisks(folder)
  onTestFinished(() => {
    disks.close()
    rmSync(folder, { recursive: true })
  })
  return disks.make(1)
}

/** `disk` comes from `ext4Disk`. Every write to it hangs during `work`. */
export async function whileFrozen(disk: string, work: () => Promise<void>): Promise<void> {
  run('mountpoint', '--quiet', disk)
  run('fsfreeze', '--freeze', disk)
  try {
    await work()
  } finally {
    run('fsfreeze', '--unfreeze', disk)
  }
}

export async function whileMounted(source: string, target: string, work: () => Promise<void>): Promise<void> {
  run('mount', '--bind', source, target)
  try {
    await work()
  } finally {
    run('umount', '--lazy', target)
  }
}

/** By default one member. The group has a reserve of 16 MiB and the message `first`. */
export async function startGroup(options: GroupOptions = {}): Promise<{ group: Group; member: Member }> {
  const config = { log: { diskReserveBytes: 16 * MIB, segmentBytes: 64 * MIB }, ...options.config }
  const group = await Group.start({ count: 1, ...options, config })
  onTestFinished(() => group.close())
  await group.createTopic(TOPIC)
  expect(await send(group.member(1), 'first')).toBe('ok')
  return { group, member: group.member(1) }
}

/** Returns `ok`, or the reason for the failure. */
export async function send(member: Member, body = 'more'): Promise<string> {
  const client = new RawClient(member.endpoint)
  try {
    const { status } = await client.send(TOPIC, [{ body }])
    return status?.code === Code.OK ? 'ok' : `${status?.message}`
  } catch (error) {
    return String(error)
  } finally {
    client.close()
  }
}

/** The sorted bodies that the consumer group has not received yet. Waits for `count` of them. */
export async function received(member: Member, count: number): Promise<string[]> {
  const client = new RawClient(member.endpoint)
  const messages = await client.drain(TOPIC, 'readers', count).finally(() => client.close())
  return messages.map(({ body }) => body.toString()).sort()
}

/** The member's problems and warnings. */
export async function reportOf(member: Member): Promise<string> {
  const { problems = [], warnings = [] } = (await member.admin.describeMember()) ?? {}
  return [...problems, ...warnings].join('\n')
}

/** Waits for the exit, and returns its code or signal. */
export async function exitOf({ process }: Pick<Member, 'process'>): Promise<unknown> {
  const exit = (): unknown => process?.exitCode ?? process?.signalCode
  await expect.poll(exit, SOON).not.toBeNull()
  return exit()
}
