import { expect, test } from 'vitest'
import { refusalOf } from '../refusal.ts'
import { DeploymentModel, deploymentOf } from './deployment-model.ts'

test('a deploy that waits in vain advises a pending rejoin, whichever finding comes first', async () => {
  const [model, deployment] = [new DeploymentModel(), deploymentOf('a, b, c')]
  await model.deploy(deployment)
  const healthy = await model.check()
  const codeWith = async (...findings: object[]): Promise<string> => {
    model.check = async () => healthy.map((group) => ({ ...group, verdict: 'degraded', findings }))
    return (await refusalOf(model.deploy(deployment))).code
  }
  const sites = {
    code: 'active-sites-differ',
    site: 'east',
    toSite: 'west',
    otherGroups: ['g1'],
    isReady: true,
  }
  const replaced = { code: 'group-replaced', otherGroup: 'g1', clusterId: 'old', otherClusterId: 'new' }
  expect(await codeWith(sites, replaced)).toBe('rejoin-pending')
  expect(await codeWith(replaced, sites)).toBe('rejoin-pending')
  expect(await codeWith(sites)).toBe('step-failed')
})
