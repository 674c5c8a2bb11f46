/** The HTTP API of real members, through `fetch` and curl. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { runCli, tryCli } from '../../../../harness/clients/cli.ts'
import { setSecurity } from '../../../../harness/clients/security.ts'
import { Group } from '../../../../harness/group.ts'
import { freePort } from '../../../../harness/ports.ts'
import { createUser, generateAuth, newCredentials } from '../../../../harness/secure-group.ts'
import { eventually } from '../../../../harness/wait.ts'
import { MESSAGE_BODY_BYTES_MAX, REQUEST_FIELDS_MAX } from '../../../../src/base/limits.ts'
import { MessageType } from '../../../../src/rpc/generated/apache-enums.ts'

describe('an open member', () => {
  let group: Group
  let metrics: string
  beforeAll(async () => {
    metrics = `127.0.0.1:${await freePort()}`
    const config = { listen: { metrics }, topics: { autoCreate: true }, namespaces: { isolate: true } }
    group = await Group.start({ count: 1, config })
  })
  afterAll(() => group.close())

  async function post(path: string, content: unknown = '', headers = {}) {
    const body = typeof content === 'string' || Buffer.isBuffer(content) ? content : JSON.stringify(content)
    const url = `http://${group.endpoints[0]}/v1/topics/${path}`
    const response = await fetch(url, { method: 'POST', body, headers })
    return { status: response.status, ...JSON.parse(await response.text()) }
  }
  const receive = async (topic: string, query = '') =>
    (await post(`${topic}/groups/g/receive?max=32${query}`)).messages

  test('a message is sent, retried, acknowledged and measured', async () => {
    const headers = { traceparent: '00-a', 'content-type': 'application/json' }
    await post('a%2541/messages?tag=other', 'filtered')
    const { messageId } = await post('a%2541/messages?tag=t&key=a&key=é', '{"ü":1}', headers)
    expect(await group.member(1).admin.hasTopic('a%41')).toBe(true)
    const [first] = await receive('a%2541', '&tag=t')
    expect(first).toMatchObject({ messageId, body: '{"ü":1}', keys: ['a', 'é'], attempt: 1 })
    expect(first.properties).toEqual(headers)
    await post('a%2541/groups/g/extend', { receipts: [first.receipt], invisible: 0 })
    const [{ receipt, attempt }] = await receive('a%2541', '&tag=t')
    expect(attempt).toBe(2)
    expect((await post('a%2541/groups/g/ack', { receipts: ['x', receipt] })).results).toEqual([
      { receipt: 'x', error: expect.objectContaining({ code: 'INVALID_RECEIPT_HANDLE' }) },
      { receipt },
    ])
    expect(await (await fetch(`http://${metrics}/metrics`)).text()).toContain('protocol_type="http"')
  })

  test('a keyed retry is stored once, although its delivery time and trace context differ', async () => {
    await group.member(1).admin.createTopic('later', 1, MessageType.DELAY)
    const send = (traceparent: string) =>
      post('later/messages?delay=0', 'once', { 'idempotency-key': 'k', traceparent })
    await Promise.all(['a', 'a', 'b'].map(send))
    expect(await send('c')).toEqual({ status: 200, messageId: 'k' })
    await post('later/messages?delay=0.05', 'last')
    const bodies: string[] = []
    while (!bodies.includes('last')) for (const { body } of await receive('later')) bodies.push(body)
    expect(bodies).toEqual(['once', 'last'])
  })

  test('keyed retries that are merged into one command are stored once', async () => {
    await group.member(1).admin.createTopic('merged', 1, MessageType.NORMAL)
    const { hostname, port } = new URL(`http://${group.endpoints[0]}`)
    const head =
      'POST /v1/topics/merged/messages HTTP/1.1\r\nHost: h\r\nIdempotency-Key: k\r\nContent-Length: 1\r\n'
    const socket = connect(Number(port), hostname)
    socket.write(`${head}\r\nx${head}Connection: close\r\n\r\nx`)
    expect((await text(socket)).match(/200 OK/g)).toHaveLength(2)
    expect(await receive('merged')).toHaveLength(1)
  })

  test('a repeated batch is stored once and in order', async () => {
    await group.member(1).admin.createTopic('fifo', 4, MessageType.FIFO)
    const messages = ['1', '1', '2'].map((body) => ({ body, messageGroup: 'm', properties: { Case: body } }))
    for (const key of ['k', 'k']) await post('fifo/batch', { messages }, { 'idempotency-key': key })
    await post('fifo/messages?messageGroup=m', 'last')
    const all = []
    while (all.at(-1)?.body !== 'last') {
      all.push(...(await receive('fifo')))
      await post('fifo/groups/g/ack', { receipts: all.map(({ receipt }) => receipt) })
    }
    expect(all.slice(0, -1)).toMatchObject(messages)
  })

  test('a group that a receive creates on a FIFO topic gets one message of a message group at a time', async () => {
    await group.member(1).admin.createTopic('steps', 1, MessageType.FIFO)
    await post('steps/batch', { messages: ['1', '2', '3'].map((body) => ({ body, messageGroup: 'm' })) })
    const next = async (wait: number) => (await post(`steps/groups/new/receive?max=2&wait=${wait}`)).messages
    const [first, ...others] = await next(20)
    expect([...others, ...(await next(0))]).toEqual([])
    await post('steps/groups/new/extend', { receipts: [first.receipt], invisible: 0 })
    const again = await next(20)
    expect(again).toMatchObject([{ body: '1', attempt: 2 }])
    await post('steps/groups/new/ack', { receipts: [again[0].receipt] })
    expect(await next(20)).toMatchObject([{ body: '2', attempt: 1 }])
  })

  test('a busy worker is in the diagnosis and the metrics, under the names of its namespace', async () => {
    const headers = { 'x-mq-namespace': 'ns', 'x-mq-worker': Buffer.from('订单1').toString('latin1') }
    await post('jobs/batch', { messages: [{ body: '1' }] }, headers)
    const [{ receipt }] = (await post('jobs/groups/busy/receive', '', headers)).messages
    await post('jobs/groups/busy/extend', { receipts: [receipt], invisible: 0 }, headers)
    await post('jobs/groups/busy/receive', '', headers)
    const why = await tryCli(['group', 'why', 'ns%busy', '--json', '--endpoints', group.endpoints[0]])
    expect(JSON.parse(why.stdout).findings).toMatchObject([
      { cause: 'failing', message: { holder: '订单1<http>' } },
    ])
    expect(await (await fetch(`http://${metrics}/metrics`)).text()).toMatch(
      /^rocketmq_consumer_connections.*"ns%busy".*protocol_type="http".* 1$/m,
    )
  })

  test('the largest binary body passes as base64, in a namespace', async () => {
    const bodyBase64 = Buffer.alloc(MESSAGE_BODY_BYTES_MAX, 0xfe).toString('base64')
    await post('large/batch', { messages: [{ bodyBase64 }] }, { 'x-mq-namespace': 'ns' })
    expect((await receive('ns%25large'))[0].bodyBase64 === bodyBase64).toBe(true)
  })

  test.each([
    ['t/messages', '', {}, 400, 'cannot be empty'],
    ['t/messages?tags=a', 'x', {}, 400, 'tags'],
    ['t/messages?delay=1&priority=1', 'x', {}, 400, 'at most one'],
    ['%DLQ%g/groups/g/receive', '', {}, 400, '%25'],
    ['t/groups/g/receive', '{"max":2}', {}, 400, 'query'],
    ['t/batch', '{', {}, 400, 'not JSON'],
    ['t/batch', '['.repeat(REQUEST_FIELDS_MAX + 1), {}, 413, 'JSON values'],
    ['t/messages', 'x', { origin: 'null' }, 403, 'Origin'],
    ['absent/groups/g/receive', '', {}, 404, 'absent'],
  ])('an error of %s names its cause', async (path, body, headers, status, cause) => {
    const error = { outcome: 'none', message: expect.stringContaining(cause) }
    expect(await post(path, body, headers)).toMatchObject({ status, error })
  })
})

describe('a secured member', () => {
  const user = newCredentials('app')
  const login = ['--user', `app:${user.secretKey}`]
  let folder: string
  let metrics: string
  let root: typeof user
  let group: Group
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'dledger-http-'))
    const { credentials, member } = generateAuth(folder)
    root = credentials
    metrics = `127.0.0.1:${await freePort()}`
    const config = { ...member, listen: { metrics }, namespaces: { isolate: true } }
    group = await Group.start({ count: 1, config, user: credentials })
    setSecurity(group.member(1).endpoint, { credentials })
    await createUser(group.member(1).endpoint, user, ['Topic:own', 'Topic:ns%inner', 'Group:mine'])
    await eventually(() => group.createTopic('own'))
  })
  afterAll(async () => {
    await group.close()
    rmSync(folder, { recursive: true })
  })

  async function curl(scheme: string, path: string, ...args: string[]): Promise<string> {
    const url = `${scheme}://${group.endpoints[0]}/v1/topics/${path}`
    const common = ['-sSk', '--noproxy', '*', '-w', '%{http_code}', '-d', '{"receipts":["x"]}']
    return (await promisify(execFile)('curl', [...common, ...args, url])).stdout
  }

  test('a permission is decided from the URL, in its namespace, and a refusal is audited and counted once', async () => {
    // The body is no batch, so 400 shows that it was parsed.
    const namespace = ['-H', 'x-mq-namespace: ns']
    expect(await curl('https', 'inner/batch', ...login, ...namespace)).toMatch(/\n400$/)
    expect(await curl('https', 'own/batch', ...login, ...namespace)).toMatch(/ns%own.*\n403$/)
    expect(await curl('https', 'own/groups/early/extend', ...login)).toMatch(/Group:early.*\n403$/)
    await eventually(async () =>
      expect(
        group
          .member(1)
          .log()
          .match(/^.*Group:early.*$/gm),
      ).toHaveLength(1),
    )
    const headers = { authorization: `Basic ${btoa(`${root.accessKey}:${root.secretKey}`)}` }
    const lines = (await (await fetch(`http://${metrics}/metrics`, { headers })).text()).split('\n')
    expect(lines.filter((line) => /_count\{.*change_invisible.*unauthorized.* 1$/i.test(line))).toHaveLength(
      1,
    )
  })

  test.each(['--http2', '--http1.1'])('curl %s is told the limit of a URL', async (version) => {
    const path = `own/groups/g/receive?sql=${'a'.repeat(20_000)}`
    expect(await curl('https', path, version, ...login)).toMatch(/at most 16384 bytes.*\n431$/)
  })

  test('only an authorized worker is listed, under its user', async () => {
    await curl('https', 'own/messages', ...login)
    const urls = ['mine', 'other'].map(
      (name) => `https://${group.endpoints[0]}/v1/topics/own/groups/${name}/receive`,
    )
    await promisify(execFile)('curl', ['-sSk', '--noproxy', '*', '-X', 'POST', ...login, ...urls])
    const list = ['client', 'list', '--protocol', 'http', '--json', '--endpoints', group.endpoints[0]]
    expect(JSON.parse(await runCli(list, { user: root })).clients).toMatchObject([
      { clientId: 'app/127.0.0.1<http>', group: 'mine', language: 'curl', subscriptions: [{ topic: 'own' }] },
    ])
  })

  test.each(['--http2', '--http1.1', '--no-alpn'])('curl %s has the rights of its user', async (version) => {
    expect(await curl('https', 'own/messages', version, ...login)).toMatch(/messageId.*\n200$/)
    expect(await curl('https', 'other/messages', version, ...login)).toMatch(/FORBIDDEN.*\n403$/)
    expect(await curl('https', 'own/groups/g/ack', version, ...login)).toMatch(/FORBIDDEN.*\n403$/)
    expect(await curl('https', 'own/messages', version, '--user', 'app:wrong')).toMatch(/\n401$/)
    expect(await curl('http', 'own/messages', version, ...login)).toMatch(/only over TLS.*\n401$/)
  })
})
