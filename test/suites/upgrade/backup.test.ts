/** Backups around an upgrade, when the CLI and the members have different versions. */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runCli, tryCli } from '../../../harness/clients/cli.ts'
import { GROUP_NAME } from '../../../harness/group.ts'
import { LAST_RELEASE } from '../../../harness/releases.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { AgingGroup } from '../integration/storage/aging-group.ts'
import { editConfig } from '../integration/programs.ts'
import { levelBecomes } from './rolling-upgrade.ts'

test('the backup job of the last release outlasts the upgrade, and only a build that knows their level restores its backups', async () => {
  const release = LAST_RELEASE
  const aging = await AgingGroup.start({ count: 1, release })
  onTestFinished(() => aging.close())
  const { leader: member, group } = aging
  const released = { program: member.program }
  const [file, directory, keyFile] = ['job.dls', 'backups', 'key'].map((name) => join(group.folder, name))
  writeFileSync(keyFile, '1'.repeat(64))
  const store = [directory, '--backup-key-file', keyFile]
  const sent: string[] = []
  const sendAndBackUp = async (count: number): Promise<void> => {
    const texts = Array.from({ length: count }, (_, n) => `m${sent.length + n}`)
    await aging.send('t', texts)
    sent.push(...texts)
    await runCli(['snapshot', 'backup', ...store, '--keep', '1s', '-e', member.endpoint], released)
  }
  await aging.admin.createTopic('t', 1)
  await aging.cli('group', 'create', 'g', '--from', 'earliest')
  await sendAndBackUp(200)
  await aging.upgrade(member)
  await levelBecomes(aging, NEWEST_LEVEL)
  await sendAndBackUp(1)
  await sendAndBackUp(1)
  await runCli(['snapshot', 'save', file, '-e', member.endpoint], released)

  editConfig(member, { bootstrap: 'restored' })
  for (const source of [[file], store]) {
    await member.signal('SIGKILL')
    const data = `${source[0]}-refused`
    const config = `${data}.yaml`
    const members = [{ id: 1, client: member.endpoint, peer: member.peerAddress }]
    const log = { segmentBytes: 64 * 1024 * 1024 }
    writeFileSync(config, JSON.stringify({ group: GROUP_NAME, id: 1, bootstrap: 'x', data, members, log }))
    const refusals = [
      ['restore', ...source, '-c', config],
      ['verify', ...source],
    ]
    // The release knows this build's level until the next one is opened.
    for (const args of release.level < NEWEST_LEVEL ? refusals : []) {
      const { code, stderr } = await tryCli(['snapshot', ...args], released)
      expect(stderr).toContain(`level ${NEWEST_LEVEL}, this program knows ${release.level}`)
      expect(code).not.toBe(0)
    }
    expect(existsSync(join(data, 'identity.json'))).toBe(false)

    rmSync(member.dataFolder, { recursive: true })
    await runCli(['snapshot', 'restore', ...source, '-c', member.configFile])
    await aging.restart(member, 'SIGKILL')
    expect(await aging.consume('t', 'g', sent.length)).toEqual(sent)
  }
})
