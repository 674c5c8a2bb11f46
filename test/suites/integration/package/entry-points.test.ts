/** The programs of a package also start without their launchers, as in earlier releases. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { copyPackage } from './installed-package.ts'

test('dist/cli/PROGRAM.js runs in an installed package', async () => {
  const installed = await copyPackage()
  onTestFinished(() => installed.remove())
  for (const program of ['dledger', 'dledger-cli']) {
    const file = join(installed.root, 'dist', 'cli', `${program}.js`)
    const { stdout } = await promisify(execFile)(process.execPath, [file, '--help'], { env: installed.env })
    expect(stdout).toContain(`Usage: ${program} `)
  }
})
