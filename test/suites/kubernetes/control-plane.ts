/** A private etcd, API server and controller manager on loopback. There is no scheduler and no kubelet. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { vi } from 'vitest'
import { freePort } from '../../../harness/ports.ts'

export const WAIT = { timeout: 180_000, interval: 500 }

export class ControlPlane {
  readonly directory = mkdtempSync(join(tmpdir(), 'dledger-kubernetes-'))
  url = ''
  private readonly children: ChildProcess[] = []
  /** Only PATH is inherited, so that no command can reach a cluster of the developer. */
  private readonly options = {
    cwd: this.directory,
    env: {
      PATH: process.env['PATH'],
      HOME: this.directory,
      KUBECONFIG: join(this.directory, 'config'),
      NODE_EXTRA_CA_CERTS: 'certs/apiserver.crt',
    },
  }

  async start(): Promise<void> {
    const [port, etcd, peer] = await Promise.all([freePort(), freePort(), freePort()])
    this.url = `https://127.0.0.1:${port}`
    const token = randomUUID()
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    this.write('key', privateKey.export({ type: 'sec1', format: 'pem' }))
    this.write('tokens', `${token},admin,1,system:masters`)
    this.write(
      'config',
      `{ apiVersion: v1, kind: Config, current-context: test,
      contexts: [{ name: test, context: { cluster: test, user: admin } }], users: [{ name: admin, user: { token: ${token} } }],
      clusters: [{ name: test, cluster: { server: "${this.url}", certificate-authority: certs/apiserver.crt } }] }`,
    )
    this.launch(`etcd --unsafe-no-fsync --listen-peer-urls http://127.0.0.1:${peer} \
      --listen-client-urls http://127.0.0.1:${etcd} --advertise-client-urls http://127.0.0.1:${etcd}`)
    this.launch(`kube-apiserver --etcd-servers http://127.0.0.1:${etcd} --cert-dir certs --secure-port ${port} \
      --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --endpoint-reconciler-type none \
      --token-auth-file tokens --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/16 \
      --service-account-key-file key --service-account-signing-key-file key --service-account-issuer ${this.url}`)
    await vi.waitFor(() => this.run('kubectl get --raw /readyz'), WAIT)
    this.launch(`kube-controller-manager --kubeconfig config --leader-elect=false --secure-port 0 \
      --controllers statefulset,deployment,replicaset,job,disruption,serviceaccount,resourcequota`)
  }

  stop(): void {
    for (const child of this.children) child.kill('SIGKILL')
    rmSync(this.directory, { recursive: true, maxRetries: 5 })
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.directory, name), text, { mode: 0o600 })
  }

  run(command: string): string {
    return execFileSync('sh', ['-ec', command], { ...this.options, encoding: 'utf8', stdio: 'pipe' })
  }

  /** Starts a process that runs until `stop`, and returns a reader of its output. */
  launch(command: string): () => string {
    const path = join(this.directory, `${this.children.length}.log`)
    const log = openSync(path, 'w')
    this.children.push(
      spawn('sh', ['-c', `exec ${command}`], { ...this.options, stdio: ['ignore', log, log] }),
    )
    closeSync(log)
    return () => readFileSync(path, 'utf8')
  }
}
