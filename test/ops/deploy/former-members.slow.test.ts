/** What a deploy concludes about the members on hosts that the file has dropped. */
import { expect, test } from 'vitest'
import { formerMembersOf } from '../../../src/ops/deploy/plan/plan-group.ts'
import { refusalOf } from '../refusal.ts'
import { DeploymentModel, deploymentOf } from './deployment-model.ts'
import { deployed, edit } from './workstation.ts'

test('a host that has lost its data is a former member only if the file has dropped it', async () => {
  const model = new DeploymentModel()
  await model.deploy(deploymentOf('a, b, c'))
  model.host('c').identities.clear()
  const formerWith = (hosts: string): unknown => {
    const [set] = deploymentOf(hosts).sets
    const facts = { hosts: new Map(set.hosts.map((host) => [host, model.host(host)])), groups: new Map() }
    return formerMembersOf(set, 'g0', facts)
  }
  expect(formerWith('a, b, c')).toEqual([])
  expect(formerWith('a, b, d')).toEqual([[3, 'c']])
})

test('a dropped host is asked for its member ids only if a present host needs a new member', async () => {
  const { station, conf } = await deployed()
  const observed = new Set<string>()
  station.ports.beforeCall = (method, host) => {
    if (method === 'observe') observed.add(host)
  }
  edit(conf, 'a, b, c', 'a, b, d')
  await refusalOf(station.deploy(conf, { dryRun: true, withoutHost: ['d'] }))
  expect(observed).toEqual(new Set(['a', 'b']))
  await station.deploy(conf, { dryRun: true })
  expect(observed).toEqual(new Set(['a', 'b', 'c', 'd']))
})
