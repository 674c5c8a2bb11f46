/** AMQP on a member that enforces access control, as docs/reference/permissions.md describes it. */
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import rhea, { type Connection, type Receiver, type Sender } from 'rhea'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { createPki, type TestPki } from '../../../support/test-pki.ts'
import { cli } from '../programs.ts'

const ROOT = { accessKey: 'root', secretKey: 'the secret of root' }
const SECRET = 'the secret of an application'
const DENIED = 'amqp:unauthorized-access'

let directory: string
let group: Group
let pki: TestPki
const connections: Connection[] = []

function file(name: string, text: string): string {
  writeFileSync(join(directory, name), text, { mode: 0o600 })
  return join(directory, name)
}

async function run(line: string): Promise<string> {
  const profile = join(directory, 'root.yaml')
  const { code, text } = await cli(...line.split(' '), '--profile', profile, '-e', group.endpoints.join(','))
  expect(code, text).toBe(0)
  return text
}

async function createUser(name: string, resource: string, actions: string): Promise<void> {
  await run(`user create ${name} --secret-file ${file('secret', SECRET)}`)
  await run(`acl set ${name} ${resource} --actions ${actions}`)
}

function connect(options: object): Promise<Connection> {
  const { hostname: host, port } = new URL(`amqp://${group.member(1).amqpEndpoint}`)
  const defaults = {
    host,
    port: Number(port),
    transport: 'tls',
    ca: pki.ca,
    servername: '',
    password: SECRET,
  }
  const container = rhea.create_container().on('error', () => undefined)
  const connection = container.connect({ ...defaults, reconnect: false, ...options })
  connections.push(connection)
  return new Promise((resolve, reject) => {
    connection.on('connection_open', () => resolve(connection))
    for (const event of ['connection_error', 'protocol_error', 'disconnected'])
      connection.on(event, (context) => reject(context.error ?? new Error(event)))
  })
}

/** The condition with which the link is refused. */
async function refusalOf(link: Sender | Receiver): Promise<unknown> {
  await once(link, link.is_sender() ? 'sender_error' : 'receiver_error')
  return link.error?.condition
}

/** `accepted`, or the condition of the rejection. */
async function send(sender: Sender, message: object): Promise<string> {
  await vi.waitFor(() => expect(sender.sendable()).toBe(true), WAIT)
  const delivery = sender.send(message)
  await once(sender, 'settled')
  return delivery.remote_state?.error?.condition ?? 'accepted'
}

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'dledger-amqp-access-'))
  pki = await createPki()
  const { cert, key, ca } = await pki.issue({ type: 'server', hosts: [] })
  const config = {
    auth: { mode: 'enforce', firstUserFile: file('root.yaml', JSON.stringify(ROOT)) },
    tls: { cert: file('member.crt', cert), key: file('member.key', key), ca: file('ca.crt', ca) },
    topics: { autoCreate: true },
  }
  group = await Group.start({ count: 1, amqp: true, user: ROOT, config })
  await vi.waitFor(() => group.member(1).admin.call('ListTopics', {}), WAIT)
})

afterAll(async () => {
  for (const connection of connections) connection.close()
  await group.close()
  rmSync(directory, { recursive: true, force: true })
})

test('PLAIN needs TLS and the right secret, and nobody connects without it', async () => {
  const root = { username: ROOT.accessKey, password: ROOT.secretKey }
  expect((await connect(root)).is_open()).toBe(true)
  await expect(connect({ ...root, password: 'wrong' })).rejects.toThrow('Failed to authenticate: 1')
  await expect(connect({ ...root, transport: 'tcp' })).rejects.toThrow('server supports SCRAM-SHA-256')
  await expect(connect({ password: undefined })).rejects.toThrow()
})

test('a user keeps to its topics, creates them only with Create, and loses a link by a revocation', async () => {
  await createUser('app', 'Topic:orders*', 'Pub,Sub')
  const app = await connect({ username: 'app' })
  expect(await refusalOf(app.open_sender('orders'))).toMatch(/not-found|unauthorized-access/)
  await run('acl set app Topic:orders* --actions Pub,Sub,Create,List')
  const sender = app.open_sender('orders')
  expect(await send(sender, { body: 'first' })).toBe('accepted')
  const receiver = app.open_receiver('orders')
  const [{ message }] = await once(receiver, 'message')
  expect(message.body).toBe('first')

  const durable = { address: 'orders', durable: 2, expiry_policy: 'never', capabilities: ['topic'] }
  expect(await refusalOf(app.open_sender('other'))).toBe(DENIED)
  expect(await refusalOf(app.open_receiver('other'))).toBe(DENIED)
  expect(await refusalOf(app.open_receiver({ name: 'audit', source: durable }))).toBe(DENIED)
  expect(await send(app.open_sender({ target: {} }), { to: 'other', body: 'relayed' })).toBe(DENIED)

  const root = await connect({ username: ROOT.accessKey, password: ROOT.secretKey })
  await once(root.open_receiver('hidden'), 'receiver_open')
  await run('acl set app Cluster:* --actions List')
  const profile = file('app.yaml', JSON.stringify({ accessKey: 'app', secretKey: SECRET }))
  const { text } = await cli('amqp', 'queue', 'list', '--profile', profile, '-e', group.endpoints.join(','))
  expect([text.includes('orders'), text.includes('hidden')], text).toEqual([true, false])

  const closed = refusalOf(receiver)
  await run('acl set app Topic:orders* --actions Pub')
  expect([await closed, await send(sender, { body: 'second' })]).toEqual([DENIED, 'accepted'])
})

test('a message beyond the quota of its user is rejected, and the link stays', async () => {
  await createUser('limited', 'Topic:metered', 'Pub,Create')
  await run('quota set user limited --bytes 1')
  const sender = (await connect({ username: 'limited' })).open_sender('metered')
  expect(await send(sender, { body: 'x'.repeat(5_000) })).toBe('accepted')
  expect(await send(sender, { body: 'x' })).toBe('amqp:resource-limit-exceeded')
  await run('quota unset user limited')
  await vi.waitFor(async () => expect(await send(sender, { body: 'x' })).toBe('accepted'), WAIT)
})
