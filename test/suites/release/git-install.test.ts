/** The package as a Git dependency, which npm builds in a clone of its own. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { onTestFinished, test } from 'vitest'
import { installation, npm, publicDirectory } from '../integration/package/installed-package.ts'
import { expectUsable, unbuiltClone } from '../integration/package/package-user.ts'

test('an installation from a Git repository runs dev, produce, consume and the client, and ignores HTTP proxies', async () => {
  const directory = publicDirectory()
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const project = join(directory, 'project')
  mkdirSync(project)
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  await npm(
    project,
    'install',
    '--ignore-scripts=false',
    `git+${pathToFileURL(await unbuiltClone(directory)).href}`,
  )
  const modules = join(project, 'node_modules')
  await expectUsable(
    installation(project, join(modules, '.bin'), join(modules, 'dledger')),
    project,
    'npx dledger-cli',
  )
}, 900_000)
