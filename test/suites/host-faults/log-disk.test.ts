/** Members whose `log` directory is on a disk of its own. */
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { freePort } from '../../../harness/ports.ts'
import { WAIT } from '../../../harness/wait.ts'
import { clear, fill } from '../../../jepsen-like/cluster/small-disk.ts'
import { MIB } from '../../../src/base/units.ts'
import { cli, editConfig, startInVain } from '../integration/programs.ts'
import { exitOf, received, reportOf, run, SOON, send, smallDisk, startGroup } from './host.ts'

const mebibyte = (): string => randomBytes(MIB / 2).toString('hex')

describe.each(['link', 'mount point'])('log is a %s', (kind) => {
  function twoDisks(logMebibytes = 64) {
    const [data, disk] = [smallDisk(96), smallDisk(logMebibytes)]
    const [log, target, hidden] = [join(data, 'log'), join(disk, 'log'), join(disk, 'hidden')]
    const mount = () => (kind === 'link' ? renameSync(hidden, target) : run('mount', '--bind', hidden, log))
    const unmount = () => (kind === 'link' ? renameSync(target, hidden) : run('umount', '--lazy', log))
    mkdirSync(hidden)
    if (kind === 'link') symlinkSync(target, log)
    else mkdirSync(log)
    mount()
    return { data, disk, log, mount, unmount }
  }

  test('sends stop before either disk is full, the reports name that disk, and a start needs no free space', async () => {
    const { data, disk, log } = twoDisks()
    const metrics = `127.0.0.1:${await freePort()}`
    const { group, member } = await startGroup({ dataFolder: () => data, config: { listen: { metrics } } })
    fill(data, 12 * MIB)
    await expect.poll(() => reportOf(member), SOON).toContain('refused (the disk of the data directory)')
    clear(data)
    await expect.poll(() => send(member), SOON).toBe('ok')
    let [answer, count] = ['ok', 1]
    for (; answer === 'ok'; count++) answer = await send(member, mebibyte())
    expect(answer).toContain('keeps 16 MiB (the disk of log/)')
    // A measurement may count a write in progress twice, so the first refusal can come one message early.
    fill(disk, 12 * MIB)
    await expect
      .poll(async () => (await member.admin.describeMember())?.diskFreeBytes, SOON)
      .toBeLessThan(13 * MIB)
    expect((await cli('status', '-e', member.endpoint)).text).toContain('(the disk of log/)')
    expect((await cli('doctor', '-c', member.configFile)).text).toMatch(new RegExp(`${log}\\b.*free`))
    const page = await (await fetch(`http://${metrics}/metrics`)).text()
    expect(page).toMatch(new RegExp(`file_system_total_bytes.*directory="log".* ${64 * MIB}\n`))
    expect(page).toMatch(new RegExp(`file_system_total_bytes.*directory="\\.".* ${96 * MIB}\n`))

    await group.killAll()
    for (const one of [data, disk]) fill(one, 0)
    await group.startAll()
    for (const one of [data, disk]) clear(one)
    await expect.poll(() => reportOf(member), SOON).not.toContain('disk')
    expect(await received(member, count)).toHaveLength(count)
  })

  test('without its log disk a member stops, is refused with an exit code that is retried, and loses nothing', async () => {
    const { data, mount, unmount } = twoDisks()
    const { group, member } = await startGroup({ dataFolder: () => data })
    unmount()
    expect(await exitOf(member)).toBe(1)
    const files = (): string => run('find', data, '-printf', '%p %s %T@\n')
    const before = files()
    const refusal = { code: 1, text: expect.stringMatching(/\/log is .*: mount its disk/) }
    expect(await startInVain(member)).toEqual(refusal)
    expect(await cli('data', 'set-aside', '--data', data)).toEqual(refusal)
    expect(await cli('snapshot', 'save', join(group.folder, 'b.dls'), '-c', member.configFile)).toEqual(
      refusal,
    )
    expect(files()).toBe(before)
    expect((await cli('doctor', '-c', member.configFile)).text).toContain('mount its disk')
    mount()
    await group.startAll()
    expect(await received(member, 1)).toEqual(['first'])
  })

  test('data is set aside, restored, exported and deleted on the disk where it is', async () => {
    const { data, disk, log } = twoDisks()
    const { group, member } = await startGroup({ dataFolder: () => data })
    const [backup, lost] = [join(group.folder, 'b.dls'), join(group.folder, 'lost.jsonl')]
    const must = async (...args: string[]): Promise<string> => {
      const { code, text } = await cli(...args)
      expect(code, text).toBe(0)
      return text
    }
    await must('snapshot', 'save', backup, '-e', member.endpoint)
    expect(await send(member, 'later')).toBe('ok')
    await group.killAll()
    fill(disk, 0)
    const { path } = JSON.parse(await must('data', 'set-aside', '--data', data, '--json'))
    clear(disk)
    editConfig(member, { bootstrap: 'restored' })
    await must('snapshot', 'restore', backup, '-c', member.configFile)
    await group.startAll()
    await must('data', 'export', path, '--output', lost, '-e', member.endpoint)
    await must('produce', '--resend', lost, '-e', member.endpoint)
    await must('data', 'delete', path, '--yes')
    expect(await received(member, 2)).toEqual(['first', 'later'])
    expect(statSync(join(log, 'synced')).dev).toBe(statSync(disk).dev)
    expect(readdirSync(log).join()).not.toContain('before-')
  })

  test('retention frees the log disk, and a snapshot is installed that the data disk could not hold', async () => {
    const disks = [1, 2, 3].map(() => twoDisks(400))
    const { group, member } = await startGroup({
      count: 3,
      dataFolder: (id) => disks[id - 1]?.data ?? '',
      config: { retention: { bytes: 128 * MIB, awayBytes: 0 } },
    })
    const absent = group.member(3)
    await absent.signal('SIGTERM')
    for (let n = 0; n < 180; n++) await expect.poll(() => send(member, mebibyte()), SOON).toBe('ok')
    const hasFirstSegment = (id: number): boolean =>
      existsSync(join(group.member(id).dataFolder, 'log', `${'0'.repeat(20)}.segment`))
    await expect.poll(() => [1, 2].some(hasFirstSegment), WAIT).toBe(false)
    fill(absent.dataFolder, 40 * MIB)
    absent.start()
    await expect.poll(() => hasFirstSegment(3), WAIT).toBe(false)
    await group.healthy()
    await group.sameDigest()
  })
})

test('the data of a member whose log disk was replaced by an empty one can be set aside', async () => {
  const disk = smallDisk()
  const { group, member } = await startGroup()
  await group.killAll()
  rmSync(join(member.dataFolder, 'log'), { recursive: true })
  symlinkSync(disk, join(member.dataFolder, 'log'))
  expect(await startInVain(member)).toEqual({ code: 78, text: expect.stringContaining('log/synced') })
  expect(await cli('data', 'set-aside', '--data', member.dataFolder)).toMatchObject({ code: 0 })
})
