/** `cert revoke` on three members and name servers that run the files of `init`. Only ssh is replaced, by local files. */
import { type ChildProcess, execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, join } from 'node:path'
import { connect, type TLSSocket } from 'node:tls'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parseDocument } from 'yaml'
import { serverPorts } from '../../../../harness/ports.ts'
import { PROGRAM, sendSignal, startLogged } from '../../../../harness/processes.ts'
import { SLOW_WAIT, WAIT } from '../../../../harness/wait.ts'
import type { HostAgent } from '../../../../src/ops/deploy/host-agent.ts'
import { connectCluster } from '../../../../src/ops/deploy/connect-cluster.ts'
import { openDeployment } from '../../../../src/ops/deploy/open-deployment.ts'
import { intentOf } from '../../../../src/ops/situation/admit.ts'
import { parseFacts } from '../../../../src/ops/deploy/observe.ts'
import { realPorts } from '../../../../src/ops/deploy/real-ports.ts'
import { SECRETS_DIRECTORY } from '../../../../src/ops/deployment/host-set.ts'
import { askNameServer } from '../../../../src/ops/revoke/ask-name-server.ts'
import { revoke, type RevokePorts } from '../../../../src/ops/revoke/revoke.ts'
import { TlsDirectory } from '../../../rpc/tls/tls-directory.ts'
import { cli } from '../programs.ts'

const HOSTS = ['vm2.test', 'vm3.test', 'vm4.test']
const RESOLVER = fileURLToPath(new URL('test-hosts.cjs', import.meta.url))
const PORT_FLAGS = [
  'port',
  'remoting-port',
  'peer-port',
  'metrics-port',
  'namesrv-port',
  'mqtt-port',
  'amqp-port',
]
const CLOSED_FLAGS = ' --no-name-servers'

beforeAll(() => {
  createRequire(import.meta.url)(RESOLVER)
  vi.stubEnv('NODE_OPTIONS', `--require "${RESOLVER}"`)
})

afterAll(() => void vi.unstubAllEnvs())

function localPorts(directory: TlsDirectory, lines: string[]): RevokePorts {
  const agent: Partial<HostAgent> = {
    lock: async () => ({ ...(agent as HostAgent), [Symbol.dispose]() {} }),
    readRecord: async () => undefined,
    async observe(set, host) {
      const files = readdirSync(directory.file(host))
        .filter((name) => /\.crt$|^revoked/.test(name))
        .map((name) => [`${SECRETS_DIRECTORY}/${name}`, directory.read(join(host, name))] as const)
      return { ...parseFacts(set, host, 'end facts'), files: new Map(files) }
    },
    async run(step) {
      for (const { path, text } of step.type === 'update' ? step.files : [])
        directory.write(join(step.host, basename(path)), text)
    },
  }
  const say = (text: string): void => void lines.push(text)
  const startProgress = () => ({ update() {}, end() {}, [Symbol.dispose]() {} })
  const operator = { report: say, note: say, startProgress, isInteractive: false, confirm: async () => false }
  return { ...realPorts(operator, {}), agent: agent as HostAgent, askNameServer }
}

test.for([
  { name: 'default', isClosed: false },
  { name: 'closed', isClosed: true },
])(
  'a revoked key loses its connections on every port, and a bad list never lets it back in: $name',
  async ({ isClosed }) => {
    using directory = new TlsDirectory()
    const dledger = (command: string): Promise<unknown> =>
      promisify(execFile)(process.execPath, [PROGRAM, ...command.split(' ')], { cwd: directory.path })
    const portFlags = PORT_FLAGS.filter((flag) => !isClosed || flag !== 'namesrv-port')
    const ports = await serverPorts(portFlags.length)
    const flags = portFlags.map((flag, at) => `--${flag} ${ports[at]}`).join(' ')
    await dledger(
      `init --hosts ${HOSTS.join()} --out conf --mqtt --amqp ${flags}${isClosed ? CLOSED_FLAGS : ''}`,
    )
    await dledger('cert client --ca conf/ca.crt --name billing --out billing')
    await dledger('cert client --ca conf/ca.crt --name shipping --out shipping')
    const admin = (...args: string[]) => cli(...args, '--profile', directory.file('conf/admin.yaml'))
    const servers: ChildProcess[] = []
    const sockets: TLSSocket[] = []
    const open = async (name: string, port: number, session?: Buffer): Promise<TLSSocket> => {
      const [cert, key, ca] = [`${name}.crt`, `${name}.key`, 'conf/ca.crt'].map((one) => directory.read(one))
      const socket = connect({ host: HOSTS[0], port, cert, key, ca, session, maxVersion: 'TLSv1.2' })
      sockets.push(socket.on('error', () => {}).resume())
      await once(socket, 'secureConnect')
      return socket
    }
    const start = async (host: string): Promise<void> => {
      cpSync(directory.file(`conf/${host}`), directory.file(host), { recursive: true })
      const [member, namesrv] = (isClosed ? ['member'] : ['member', 'namesrv']).map((name) => {
        const text = directory
          .read(`${host}/${name}.yaml`)
          .replaceAll(SECRETS_DIRECTORY, directory.file(host))
        const config = parseDocument(text)
        if (name === 'member') config.set('data', directory.file(`${host}/data`))
        return directory.write(`${host}/${name}.yaml`, config.toString())
      })
      await cli('member', 'init', '-c', member, '--cluster-id', 'revocation')
      if (!isClosed)
        servers.push(startLogged([PROGRAM, 'namesrv', '-c', namesrv], directory.file(`${host}-namesrv.log`)))
      servers.push(startLogged([PROGRAM, 'broker', '-c', member], directory.file(`${host}.log`)))
    }
    const lines: string[] = []
    const run = (target: string) =>
      revoke({ directory: directory.file('conf'), target, waitMs: 30_000 }, localPorts(directory, lines))
    try {
      await Promise.all(HOSTS.map(start))
      expect(await admin('status', '--wait', 'healthy', '--timeout', '2m')).toMatchObject({ code: 0 })

      const clientPorts = ports.filter((_, at) => !/peer|metrics/.test(portFlags[at]))
      const stolen = await Promise.all(clientPorts.map((port) => open('billing', port)))
      const sessions = stolen.map((socket) => socket.getSession())
      const innocent = await Promise.all(clientPorts.map((port) => open('shipping', port)))
      await run(directory.file('billing.crt'))
      await expect.poll(() => stolen.every((socket) => socket.destroyed), WAIT).toBe(true)
      expect(innocent.filter((socket) => socket.destroyed)).toEqual([])
      // A timeout would close these idle connections too.
      expect(directory.read(`${HOSTS[0]}.log`)).toMatch(/"closedConnections":4\b/)
      if (!isClosed) expect(directory.read(`${HOSTS[0]}-namesrv.log`)).toMatch(/"closedConnections":1\b/)
      for (const [at, port] of clientPorts.entries()) {
        const [resumed, other] = [await open('billing', port, sessions[at]), await open('shipping', port)]
        await expect.poll(() => resumed.destroyed, WAIT).toBe(true)
        expect(other.destroyed).toBe(false)
      }

      const leader = HOSTS[JSON.parse((await admin('member', 'list', '--json')).text).leaderId - 1]
      const [survivor = ''] = HOSTS.filter((host) => host !== leader)
      const revokedKeyCount = isClosed ? 2 : 3
      expect(await run(leader)).toMatchObject({ revokedKeyCount })
      expect(lines.join('\n')).not.toContain("the CA's key")
      expect(
        existsSync(directory.file(`${leader}/revoked-keys.txt`)) &&
          directory.read(`${leader}/revoked-keys.txt`),
      ).toMatch(/^#.*\n\w+\n$/)
      const request = { directory: directory.file('conf') }
      const opened = await openDeployment(intentOf('deploy', request), request, localPorts(directory, lines))
      using cluster = connectCluster(opened.deployment, opened.security)
      const asked = (await cluster.check()).flatMap(({ members }) => members.filter(({ status }) => status))
      expect(
        asked.map(({ endpoint }): string => endpoint.split(':')[0]).toSorted(),
        'deploy signs no call for the stolen host',
      ).toEqual(HOSTS.filter((host) => host !== leader))
      await expect(run(survivor)).rejects.toThrow('would cut off a majority')
      if (!isClosed)
        await expect
          .poll(() => directory.read(`${survivor}.log`), WAIT)
          .toMatch(
            /key of the certificate is revoked.*cannot register with the name server|cannot register with the name server.*is revoked/,
          )
      await expect
        .poll(() => directory.read(`${leader}.log`), WAIT)
        .toMatch(/refuses this member's certificate/)
      expect(await admin('topic', 'create', 'orders')).toMatchObject({ code: 0 })

      const list = directory.file(`${survivor}/revoked-keys.txt`)
      const status = async (): Promise<string> => (await admin('status')).text
      writeFileSync(list, readFileSync(list, 'utf8').slice(0, -9))
      await expect
        .poll(status, SLOW_WAIT)
        .toMatch(new RegExp(`revoked keys is not reloaded.*malformed: line ${revokedKeyCount + 1}`, 's'))
      rmSync(list)
      await expect.poll(status, SLOW_WAIT).toMatch(/revoked keys is not reloaded.*cannot be read/s)
      expect(await status()).toMatch(
        new RegExp(`Security of members \\d, \\d: .*revoked keys ${revokedKeyCount}`),
      )
      for (const [command, file] of [['broker', 'member'], ...(isClosed ? [] : [['namesrv', 'namesrv']])])
        await expect(dledger(`${command} -c ${survivor}/${file}.yaml`)).rejects.toMatchObject({
          code: 78,
          stderr: expect.stringContaining('tls.revoked'),
        })
      await expect(dledger('cert renew billing.crt --ca conf/ca.crt')).rejects.toThrow('gets a new key')
    } finally {
      for (const socket of sockets) socket.destroy()
      await Promise.all(servers.map((server) => sendSignal(server, 'SIGKILL')))
    }
  },
)
