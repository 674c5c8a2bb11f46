/** The way back from a restore to the wrong time, with real processes. */
import { readFileSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runCli, tryCli } from '../../../../harness/clients/cli.ts'
import { Group } from '../../../../harness/group.ts'
import { editConfig } from '../programs.ts'

test('the messages that a restore lost are exported from the set-aside data and sent again', async () => {
  const group = await Group.start({ count: 1 })
  onTestFinished(() => group.close())
  const member = await group.leader()
  const online = (line: string): Promise<string> => runCli([...line.split(' '), '-e', member.endpoint])
  const offline = (line: string) => tryCli([...line.split(' '), '-c', member.configFile])
  const [backup, file] = [join(group.folder, 'early.dls'), join(group.folder, 'lost.jsonl')]
  await online('produce orders saved --create')
  await online(`snapshot save ${backup}`)
  await online('produce orders done')
  await online('consume orders --group billing --number 2')
  await online('produce orders waiting')
  await online('produce newer unknown --create')
  await online('ledger create events')
  await online('ledger append events entry')
  expect((await offline('data set-aside')).stderr).toContain('is in use')
  await member.signal('SIGKILL')

  const { path } = JSON.parse((await offline('data set-aside --label wrong --json')).stdout)
  editConfig(member, { bootstrap: 'restored' })
  renameSync(path, `${path}.part`)
  member.start()
  await expect.poll(() => member.alive, { timeout: Group.waitMsMax }).toBe(false)
  expect(member.log()).toContain('only partly set aside')
  expect((await offline(`snapshot restore ${backup}`)).stderr).toContain('only partly set aside')
  expect((await offline('data set-aside')).stdout).toContain(`data export ${path} `)
  expect(await offline(`snapshot restore ${backup}`)).toMatchObject({ code: 0 })
  member.start()
  await group.leader()
  await online('produce orders meanwhile')

  expect(await online('status')).toContain(`data delete ${path}`)
  const shown = async (): Promise<unknown> =>
    JSON.parse(await online('status --json')).groups[0].members[0].setAside
  expect(await shown()).toMatchObject(JSON.parse((await offline('data list --json')).stdout).setAside)

  const summary = await online(`data export ${path} --output ${file}`)
  expect(summary).toMatch(/^orders +2 +1 +0 +0 +0 +1 +0$/m)
  expect(summary).toContain('ledger events: 1 missing, 0 present')
  expect(summary).toContain(`produce --resend ${file} --create -e ${member.endpoint}`)
  expect(await online(`produce --resend ${file} --create --skip-consumed`)).toContain('Sent 2 messages')
  expect(await online(`produce --resend ${file}`)).toContain('Sent 1 message; 2 already present')
  expect(JSON.parse(await online(`produce --resend ${file} --json`)).ledgerEntries).toEqual({
    appended: 0,
    present: 1,
  })
  expect((await online('ledger read events')).match(/entry/g)).toHaveLength(1)
  await online(`data export ${path} --output ${file} --overwrite`)
  expect(readFileSync(file, 'utf8')).toBe('')
  const consumed = await online('consume orders --group audit --number 4')
  expect(consumed.match(/saved|done|waiting|meanwhile/g)?.toSorted()).toEqual([
    'done',
    'meanwhile',
    'saved',
    'waiting',
  ])

  await online('topic purge orders --yes')
  await online(`data export ${path} --output ${file} --skip-deleted`)
  expect(readFileSync(file, 'utf8')).toBe('')
  await online(`data export ${path} --output ${file}`)
  expect(JSON.parse(readFileSync(file, 'utf8')).preview).toBe('saved')
  expect(await online(`produce --resend ${file}`)).toContain('Sent 1 message')

  expect((await tryCli(['data', 'delete', path])).stderr).toContain('--yes')
  await runCli(['data', 'delete', path, '--yes'])
  expect(JSON.parse((await offline('data list --json')).stdout)).toEqual({ setAside: [] })
  await expect.poll(shown, { timeout: Group.waitMsMax }).toEqual([])
})
