/** The last words of a successful `deploy` about the hosts of `--without-host`. */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Command } from 'commander'
import { expect, test, vi } from 'vitest'
import { addDeployCommand } from '../../../src/cli/deploy/deploy-command.ts'
import { addInitCommand } from '../../../src/cli/init/init-command.ts'
import { keysIn } from '../../../src/ops/deploy/host-keys.ts'
import { recordRevoked } from '../../../src/ops/deploy/revoked-files.ts'
import { temporaryDirectory } from '../../ops/sites/two-sites.ts'

vi.mock('../../../src/ops/deploy/deploy.ts', () => ({ deploy: () => Promise.resolve({ steps: [] }) }))

/** Resolves with the standard error. */
async function run(...args: string[]): Promise<string> {
  const program = new Command().exitOverride()
  addInitCommand(program)
  addDeployCommand(program)
  using _ = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  using write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  await program.parseAsync(args, { from: 'user' })
  return write.mock.calls.map(([text]) => text).join('')
}

test('a revoked host is to be replaced, and is not mentioned once the file lacks it', async () => {
  const directory = temporaryDirectory()
  const path = join(directory, 'deployment.yaml')
  await run('init', '--out', directory, '--hosts', 'vm1,vm2,vm3')
  const deploy = (): Promise<string> => run('deploy', directory, '--yes', '--without-host', 'vm3')
  expect(await deploy()).toBe('warning: vm3 was left out. Deploy again when it is back.\n')

  recordRevoked(directory, new Set(keysIn(join(directory, 'vm3')).values()))
  expect(await deploy()).toBe(
    `warning: vm3 was left out, and its key is revoked. Put a new host in its place in ${path}, and deploy again.\n`,
  )

  writeFileSync(path, readFileSync(path, 'utf8').replaceAll('vm3', 'vm4'))
  expect(await deploy()).toBe('')
  mkdirSync(join(directory, 'RETIRED'))
  renameSync(join(directory, 'vm3'), join(directory, 'RETIRED', 'vm3-1'))
  expect(await deploy()).toBe('')
})
