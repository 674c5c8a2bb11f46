/** Stock classic clients on the files of `init --no-name-servers`, with TLS and access control enforced. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { WAIT } from '../../../../harness/wait.ts'
import { ClosedSite, HOSTS } from '../../integration/cluster/closed-site.ts'
import { CLIENTS, environment } from '../classic/driver/clients.ts'
import { Agent } from '../driver/agent.ts'
import { build } from '../driver/languages.ts'

const site = new ClosedSite()
beforeAll(() => site.open())
afterAll(() => site.close())

const JAVA = CLIENTS.filter(({ name }) => ['java4', 'java5'].includes(name))

test.each(JAVA)('$library sends and receives with the members as its name servers', async (client) => {
  const { name, features } = client
  const folder = join(site.folder, name)
  const endpoints = HOSTS.map((host) => `${host}:${site.ports.remoting}`).join(';')
  await site.administer('topic', 'create', name)
  const [command, tls, env] = [build(client), features.includes('tls'), environment(folder)]
  const agent = new Agent({ language: name, command, endpoints, tls, env, folder })
  try {
    const bodies: string[] = []
    const user = site.administrator
    agent.on('c', ({ body }) => bodies.push(body))
    await agent.ask('producer', { ...user, name: 'p', group: `${name}-p` })
    // The first route query can time out while the library loads its classes.
    const message = { name: 'p', topic: name, messages: [{ body: 'hello' }], mode: 'sync' }
    await vi.waitFor(() => agent.ask('send', message), WAIT)
    await agent.ask('consumer', { ...user, name: 'c', group: `${name}-c`, kind: 'push', topic: name })
    await vi.waitFor(() => expect(bodies).toContain('hello'), WAIT)
  } finally {
    await agent.end()
  }
})
