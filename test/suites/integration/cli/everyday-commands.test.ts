/** The commands of the first hour take the flags that a user expects, and each refusal says what to type instead. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { type CliResult, cliProgram, tryCli } from '../../../../harness/clients/cli.ts'
import type { JoinedGroups } from '../../../../harness/joined-groups.ts'
import { freePort } from '../../../../harness/ports.ts'
import { startCluster } from '../cli-cluster.ts'

let cluster: JoinedGroups
beforeAll(async () => {
  cluster = await startCluster()
})
afterAll(() => cluster.close())

const attempt = (line: string): Promise<CliResult> =>
  tryCli([...line.split(' '), '--timeout', '20s', '-e', cluster.group(0).endpoints.join()])

async function run(line: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(line)
  expect(code, stderr).toBe(0)
  return stdout + stderr
}

async function refusal(line: string): Promise<string> {
  const { code, stderr } = await attempt(line)
  expect(code, line).not.toBe(0)
  return stderr
}

test('topic create applies all settings, can be repeated, and changes no existing topic', async () => {
  const line = 'topic create kept --retention 1h --keep-unconsumed --permission write --write-queues 2'
  await run(line)
  await run(line)
  expect(await refusal('topic create kept --retention 90s')).toMatch(/topic update kept --retention 90s\n/)
  expect(await refusal('topic create kept --queues 9')).toMatch(/topic update kept --queues 9\n/)
  expect(JSON.parse(await run('topic describe kept --json')).summary).toMatchObject({
    retentionMs: 3_600_000,
    keepUnconsumed: true,
    writeQueueCount: 2,
    permission: 3,
    permissionName: 'write',
    messageType: 1,
    messageTypeName: 'NORMAL',
  })
  await run('topic create jms --destination queue --queues 1 --jms-priority')
})

test('settings that cannot hold leave no topic behind', async () => {
  expect(await refusal('topic create none --write-queues 9')).toContain('--queues')
  expect(await refusal('topic create none --read-queues 2')).toContain('--write-queues 2')
  expect(await refusal('topic create none --jms-priority')).toContain('--destination queue')
  expect(await refusal('topic create none --lite-expiration 1h')).toContain('--type LITE')
  expect(await refusal('topic describe none')).toContain('does not exist')
})

test('a refused update names the flags that would work', async () => {
  await run('topic create wide')
  expect(await refusal('topic update wide --queues 2')).toContain('use --write-queues 2')
  expect(await refusal('topic update wide --read-queues 2')).toContain('needs --write-queues 2')
  expect(await refusal('topic update wide --lite-expiration 1h')).toContain('omit --lite-expiration')
})

test.each([
  ['FIFO', '', 'add --message-group NAME'],
  ['DELAY', ' --priority 1', 'replace --priority with --delay SECONDS'],
  ['PRIORITY', '', 'add --priority N'],
  ['NORMAL', ' --delay 5', 'omit --delay, or use a topic that is created with --type DELAY'],
  ['TRANSACTION', '', 'produce cannot send transactions'],
  ['LITE', '', 'produce cannot send to lite topics'],
])('produce to a %s topic%s names the remedy', async (type, flags, remedy) => {
  await run(`topic create to-${type} --type ${type}`)
  expect(await refusal(`produce to-${type} hi${flags}`)).toContain(remedy)
})

test('missing, closed and lite topics and paused groups name their remedies', async () => {
  expect(await refusal('produce absent hi --message-group a')).toContain('topic create absent --type FIFO')
  await run('topic create closed')
  await run('group create resting --paused')
  expect(await refusal('group create resting')).toContain('group update resting')
  expect(await refusal('consume closed -g resting')).toContain('group update resting --no-paused')
  await run('topic update closed --permission none')
  for (const line of ['produce closed hi', 'consume closed -g any'])
    expect(await refusal(line)).toContain('topic update closed --permission read-write')
  await run('topic create sessions --type LITE')
  expect(await refusal('consume sessions -g lite')).toContain('omit -g')
})

test('consume --from sets the start of a new reader, and never moves a position', async () => {
  await run('produce ordered old --message-group a --create')
  const between = new Date().toISOString()
  await run('produce ordered new --message-group a')
  expect(await run('consume ordered -n 1 --from earliest')).toContain('\nold\n')
  expect(await run(`consume ordered -n 1 --from ${between}`)).toContain('\nnew\n')
  expect(await run(`consume ordered -n 1 -g late --from ${between}`)).toContain('\nnew\n')
  expect(await refusal('consume ordered -g late --from earliest')).toContain(
    'group reset late --topic ordered --earliest',
  )
})

test('swapped arguments of a subscription get their hint, and a deletion counts what it loses', async () => {
  await run('topic create orders')
  for (const verb of ['create', 'describe'])
    expect(await refusal(`subscription ${verb} orders billing`)).toContain(
      `subscription ${verb} billing orders`,
    )
  const created = await run('subscription create billing orders --no-keep-unconsumed --json')
  expect(JSON.parse(created).subscription.keepsNothing).toBe(true)
  expect(await refusal('subscription create billing orders --keep-unconsumed')).toContain(
    'subscription update',
  )
  await run('produce orders hi --count 9')
  expect(await attempt('topic delete orders')).toMatchObject({
    code: 64,
    stderr: expect.stringMatching(/9 unconsumed[^]*add --yes/),
  })
  await run('topic update orders --retention 1h')
  await sleep(1_000) // The messages must be older than the shortest retention.
  expect(await attempt('topic update orders --retention 1s')).toMatchObject({ code: 64 })
  expect(await attempt('topic delete orders --yes')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('9 unconsumed'),
  })
})

test('Ctrl-C ends consume while its first calls get no answer', async () => {
  const port = await freePort()
  const silent = createServer((socket) => socket.on('error', () => undefined).resume())
  onTestFinished(() => void silent.close())
  await once(silent.listen(port, '127.0.0.1'), 'listening')
  const args = ['consume', 'orders', '-g', 'any', '--from', 'earliest', '-e', `127.0.0.1:${port}`]
  const child = spawn(process.execPath, [cliProgram(), ...args])
  onTestFinished(() => void child.kill('SIGKILL'))
  silent.once('connection', () => child.kill('SIGINT'))
  expect(await once(child, 'exit')).toEqual([0, null])
})

test('status --watch prints a document a line while nothing answers, and exits with 0 at Ctrl-C', async () => {
  const args = ['status', '--watch', '0.1', '--json', '-e', `127.0.0.1:${await freePort()}`]
  const child = spawn(process.execPath, [cliProgram(), ...args])
  onTestFinished(() => void child.kill('SIGKILL'))
  const exit = once(child, 'exit')
  let count = 0
  for await (const line of createInterface(child.stdout)) {
    expect(JSON.parse(line).verdict).toBe('unreachable')
    if (++count === 2) child.kill('SIGINT')
  }
  expect(await exit).toEqual([0, null])
})
