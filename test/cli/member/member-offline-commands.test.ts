/** The repairs of a stopped member, on a real data directory. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Command } from 'commander'
import { expect, onTestFinished, test, vi } from 'vitest'
import { term } from '../../../src/base/brand.ts'
import { addOfflineMemberCommands } from '../../../src/cli/member/member-offline-commands.ts'
import { DoubtFile } from '../../../src/dledger/repair/doubt-file.ts'
import { NodeDisk } from '../../../src/store/node-disk.ts'
import { temporaryDirectory } from '../../ops/sites/two-sites.ts'

test('the JSON of a forced repair says whether it was done', async () => {
  // The commands change the mask of this process.
  const mask = process.umask(0o077)
  onTestFinished(() => void process.umask(mask))
  const directory = temporaryDirectory()
  const [file, data] = [join(directory, 'member.yaml'), join(directory, 'data')]
  const members = [{ id: 1, peer: '127.0.0.1:40911', client: '127.0.0.1:8081' }]
  writeFileSync(file, JSON.stringify({ id: 1, group: 'g', data, members }))
  using write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  const printed = (): unknown => JSON.parse(String(write.mock.lastCall?.[0]))
  const run = (...args: string[]): Promise<Command> => {
    const member = new Command().exitOverride()
    addOfflineMemberCommands(member)
    return member.parseAsync([...args, '-c', file, '--json'], { from: 'user' })
  }
  await run('init', '--cluster-id', 'c1')
  await (await DoubtFile.open(new NodeDisk(data), term(0))).raise(term(5))
  await expect(run('clear-doubt')).rejects.toThrow('nothing was done')
  expect(printed()).toEqual({ id: 1, doubtTerm: 5, done: false })
  await run('clear-doubt', '--accept-data-loss')
  expect(printed()).toEqual({ id: 1, doubtTerm: 5, done: true })
})
