/** What `restore` reads from backup files, through the built CLI and real files. */
import { execFileSync } from 'node:child_process'
import { copyFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { PassThrough } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import type { SecretsChoice } from '../../../../src/backup/unsealing.ts'
import { type BackupSource } from '../../../../src/ops/restore/backup-point.ts'
import { backupSource } from '../../../../src/ops/restore/backup-source.ts'
import { unsealedSource } from '../../../../src/ops/restore/unsealed-source.ts'
import { sshHosts } from '../../../../src/ops/hosts/hosts.ts'
import { temporaryDirectory } from '../../../ops/sites/two-sites.ts'
import { shellWord } from '../../../../src/base/text/shell-word.ts'

const FILE = resolve('test/formats/group-2.dls')
const GROUP = 'g'

/** The host is this machine, on which `dledger-cli` is the built program. */
function sourceAt(path: string, choice: SecretsChoice = { holders: [] }): BackupSource {
  const shell = sshHosts('HOST={host}')
  const cli = `dledger-cli() { ${shellWord(process.execPath)} ${shellWord(resolve('bin/dledger-cli.cjs'))} "$@"; }`
  const hosts = { run: (host, script, options) => shell.run(host, `${cli}\n${script}`, options) }
  return unsealedSource(
    backupSource({ host: 'vm1', path }, { scratch: temporaryDirectory() }, hosts),
    () => choice,
  )
}

function directoryWith(...names: string[]): string {
  const directory = temporaryDirectory()
  for (const name of names) copyFileSync(FILE, join(directory, name))
  return directory
}

test('a file is found, verified and exported, and a replaced one is noticed', async () => {
  const directory = temporaryDirectory()
  const [config, path] = [join(directory, 'member.yaml'), join(directory, "it's saved.dls")]
  const members = [{ id: 1, client: '127.0.0.1:8081', peer: '127.0.0.1:40911' }]
  writeFileSync(config, JSON.stringify({ group: GROUP, id: 1, data: 'data', members }))
  for (const words of [
    ['member', 'init', '--cluster-id', 'old'],
    ['snapshot', 'save', path],
  ])
    execFileSync(process.execPath, ['bin/dledger-cli.cjs', ...words, '-c', config])
  const source = sourceAt(path)
  const point = await source.find(GROUP, {})
  expect(point).toMatchObject({ group: GROUP, file: path, bytes: readFileSync(path).length })
  await source.verify(point)
  const output = new PassThrough()
  const [bytes] = await Promise.all([buffer(output), source.export(point, output)])
  expect(bytes.equals(readFileSync(path))).toBe(true)
  await expect(source.verify({ ...point, savedAtMs: point.savedAtMs + 1 })).rejects.toThrow('was replaced')
})

test('a file holds one group at one time, and a damaged one is refused', async () => {
  const source = sourceAt(FILE)
  await expect(source.find('other', {})).rejects.toThrow(`only of ${GROUP}. Name that group`)
  await expect(source.find(GROUP, { time: 1 })).rejects.toThrow('omit --time')
  const path = join(temporaryDirectory(), 'cut.dls')
  writeFileSync(path, readFileSync(FILE).subarray(0, -9))
  await expect(sourceAt(path).find(GROUP, {})).rejects.toThrow('cut.dls')
})

test('a directory of files needs exactly one of each group', async () => {
  const directory = directoryWith('one.dls')
  expect((await sourceAt(directory).find(GROUP, {})).file).toBe(join(directory, 'one.dls'))
  await expect(sourceAt(directoryWith('one.dls', 'two.dls')).find(GROUP, {})).rejects.toThrow(
    'several backups of',
  )
})

test('a file beside scheduled backups does not replace them', async () => {
  const directory = directoryWith('one.dls')
  cpSync('test/formats/backups-1', directory, { recursive: true })
  const point = await sourceAt(directory).find(GROUP, {})
  expect([point.file, point.backup]).toEqual([undefined, expect.any(String)])
})

test('a seal that does not open fails the verification, and the hosts get the secrets only from one that does', async () => {
  const [path, secretKey] = [resolve('test/formats/sealed-1.dls'), 'secret-of-the-admin']
  const point = await sourceAt(path).find(GROUP, {})
  await expect(sourceAt(path).verify(point)).rejects.toThrow('--without-secrets')
  const exported = async (choice: SecretsChoice, from = point): Promise<boolean> => {
    const output = new PassThrough()
    const [, bytes] = await Promise.all([
      sourceAt(path, choice).export(from, output),
      buffer(output).catch(() => undefined),
    ])
    return bytes.includes(secretKey)
  }
  const named: string[] = []
  expect(await exported({ holders: [{ accessKey: 'admin', secretKey }] })).toBe(true)
  expect(await exported({ onBlank: (users) => named.push(...users) })).toBe(false)
  expect(named).toEqual(['admin', 'billing', 'shop'])
  await expect(exported({ holders: [] }, { ...point, file: `${path}.gone` })).rejects.toThrow('No such file')
})
