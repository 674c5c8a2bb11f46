/** The code cache of the real programs, in an installation of its own. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { sendSignal, track } from '../../../../harness/processes.ts'
import { packageEntries } from '../../../../src/ops/deploy/release/release.ts'
import type { ReadyLine } from '../../../../src/ops/dev/control.ts'
import { copyPackage, type InstalledPackage } from './installed-package.ts'

test('dev and status fill the cache once, and deploy does not upload it', { timeout: 240_000 }, async () => {
  const installed = await copyPackage()
  onTestFinished(() => installed.remove())
  const entries = packageEntries(installed.root)
  const cache = join(installed.root, 'dist', 'code-cache')
  const files = (): string[] => readdirSync(cache).map((name) => `${name} ${statSync(join(cache, name)).ino}`)

  await runDevAndStatus(installed)
  const first = files()
  for (const chunk of ['dev-\\d+-dledger ', 'dev-\\d+-start-member', 'status-\\d+-dledger-cli '])
    expect(first).toContainEqual(expect.stringMatching(chunk))
  // A chunk that V8 rejects is written again.
  await runDevAndStatus(installed)
  expect(files()).toEqual(first)
  expect(packageEntries(installed.root)).toEqual(entries)
  expect(
    [...entries.keys()].filter((path) => join(cache, '/').startsWith(join(installed.root, path, '/'))),
  ).toEqual([])
})

async function runDevAndStatus({ bin, env }: InstalledPackage): Promise<void> {
  const dev = track(spawn(join(bin, 'dledger'), ['dev', '--ephemeral', '--json'], { env }))
  onTestFinished(() => void dev.kill())
  const [line] = await once(dev.stdout ?? dev, 'data')
  const { endpoints } = JSON.parse(String(line)) as ReadyLine
  const args = ['status', '--wait', 'healthy', '--timeout', '60s', '-e', String(endpoints)]
  await promisify(execFile)(join(bin, 'dledger-cli'), args, { env })
  await sendSignal(dev, 'SIGTERM')
}
