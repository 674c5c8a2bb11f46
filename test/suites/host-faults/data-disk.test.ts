/** What hosts do to the data disk of a member, and to its name. */
import { readdirSync, rmSync, statfsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { loopbackPlace } from '../../../harness/member.ts'
import { startLogged } from '../../../harness/processes.ts'
import { cli, startInVain } from '../integration/programs.ts'
import {
  exitOf,
  ext4Disk,
  received,
  reportOf,
  run,
  SOON,
  send,
  smallDisk,
  startGroup,
  whileFrozen,
  whileMounted,
} from './host.ts'

test('without inodes, sends are refused with that cause and consumers continue, until the disk is enlarged', async () => {
  const disk = smallDisk(200)
  const { member } = await startGroup({ dataFolder: () => disk })
  const { files, ffree } = statfsSync(disk)
  run('mount', '-o', `remount,nr_inodes=${files - ffree}`, disk)
  await expect.poll(() => reportOf(member), SOON).toContain('out of inodes')
  expect(await send(member)).toContain('out of inodes')
  expect(await received(member, 1)).toEqual(['first'])
  run('mount', '-o', `remount,nr_inodes=${files}`, disk)
  await expect.poll(() => send(member), SOON).toBe('ok')
})

test('a leader whose file system is frozen gives way, is reported, and catches up after the thaw', async () => {
  const { group } = await startGroup({ count: 3, dataFolder: ext4Disk })
  const leader = await group.healthy()
  const other = group.member((leader.id % 3) + 1)
  await whileFrozen(leader.dataFolder, async () => {
    await expect.poll(() => send(other, 'frozen'), SOON).toBe('ok')
    await expect.poll(async () => (await group.leader()).id, SOON).not.toBe(leader.id)
    await expect.poll(() => reportOf(leader), SOON).toContain('disk')
    await expect.poll(() => send(leader, 'forwarded'), SOON).toBe('ok')
  })
  await group.sameDigest()
  expect(new Set(await received(leader, 3))).toEqual(new Set(['first', 'forwarded', 'frozen']))
})

test('a leader whose files are deleted stops, and the group continues', async () => {
  const { group } = await startGroup({ count: 3 })
  const leader = await group.healthy()
  for (const name of readdirSync(leader.dataFolder))
    rmSync(join(leader.dataFolder, name), { recursive: true })
  expect(await exitOf(leader)).toBe(1)
  expect(leader.log()).toContain('was deleted, replaced or unmounted')
  expect(await received(await group.leader(), 1)).toEqual(['first'])
})

test('a member stops when a late mount hides its directory, even with a copy of it', async () => {
  const disk = smallDisk()
  const { group, member } = await startGroup()
  run('cp', '-a', `${member.dataFolder}/.`, disk)
  await whileMounted(disk, member.dataFolder, async () => expect(await exitOf(member)).toBe(1))
  await group.startAll()
  expect(await received(member, 1)).toEqual(['first'])
})

test('a read-only disk is named as the cause, with an exit code that is retried', async () => {
  const disk = ext4Disk()
  const { group, member } = await startGroup({ dataFolder: () => disk })
  await group.killAll()
  run('mount', '-o', 'remount,ro', disk)
  expect(await startInVain(member)).toEqual({
    code: 1,
    text: expect.stringMatching(/read-only file system/i),
  })
  run('mount', '-o', 'remount,rw', disk)
  await group.startAll()
  expect(await received(member, 1)).toEqual(['first'])
})

test('a member returns after a crash under another host name', async () => {
  const named = (name: string): string[] => [
    'unshare',
    '--uts',
    'sh',
    '-c',
    `hostname ${name} && exec "$@"`,
    'sh',
  ]
  const { group, member } = await startGroup({
    places: [{ ...(await loopbackPlace()), prefix: named('before') }],
  })
  await group.killAll()
  member.process = startLogged(
    [member.program, 'broker', '-c', member.configFile],
    member.logFile,
    named('after'),
  )
  await group.healthy()
  expect(await cli('status', '-e', member.endpoint)).toMatchObject({ code: 0 })
  expect(await received(member, 1)).toEqual(['first'])
})
