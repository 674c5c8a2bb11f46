import { readFileSync } from 'node:fs'
import { X509Certificate } from 'node:crypto'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { init } from '../../../src/ops/deployment/init.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'

const REQUEST = {
  hosts: ['a'],
  cluster: 'c',
  group: 'g',
  groups: 1,
  data: '/var/lib/dledger',
  port: 8081,
  peerPort: 40_911,
  metricsPort: 9090,
  namesrvPort: 9876,
}

test('init returns where it has saved the steps, and dates the certificates by its clock', async () => {
  const [out, clock] = [temporaryDirectory(), new ManualClock()]
  const result = await init({ ...REQUEST, out }, clock)
  const stepsPath = join(out, 'README')
  expect(result).toMatchObject({ type: 'hostSet', hosts: ['a'], stepsPath, warnings: [] })
  expect(readFileSync(stepsPath, 'utf8')).toContain('member init')
  for (const name of ['ca.crt', 'a/member.crt', 'a/namesrv.crt']) {
    const { validFrom } = new X509Certificate(readFileSync(join(out, name)))
    expect(Math.abs(clock.wall() - Date.parse(validFrom))).toBeLessThanOrEqual(86_400_000)
  }
})

test('a further group inherits the metrics user and the lack of name servers', async () => {
  const [first, second, clock] = [temporaryDirectory(), temporaryDirectory(), new ManualClock()]
  const result = await init({ ...REQUEST, out: first, nameServers: [] }, clock)
  expect(result).toMatchObject({ warnings: [] })
  expect(readFileSync(join(first, 'README'), 'utf8')).toContain('take "a:10911" as the name server address')
  await init({ ...REQUEST, hosts: ['b'], group: 'h', out: second, join: first }, clock)
  const member = readFileSync(join(second, 'b', 'member.yaml'), 'utf8')
  expect(member).toContain('nameServers: []')
  expect(readFileSync(join(second, 'b', 'metrics.secret'))).toEqual(
    readFileSync(join(first, 'metrics.secret')),
  )
})

test.each([
  [false, 1],
  [true, 0],
])('foreign name servers cause a warning only with a new CA (insecure: %s)', async (insecure, count) => {
  const request = { ...REQUEST, out: temporaryDirectory(), nameServers: ['n:9876'], insecure }
  const { warnings } = await init(request, new ManualClock())
  expect(warnings.filter((text: string) => text.includes('has a new CA'))).toHaveLength(count)
})
