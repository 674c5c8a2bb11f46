/** The brokers that the programs run against: this build as a user starts it, and the controls. One runs at a time. */
import { readdirSync, readFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { runCli } from '../../../../harness/clients/cli.ts'
import { runTool } from '../../../../harness/java.ts'
import { PROGRAM } from '../../../../harness/processes.ts'
import { eventually } from '../../../../harness/wait.ts'
import type { Site } from './site.ts'

export interface Broker {
  readonly mqttPort: number
  readonly amqpPort: number
  /** Clients sign in over TLS, and trust the file `ca`. */
  readonly login?: { readonly ca: string; readonly user: string; readonly password: string }
  /** The profile of `dledger-cli`. A control has none. */
  readonly profile?: string
}

/** The ports of the first group. They lie below those of harness/ports.ts. */
export const PORTS = {
  client: 11_100,
  peer: 11_200,
  metrics: 11_300,
  namesrv: 11_400,
  mqtt: 11_500,
  amqp: 11_600,
}
export const PORT_FLAGS = Object.entries(PORTS).map(([name, port]) =>
  name === 'client' ? `--port=${port}` : `--${name}-port=${port}`,
)

export async function startDev(site: Site, groups: number): Promise<Broker> {
  const nodes = groups === 1 ? 3 : 1
  const args = [PROGRAM, 'dev', `--nodes=${nodes}`, `--groups=${groups}`, `--data=${site.path('dev')}`]
  await site.start('dev', process.execPath, [...args, ...PORT_FLAGS]).prints(/ready in/)
  return { ...portsAt(1), profile: site.write('admin.yaml', { endpoints: [`127.0.0.1:${PORTS.client}`] }) }
}

/** Follows the steps that `init` prints, without systemd. Only the paths in its files are changed. */
export async function startInit(site: Site, groups: number): Promise<Broker> {
  const host = site.path('conf/127.0.0.1')
  const profile = site.path('conf/admin.yaml')
  const cli = (...args: string[]) => runCli([...args, '--profile', profile])
  const args = [PROGRAM, 'init', '--hosts=127.0.0.1', `--groups=${groups}`, `--out=${site.path('conf')}`]
  await runTool(process.execPath, [...args, ...PORT_FLAGS])
  for (const name of readdirSync(host).filter((one) => /^(member.*|namesrv)\.yaml$/.test(one))) {
    const text = readFileSync(join(host, name), 'utf8').replaceAll('/etc/dledger/secrets', host)
    const file = site.write(name, text.replaceAll('/var/lib/dledger', site.path('data')))
    const isMember = name.startsWith('member')
    if (isMember) await runCli(['member', 'init', '-c', file, '--cluster-id', name.replace('.yaml', '')])
    site.start(name, process.execPath, [PROGRAM, isMember ? 'broker' : 'namesrv', '-c', file])
  }
  const endpoints = Array.from({ length: groups }, (_, index) => `127.0.0.1:${PORTS.client + 10 * index}`)
  for (const endpoint of endpoints) await cli('status', '--wait=healthy', '--timeout=1m', '-e', endpoint)
  if (groups > 1) await eventually(() => cli('cluster', 'join', '-e', endpoints.join(',')))
  const login = { ca: site.path('conf/ca.crt'), user: 'app', password: 'plain-words-7' }
  await eventually(() =>
    cli('user', 'create', login.user, '--secret-file', site.write('secret', login.password)),
  )
  await cli('acl', 'set', login.user, '*', '--actions=Pub,Sub,Create')
  for (const endpoint of endpoints)
    await cli('config', 'set', 'topics.autoCreate=true', '--yes', '-e', endpoint)
  return { ...portsAt(10 * (groups - 1)), login, profile }
}

export async function startControls(site: Site): Promise<Broker> {
  await startMosquitto(site, PORTS.mqtt, [])
  await (await site.startJava('Artemis', { port: PORTS.amqp })).prints(/^ready/m)
  return portsAt(0)
}

export async function startMosquitto(site: Site, port: number, lines: readonly string[]): Promise<void> {
  const config = [
    `user ${userInfo().username}`,
    `listener ${port} 127.0.0.1`,
    'allow_anonymous true',
    ...lines,
  ]
  const file = site.write('mosquitto.conf', `${config.join('\n')}\n`)
  await site.start('mosquitto', 'mosquitto', ['-c', file]).prints(/ running/)
}

/** With two groups, clients connect to the second, which is not the home group. */
function portsAt(offset: number): Broker {
  return { mqttPort: PORTS.mqtt + offset, amqpPort: PORTS.amqp + offset }
}
