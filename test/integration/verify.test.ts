/** `dledger-cli verify` against real members. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Group } from '../../harness/group.ts'
import { freePort } from '../../harness/ports.ts'
import { cli } from './programs.ts'

const CLI = join(import.meta.dirname, '..', '..', 'bin', 'dledger-cli.cjs')

test('verify passes across the loss of the leader, ends on SIGINT and deletes its topic and group', async () => {
  const group = await Group.start()
  onTestFinished(() => group.close())
  const leader = await group.healthy()
  const endpoints = group.endpoints.join(',')
  const child = spawn(process.execPath, [CLI, 'verify', '-e', endpoints, '--duration', '10m', '--json'])
  onTestFinished(() => void child.kill('SIGKILL'))
  const closed = once(child, 'close')
  let [out, progress] = ['', '']
  child.stdout.on('data', (chunk: Buffer) => (out += chunk.toString()))
  child.stderr.on('data', (chunk: Buffer) => (progress += chunk.toString()))
  await expect.poll(() => progress, { timeout: 40_000 }).toMatch(/sending: [1-9]\d* acknowledged/)
  await leader.signal('SIGKILL')
  child.kill('SIGINT')

  const [code] = await closed
  expect(code, progress + out).toBe(0)
  expect(JSON.parse(out)).toMatchObject({
    verdict: 'pass',
    lost: 0,
    duplicated: 0,
    reordered: 0,
    cleanedUp: true,
  })
  for (const kind of ['topic', 'group']) {
    const listed = await cli(kind, 'list', '-e', endpoints)
    expect(listed.code).toBe(0)
    expect(listed.text).not.toContain('dledger-verify')
  }
})

test('verify is inconclusive when no member answers', async () => {
  const { code, text } = await cli('verify', '-e', `127.0.0.1:${await freePort()}`, '--json')
  expect(code).toBe(2)
  expect(text).toContain('"verdict":"inconclusive"')
})
