/** The console's API on real members: wiring, secrets, and a member that has lost its quorum. */
import { expect, onTestFinished, test } from 'vitest'
import { ADMIN, type ClusterOptions, TestCluster, WAIT } from '../../browser/support/cluster.ts'

async function start(options: ClusterOptions): Promise<TestCluster> {
  const cluster = await TestCluster.start(options)
  onTestFinished(() => cluster.close())
  return cluster
}

function post(url: string, body: object, cookie = ''): Promise<Response> {
  return fetch(url, {
    method: 'POST',
    headers: { 'x-dledger-console': '1', cookie },
    body: JSON.stringify(body),
  })
}

async function signIn(url: string, user: object): Promise<string> {
  const response = await post(`${url}api/session`, user)
  expect(response.status).toBe(200)
  return response.headers.get('set-cookie')?.split(';')[0] ?? ''
}

test('users have their permissions in the console, and still see status without a quorum', async () => {
  const cluster = await start({ members: 2, auth: true })
  const reader = await cluster.createUser('reader', { '*': ['Get', 'List'] })
  const url = cluster.url(cluster.group.member(1))
  const admin = `${url}api/rpc/dledger.v1.Admin`
  const [asAdmin, asReader] = [await signIn(url, ADMIN), await signIn(url, reader)]
  expect(await (await fetch(url)).text()).toContain('<script')
  expect((await post(`${admin}/CreateTopic`, { name: 'orders' }, asReader)).status).toBe(403)
  expect((await post(`${admin}/CreateTopic`, { name: 'orders' }, asAdmin)).status).toBe(200)
  expect(await (await post(`${admin}/ListTopics`, {}, asReader)).text()).toContain('"orders"')
  const config = await (await post(`${admin}/DescribeConfig`, {}, asAdmin)).text()
  expect(config).toContain('"key":"auth.mode","value":"enforce"')
  expect(config).not.toContain(ADMIN.secretKey)

  const policy = { user: 'reader', entries: [{ resource: 'Topic:orders', actions: ['Pub'] }] }
  await cluster.call('dledger.v1.Access/SetPolicy', policy)
  expect((await post(`${admin}/ListTopics`, {}, asReader)).status).toBe(200)
  await cluster.call('dledger.v1.Access/UpdateUser', { name: 'reader', secretKey: 'another-secret' })
  await expect.poll(async () => (await post(`${admin}/ListTopics`, {}, asReader)).status, WAIT).toBe(401)

  await cluster.group.member(2).signal('SIGKILL')
  await expect.poll(async () => (await fetch(`${url}readyz`)).status, WAIT).toBe(503)
  expect((await post(`${admin}/DescribeMember`, {}, await signIn(url, ADMIN))).status).toBe(200)
})

test('console.enabled: false leaves only metrics and probes', async () => {
  const url = (await start({ config: { console: { enabled: false } } })).url()
  const statuses = ['', 'api/session', 'metrics', 'livez'].map(
    async (path) => (await fetch(url + path)).status,
  )
  expect(await Promise.all(statuses)).toEqual([404, 404, 200, 200])
})
