/** The archive of `npm run archive`, used through links by another user, with no Node or npm on the PATH. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { serverPort } from '../../../harness/ports.ts'
import { PROGRAM_VERSION } from '../../../src/observe/version.ts'
import { CHECKOUT, npm, publicDirectory, UNPRIVILEGED } from '../integration/package/installed-package.ts'

const exec = promisify(execFile)

test('the archive runs a broker and the CLI by itself', { timeout: 600_000 }, async () => {
  const directory = publicDirectory()
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const name = `dledger-${PROGRAM_VERSION}-linux-${process.arch}`
  await npm(CHECKOUT, 'run', 'archive', directory)
  await exec('tar', ['-xzf', `${name}.tar.gz`], { cwd: directory })

  const [path, cwd] = [join(directory, 'path'), join(directory, 'login')]
  for (const made of [path, cwd]) mkdirSync(made)
  chmodSync(cwd, 0o777)
  const bin = join(directory, name, 'bin')
  expect(readdirSync(bin).sort()).toEqual(['dledger', 'dledger-cli'])
  for (const program of readdirSync(bin)) symlinkSync(join(bin, program), join(path, program))
  symlinkSync((await exec('sh', ['-c', 'command -v readlink'])).stdout.trim(), join(path, 'readlink'))
  const options = { ...UNPRIVILEGED, cwd, env: { PATH: path } }
  const cli = async (...args: readonly string[]): Promise<string> =>
    (await exec('dledger-cli', args, options)).stdout

  const args = ['dev', '--nodes', '1']
  for (const flag of ['port', 'peer-port', 'namesrv-port', 'metrics-port', 'remoting-port']) {
    args.push(`--${flag}`, String(await serverPort()))
  }
  const dev = spawn('dledger', args, options)
  const exited = once(dev, 'exit')
  let output = ''
  for (const stream of [dev.stdout, dev.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()))
  try {
    await expect.poll(() => output, { timeout: 120_000 }).toMatch(/Ctrl-C stops|^error/m)
    expect(output).toContain('Ctrl-C stops')
    expect(await cli('produce', 'hello', 'first message')).toMatch(/^Sent to hello/)
    expect(await cli('consume', 'hello', '-g', 'me', '-n', '1')).toContain('first message')
  } finally {
    dev.kill('SIGTERM')
    await exited
  }
  expect(dev.exitCode, output).toBe(0)
})
