/** An operator issues certificates with `dledger cert`, and changes them and the TLS mode of a running member. */
import { execFile } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { chmodSync, copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { TlsDirectory } from '../../../rpc/tls/tls-directory.ts'
import { cli, editConfig, startInVain } from '../programs.ts'

const PROGRAM = join(import.meta.dirname, '..', '..', '..', '..', 'bin', 'dledger.cjs')

function servedSerial(endpoint: string, ca: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const port = Number(endpoint.split(':')[1])
    const socket = connect({ host: '127.0.0.1', port, ca, ALPNProtocols: ['h2'] }, () => {
      resolve(socket.getPeerCertificate().serialNumber)
      socket.destroy()
    }).on('error', reject)
  })
}

test('certificates and the mode change without a restart, and a wrong key never takes effect', async () => {
  using directory = new TlsDirectory()
  const cert = (command: string): Promise<unknown> =>
    promisify(execFile)(process.execPath, [PROGRAM, 'cert', ...command.split(' ')], { cwd: directory.path })
  await cert('ca --cluster default --out ca')
  await cert('member --ca ca.crt --cluster default --group broker-0 --hosts 127.0.0.1 --out n1 --days 30')
  await cert('client --ca ca.crt --name billing --out billing')
  const tls = { cert: directory.file('n1.crt'), key: directory.file('n1.key'), ca: directory.file('ca.crt') }
  const group = await Group.start({ count: 1, config: { tls } })
  try {
    const member = group.member(1)
    const served = (): Promise<string> => servedSerial(member.endpoint, directory.read('ca.crt'))
    const list = async (...options: string[]): Promise<number> =>
      (await cli('topic', 'list', '--endpoints', member.endpoint, ...options)).code

    await cert('renew n1.crt --ca ca.crt')
    const renewed = new X509Certificate(directory.read('n1.crt')).serialNumber
    await expect.poll(served, WAIT).toBe(renewed)

    editConfig(member, { tls: { ...tls, mode: 'mutual', key: directory.file('billing.key') } })
    member.process?.kill('SIGHUP')
    await expect.poll(() => member.log(), WAIT).toMatch(/does not belong to .*configuration not reloaded/)
    expect(await served()).toBe(renewed)
    expect(await list()).toBe(0)

    chmodSync(tls.key, 0o644)
    editConfig(member, { tls: { ...tls, mode: 'mutual' } })
    member.process?.kill('SIGHUP')
    await expect.poll(() => member.log(), WAIT).toContain('configuration reloaded')
    expect(member.log()).toContain('readable by other users')
    const identity = ['--cert', directory.file('billing.crt'), '--key-file', directory.file('billing.key')]
    const brief = ['--timeout', '5s']
    const codes = await Promise.all([
      list(...brief),
      list('--ca', tls.ca, ...brief),
      list('--ca', tls.ca, ...identity),
    ])
    expect(codes.map((code) => code === 0)).toEqual([false, false, true])

    await member.signal('SIGTERM')
    copyFileSync(directory.file('billing.key'), tls.key)
    expect(await startInVain(member)).toEqual({
      code: 78,
      text: expect.stringContaining('does not belong to tls.cert'),
    })
  } finally {
    await group.close()
  }
})
