/** `dev --ephemeral --json` as a test in any language uses it. */
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connectAsync } from 'mqtt'
import rhea from 'rhea'
import { afterAll, expect, test } from 'vitest'
import { query } from '../../../../harness/clients/classic-calls.ts'
import { startEphemeral } from '../../../../harness/ephemeral.ts'
import { killHard } from '../../../../harness/processes.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { sendControl } from '../../../../src/ops/dev/control.ts'
import { sweepTemporaryDirectories } from '../../../../src/ops/dev/temporary-directory.ts'

const TMPDIR = mkdtempSync(join(tmpdir(), 'dledger-dev-'))
afterAll(() => rmSync(TMPDIR, { recursive: true, force: true }))

async function sendAndReceive(http: string, body: string, group: string): Promise<string[]> {
  const url = `${http}/v1/topics/orders`
  const options = { method: 'POST', headers: { connection: 'close' } }
  expect((await fetch(`${url}/messages`, { ...options, body })).ok).toBe(true)
  const response = await fetch(`${url}/groups/${group}/receive?max=10&wait=20`, options)
  const { messages } = (await response.json()) as { messages: { body: string }[] }
  return messages.map((message) => message.body).sort()
}

test('clients succeed at once, a restart keeps the data, a reset empties it, and a stop leaves nothing', async () => {
  await using broker = await startEphemeral(['--topic', 'orders'], { TMPDIR })
  const { directory, http } = broker
  const amqp = rhea.connect({
    host: '127.0.0.1',
    port: Number(new URL(broker.amqp ?? '').port),
    reconnect: false,
  })
  const [bodies, page] = await Promise.all([
    sendAndReceive(http, 'a', 'first'),
    fetch(broker.console),
    query(broker.nameServer, { code: RequestCode.GET_ROUTEINFO_BY_TOPIC, fields: { topic: 'orders' } }),
    once(amqp.open_sender('jobs'), 'sendable').then(() => amqp.close()),
    connectAsync(broker.mqtt ?? '', { reconnectPeriod: 0 }).then((client) => client.endAsync()),
  ])
  expect([bodies, page.status]).toEqual([['a'], 200])

  expect((await sendControl(directory, { type: 'kill', member: 1 })).members).toMatchObject([
    { state: 'down' },
  ])
  expect((await sendControl(directory, { type: 'restart', member: 1 })).members).toMatchObject([
    { leads: true },
  ])
  expect(await sendAndReceive(http, 'b', 'second')).toEqual(['a', 'b'])
  await sendControl(directory, { type: 'reset' })
  expect(await sendAndReceive(http, 'c', 'third')).toEqual(['c'])
  await expect(sendControl(directory, { type: 'kill', member: 2 })).rejects.toThrow('no member 2')

  broker.child.kill('SIGTERM')
  expect(await once(broker.child, 'close')).toEqual([0, null])
  expect(broker.output.stdout.trimEnd().split('\n')).toHaveLength(1)
  expect(readdirSync(TMPDIR)).toEqual([])
})

test('the steps of the public Testcontainers recipes succeed, and the routes then have their names and address', async () => {
  const names = ['--set', 'group=broker-a', '--set', 'cluster=DefaultCluster']
  await using broker = await startEphemeral(['--topic', 'orders', ...names], { TMPDIR })
  for (const line of [
    'autoCreateTopicEnable=true',
    'brokerName=broker-a',
    'brokerIP1=localhost',
    'listenPort=24911',
    'vipChannelEnabled=false',
    'brokerPermission=6',
    `namesrvAddr=${broker.nameServer.replace('127.0.0.1', 'localhost')}`,
  ])
    await query(new URL(broker.http).host, {
      code: RequestCode.UPDATE_BROKER_CONFIG,
      body: Buffer.from(line),
    })
  const fields = { topic: 'orders', acceptStandardJsonOnly: true }
  const route = await query(broker.nameServer, { code: RequestCode.GET_ROUTEINFO_BY_TOPIC, fields })
  expect(JSON.parse(route).brokerDatas).toMatchObject([
    { cluster: 'DefaultCluster', brokerName: 'broker-a', brokerAddrs: { 0: 'localhost:24911' } },
  ])
  await sendControl(broker.directory, { type: 'reset' })
  const { members } = await sendControl(broker.directory, { type: 'restart', member: 1 })
  expect(members).toMatchObject([{ group: 'broker-a', leads: true }])
  broker.child.kill('SIGTERM')
  await once(broker.child, 'close')
})

test('several broker groups cannot share one name', async () => {
  await expect(startEphemeral(['--groups', '2', '--set', 'group=a'], { TMPDIR })).rejects.toThrow(
    /exit code 64.*--set group needs/,
  )
})

test('the cluster ends with the program that started it through a shell', async () => {
  const shell = ['sh', '-c', '"$@"; exit', 'sh']
  const { child, directory } = await startEphemeral([], { TMPDIR }, [...shell, ...shell])
  child.kill('SIGKILL')
  await once(child, 'close')
  expect(existsSync(directory)).toBe(false)
})

test("a failed start shows the member's error, and sweeps only directories of killed clusters", async () => {
  await using broker = await startEphemeral([], { TMPDIR })
  await sweepTemporaryDirectories(TMPDIR)
  await killHard(broker.child)
  expect(existsSync(broker.directory)).toBe(true)
  await expect(startEphemeral(['--set', `tls.cert=${TMPDIR}/absent.crt`], { TMPDIR })).rejects.toThrow(
    /exit code 1: .*member 1 cannot start: .*absent\.crt/s,
  )
  expect(readdirSync(TMPDIR)).toEqual([])
})
