/**
 * Runs the commands and configurations of deploy/ as processes, with one test machine for each container. The commands
 * that an operator types come from docs/operating/containers.md.
 */
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { posix } from 'node:path'
import { beforeAll, describe, expect, test, vi } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { noNamespaces } from '../../../jepsen-like/cluster/namespaces.ts'
import { textOf } from '../../support/tree.ts'
import { type InstalledPackage, copyPackage } from '../integration/package/installed-package.ts'
import { type Job, Machines, WORKSTATION } from '../integration/machines/machines.ts'
import { blocksUnder } from '../integration/machines/manual.ts'

const PAGE = 'docs/operating/containers.md'
const DOCKERFILE = textOf('deploy/Dockerfile')
const SECRETS = '/etc/dledger-secrets'
const WAIT = { timeout: 120_000, interval: 1_000 }
const TEST_MS_MAX = 600_000

interface Service {
  readonly environment: Readonly<Record<string, string>>
  readonly volumes: readonly string[]
  readonly command?: readonly string[]
  readonly healthcheck: { readonly test: readonly string[] }
}

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string }
}

interface Container extends Record<'startupProbe' | 'livenessProbe' | 'readinessProbe', Probe> {
  readonly command: readonly string[]
  readonly env: readonly { readonly name: string; readonly value?: string }[]
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
}

interface Tool {
  readonly spec: { readonly template: { readonly spec: { readonly containers: readonly [Container] } } }
}

interface Manifest {
  readonly Deployment: Tool
  readonly CronJob: { readonly spec: { readonly jobTemplate: Tool } }
  readonly ConfigMap: { readonly data: Readonly<Record<string, string>> }
  readonly StatefulSet: {
    readonly metadata: { readonly name: string; readonly namespace: string }
    readonly spec: {
      readonly serviceName: string
      readonly replicas: number
      readonly template: {
        readonly spec: {
          readonly initContainers: readonly [Container]
          readonly containers: readonly [Container, Container]
        }
      }
    }
  }
}

const why = noNamespaces()
if (why !== '') console.warn(`the tests of deploy/ are left out: ${why}`)

describe.runIf(why === '')('the files in deploy/', { timeout: TEST_MS_MAX }, () => {
  let installed: InstalledPackage

  beforeAll(async () => {
    installed = await copyPackage()
    return () => installed.remove()
  }, TEST_MS_MAX)

  test('the Compose services form a group and pass their health checks', async () => {
    const compose = parse(textOf('deploy/compose/compose.yaml'), { merge: true }) as {
      readonly services: Readonly<Record<string, Service>>
    }
    const { secrets, renew, ...members } = compose.services
    const services = Object.entries(members)
    const machines = await containers(installed, Object.keys(members))
    await start(machines, 'member1', {}, shellWords(secrets?.command ?? [])).done
    await start(machines, 'member1', {}, shellWords(renew?.command ?? [])).done
    await mountSecrets(machines, machines.path('member1', SECRETS), ['member2', 'member3', 'namesrv'])
    const [page = ''] = blocksUnder(PAGE, 'Compose')
    const command = JSON.parse(matched(DOCKERFILE, /^CMD (.*)/m)) as string[]
    for (const [name, { volumes, environment, command: own }] of services) {
      const [source = '', target = ''] = volumes.find((volume) => volume.startsWith('.'))?.split(':') ?? []
      mount(machines, name, target, textOf(posix.join('deploy/compose', source)))
      if (own === undefined)
        await start(machines, name, environment, matched(page, /run --rm member\$n (.*)/)).done
      start(machines, name, environment, shellWords(own ?? command))
    }
    for (const [name, { environment, healthcheck }] of services) {
      await vi.waitFor(
        () => start(machines, name, environment, shellWords(healthcheck.test.slice(1))).done,
        WAIT,
      )
    }
    const environment = compose.services['member1']?.environment ?? {}
    const status = start(machines, 'member1', environment, matched(page, /exec member1 (.*)/))
    expect(await status.done).toMatch(/healthy/i)
    const routed = 'dledger-cli status --namesrv namesrv:9876'
    await vi.waitFor(async () => {
      expect(await start(machines, 'member1', environment, routed).done).toContain('member3:10911')
    }, WAIT)
    const anonymous = start(machines, 'member1', {}, `dledger-cli topic list --ca ${SECRETS}/ca.crt`)
    await expect(anonymous.done).rejects.toThrow('requires credentials')
  })

  test('the pods wait to be founded, pass their probes, outlive a misspelt key, and replace a lost volume', async () => {
    const objects = parseAllDocuments(textOf('deploy/kubernetes/dledger.yaml')).map(
      (one) => one.toJS() as { kind: string },
    )
    const manifest: unknown = Object.fromEntries(objects.map((object) => [object.kind, object]))
    const {
      ConfigMap: configMap,
      StatefulSet: statefulSet,
      Deployment: rollout,
      CronJob: backup,
    } = manifest as Manifest
    const { metadata, spec } = statefulSet
    const {
      initContainers: [waiter],
      containers: [member, namesrv],
    } = spec.template.spec
    const pods = Array.from({ length: spec.replicas }, (_, n) => `${metadata.name}-${n}`)
    const machines = await containers(
      installed,
      pods,
      `${spec.serviceName}.${metadata.namespace}.svc.cluster.local`,
    )
    const [prepare = '', found = ''] = blocksUnder(PAGE, 'Kubernetes')
    await machines.run(WORKSTATION, prepare.replace(/^kubectl .*/gm, ''))
    await mountSecrets(machines, machines.path(WORKSTATION, 'login/secrets'), pods)
    const exec = (pod: string, command: string): Job =>
      start(machines, pod, { ...variablesOf(member), POD_NAME: pod }, command)
    const launch = (pod: string, { command }: Container): Job =>
      exec(pod, shellWords(command.map((word) => word.replaceAll('$(POD_NAME)', pod))))
    /** Starts the init container, lets `release` end its wait, and starts the member. */
    const startPod = async (pod: string, release: (waiting: Job) => unknown): Promise<Job> => {
      const waiting = launch(pod, waiter)
      await vi.waitFor(() => expect(waiting.output()).toContain('Waiting'), WAIT)
      expect(waiting.process.exitCode).toBeNull()
      await release(waiting)
      await waiting.done
      return launch(pod, member)
    }
    const configOf = (pod: string): string => configMap.data[`${pod}.yaml`] ?? ''
    const configure = (pod: string, text: string): void =>
      mount(machines, pod, `/etc/dledger/${pod}.yaml`, text)

    const running: Job[] = []
    for (const [n, pod] of pods.entries()) {
      for (const [name, text] of Object.entries(configMap.data))
        mount(machines, pod, `/etc/dledger/${name}`, text)
      launch(pod, namesrv)
      const init = matched(found, /wait-for-data -- (.*)/).replaceAll('$n', String(n))
      // The first command is slow to exit. The end of the init container would kill it.
      const initialize = async (waiting: Job): Promise<void> => {
        const job = exec(pod, shellWords(['sh', '-ec', `${init}; sleep ${n === 0 ? 2 : 0}; echo ending`]))
        await Promise.race([job.done, waiting.done])
        expect(job.output()).toContain('ending')
      }
      running.push(await startPod(pod, initialize))
    }
    const healthy = matched(found, /-c member -- (.*)/)
    await exec('dledger-0', healthy).done
    const routed = `dledger-cli status --namesrv dledger-1.${spec.serviceName}.${metadata.namespace}.svc.cluster.local:9876`
    await vi.waitFor(async () => expect(await exec('dledger-0', routed).done).toContain(':10911'), WAIT)
    const passes = async (pod: string, { httpGet }: Probe): Promise<void> => {
      const port = member.ports.find(({ name }) => name === httpGet.port)?.containerPort
      const probe = `fetch('http://${pod}:${port}${httpGet.path}').then((r) => process.exit(r.ok ? 0 : 1))`
      await vi.waitFor(() => exec('dledger-0', shellWords(['node', '-e', probe])).done, WAIT)
    }
    for (const probe of [member.startupProbe, member.livenessProbe, member.readinessProbe])
      await passes('dledger-1', probe)
    expect(namesrv.startupProbe).toMatchObject({ tcpSocket: { port: namesrv.ports[0]?.name } })

    const [backupTool] = backup.spec.jobTemplate.spec.template.spec.containers
    await start(machines, 'dledger-0', variablesOf(backupTool), shellWords(backupTool.command)).done
    const [rolloutTool] = rollout.spec.template.spec.containers
    const check = shellWords(['sh', '-ec', ...rolloutTool.command.slice(-1)])
    const checkRollout = () => start(machines, 'dledger-2', variablesOf(rolloutTool), check).done
    await checkRollout()
    mount(machines, 'dledger-2', `${SECRETS}/ca.key`, '')
    await expect(checkRollout()).rejects.toThrow('The Secret has ca.key')
    rmSync(machines.path('dledger-2', `${SECRETS}/ca.key`))
    configure('dledger-2', `${configOf('dledger-2')}retension: { hours: 1 }\n`)
    await expect(checkRollout()).rejects.toThrow('retension')
    running[2]?.process.kill('SIGKILL')
    await expect(running[2]?.done).rejects.toThrow('SIGKILL')
    running[2] = launch('dledger-2', member)
    await passes('dledger-2', member.readinessProbe)
    expect(running[2].output()).toContain('retension')

    running[2]?.process.kill('SIGKILL')
    await expect(running[2]?.done).rejects.toThrow('SIGKILL')
    rmSync(machines.path('dledger-2', 'var-lib/dledger/data'), { recursive: true })
    const joining = `${configOf('dledger-2').replaceAll('id: 3', 'id: 4')}join: prod-1\n`
    await startPod('dledger-2', () => configure('dledger-2', joining))
    await passes('dledger-2', member.startupProbe)
    const [replace = ''] = blocksUnder(PAGE, 'A lost volume')
    const command = matched(replace, / -- (.*)/).replaceAll('$host', matched(replace, /^host=(.*)/m))
    await exec('dledger-0', command).done
    expect(await exec('dledger-2', healthy).done).toMatch(/healthy/i)
  })
})

/** Boots one machine for each name, with the user and the volume directory of the image. */
async function containers(
  installed: InstalledPackage,
  names: readonly string[],
  domain?: string,
): Promise<Machines> {
  const machines = new Machines()
  await machines.boot(installed, names, domain)
  for (const name of names) await machines.run(name, matched(DOCKERFILE, /^RUN (useradd(?:.*\\\n)*.*)/m))
  return machines
}

/** Starts a command as the user of the image. */
function start(
  machines: Machines,
  name: string,
  env: Readonly<Record<string, string>>,
  command: string,
): Job {
  const variables = shellWords(Object.entries(env).map(([key, value]) => `${key}=${value}`))
  const user = matched(DOCKERFILE, /^USER (\d+)/m)
  return machines.start(name, `cd /\nexec sudo -u ${user} env -u MACHINES ${variables} ${command}`)
}

async function mountSecrets(machines: Machines, source: string, names: readonly string[]): Promise<void> {
  for (const name of names) {
    // Neither a Kubernetes Secret nor the servers' volume has the subdirectory of the CA.
    cpSync(source, machines.path(name, SECRETS), { recursive: true, filter: (path) => !path.endsWith('/ca') })
    await machines.run(name, `chown -R dledger ${SECRETS}`)
  }
}

function mount(machines: Machines, name: string, path: string, text: string): void {
  mkdirSync(machines.path(name, posix.dirname(path)), { recursive: true })
  writeFileSync(machines.path(name, path), text)
}

function variablesOf({ env }: Container): Record<string, string> {
  return Object.fromEntries(env.map(({ name, value = '' }) => [name, value]))
}

function matched(text: string, pattern: RegExp): string {
  const found = pattern.exec(text)?.[1]
  if (found === undefined) throw new Error(`nothing matches ${pattern} in:\n${text}`)
  return found
}

function shellWords(words: readonly string[]): string {
  return words.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ')
}
