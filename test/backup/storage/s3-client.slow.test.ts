/** The S3 client against a scripted HTTP server. test/suites/object-storage uses a real store. */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { PART_BYTES, s3Client, xmlElements, xmlText } from '../../../src/backup/storage/s3-client.ts'

type Answer = readonly [status: number, body?: string | Buffer] | ((response: ServerResponse) => void)

const errorOf = (code: string): string => `<Error><Code>${code}</Code><Message>a\nb</Message></Error>`

/** The last answer is repeated. */
async function storeWith(answers: readonly Answer[], { scheme = 'http', ...settings } = {}) {
  const [requests, pauses] = [[], []]
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method, url, headers } = request
    const answer = answers[requests.length] ?? answers.at(-1)
    requests.push({ method, url, headers, body: String(await buffer(request)) })
    if (typeof answer === 'function') answer(response)
    else response.writeHead(answer[0], { etag: 'e' }).end(answer[1])
  }
  const server = createServer((request, response) => void serve(request, response))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const endpoint = `${scheme}://127.0.0.1:${server.address().port}`
  const keys = { region: 'r', accessKey: 'id', secretKey: 'secret' }
  const clock = { sleep: async (ms: number) => void pauses.push(ms) }
  const call = s3Client(
    { endpoint, ...keys, addressing: 'path', timeoutSeconds: 600, ...settings },
    'b',
    clock,
  )
  return { call, requests, pauses }
}

test('a request is signed, with the digest of an upload, the range of a read and the session token', async () => {
  const { call, requests } = await storeWith([[200, 'answer']], { sessionToken: 'token' })
  const response = await call({
    method: 'PUT',
    key: 'g/a b',
    query: { partNumber: '1' },
    body: Buffer.from('x'),
  })
  expect([response.status, response.headers.etag, String(response.body)]).toEqual([200, 'e', 'answer'])
  await call({ method: 'GET', key: '', range: 'bytes=0-9' })
  const [put, get] = requests
  expect(put).toMatchObject({ method: 'PUT', url: '/b/g/a%20b?partNumber=1', body: 'x' })
  expect(put.headers).toMatchObject({
    authorization: expect.stringMatching(/^AWS4-HMAC-SHA256 Credential=id\/\d{8}\/r\/s3\//),
    'content-md5': createHash('md5').update('x').digest('base64'),
    'x-amz-content-sha256': createHash('sha256').update('x').digest('hex'),
    'x-amz-security-token': 'token',
  })
  expect([get.url, get.headers.range, get.headers['content-md5'], put.headers.range]).toEqual([
    '/b',
    'bytes=0-9',
    undefined,
    undefined,
  ])
})

test.each([
  ['GET', 404, 'NoSuchKey', 'missing'],
  ['GET', 404, 'NoSuchBucket', 'refused'],
  ['GET', 416, 'InvalidRange', 'refused'],
  ['GET', 501, 'NotImplemented', 'refused'],
  ['GET', 300, '', 'refused'],
  ['DELETE', 403, 'AccessDenied', 'refused'],
  ['PUT', 507, '', 'full'],
  ['PUT', 403, 'QuotaExceeded', 'full'],
  ['PUT', 500, '', 'transient'],
  ['PUT', 429, '', 'transient'],
  ['PUT', 400, 'BadDigest', 'transient'],
  ['POST', 200, 'InternalError', 'transient'],
] as const)('%s with the answer %i %s is a failure of the kind %s', async (method, status, code, kind) => {
  const { call, pauses } = await storeWith([[status, errorOf(code)]])
  const message = expect.stringContaining(`failed: HTTP ${status} ${code} a b`)
  await expect(call({ method, key: 'a' })).rejects.toMatchObject({ kind, message })
  expect(pauses).toEqual(kind === 'transient' ? [200, 1_000, 3_000] : [])
})

test.each([
  ['DELETE', 404, errorOf('NoSuchKey')],
  ['GET', 200, errorOf('the text of an object')],
  ['POST', 200, '<Result/>'],
] as const)('%s with the answer %i is no failure', async (method, status, body) => {
  const { call } = await storeWith([[status, body]])
  expect((await call({ method, key: 'a' })).status).toBe(status)
})

test('a lost connection is retried, unless the guard objects before an attempt', async () => {
  const { call, requests } = await storeWith([(response) => response.destroy(), [200], [503]])
  expect((await call({ method: 'PUT', key: 'a' })).status).toBe(200)
  const guard = async () => void (requests.length > 2 && (await Promise.reject(new Error('lock lost'))))
  await expect(call({ method: 'PUT', key: 'a', guard })).rejects.toThrow('lock lost')
  expect(requests).toHaveLength(3)
})

test('a response may be as large as a part, but no larger', async () => {
  const { call } = await storeWith([
    [200, Buffer.alloc(PART_BYTES)],
    [200, Buffer.alloc(PART_BYTES + 1)],
  ])
  expect((await call({ method: 'GET', key: 'a' })).body.length).toBe(PART_BYTES)
  await expect(call({ method: 'GET', key: 'a' })).rejects.toThrow('too large')
})

test('a silent store times out, and its connections are closed', async () => {
  const closed: Promise<unknown>[] = []
  const { call } = await storeWith([(response) => closed.push(once(response, 'close'))], {
    timeoutSeconds: 0.05,
  })
  const message = expect.stringContaining('silent for 0.05 s')
  await expect(call({ method: 'GET', key: 'a' })).rejects.toMatchObject({ kind: 'transient', message })
  await Promise.all(closed)
})

test('an https URL of an endpoint without TLS is explained', async () => {
  const { call } = await storeWith([[200]], { scheme: 'https' })
  await expect(call({ method: 'GET', key: 'a' })).rejects.toThrow('does not offer TLS')
})

test('the text of an element has its entities replaced', () => {
  const xml = '<L><Key>a&amp;b&#38;&#x41;&other;</Key><Key>c</Key></L>'
  expect([xmlText(xml, 'Key'), xmlText(xml, 'Size')]).toEqual(['a&b&A&other;', ''])
  expect(xmlElements(xml, 'Key').slice(1)).toEqual(['c'])
})
