/** The calls into which the port of `deploy` translates its changes, on a gRPC port that stands for the leader. */
import { expect, onTestFinished, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { connectCluster } from '../../../src/ops/deploy/connect-cluster.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import { withGrpcErrors } from '../../../src/rpc/status.ts'
import { unaryMethod } from '../../../src/rpc/typed-service.ts'
import { serve } from '../../rpc/support/rpc-world.ts'
import { deploymentOf } from './deployment-model.ts'

async function setUp(failure?: BrokerError) {
  const calls: unknown[] = []
  const methods = Object.entries(callsOf('dledger.v1.Members')).map(([name, call]) =>
    unaryMethod(call, async (_, request) => {
      calls.push({ name, ...request })
      return failure === undefined ? { nextId: 9 } : withGrpcErrors(Promise.reject(failure))
    }),
  )
  const [leader, follower] = [await serve(methods), await serve([])]
  const cluster = connectCluster(deploymentOf('127.0.0.1'), undefined)
  onTestFinished(async () => {
    cluster[Symbol.dispose]()
    await Promise.all([leader.close(0), follower.close(0)])
  })
  const members = [follower, leader].map(({ port }, at) => ({
    id: at + 1,
    endpoint: `127.0.0.1:${port}`,
    status: {},
  }))
  return { cluster, calls, group: { leaderId: 2, members } }
}

test('each change is one call to the leader', async () => {
  const { cluster, calls, group } = await setUp()
  const member = { id: 4, peerEndpoint: 'p:1', clientEndpoint: 'c:1' }
  await cluster.transfer(group, 3)
  await cluster.admit(group, { ...member, oldId: 0 })
  await cluster.admit(group, { ...member, oldId: 0, standbySite: 'west' })
  await cluster.admit(group, { ...member, oldId: 1 })
  await cluster.place(group, { id: 4, site: 'east' })
  await cluster.promote(group, 4)
  await cluster.remove(group, 4)
  expect(calls).toMatchObject([
    { name: 'Transfer', to: 3 },
    { name: 'Add', ...member },
    { name: 'Add', ...member, site: 'west', standby: true },
    { name: 'Replace', ...member, oldId: 1 },
    { name: 'Update', id: 4, site: 'east' },
    { name: 'Promote', id: 4 },
    { name: 'Remove', id: 4 },
  ])
  expect(calls[1]).not.toMatchObject({ standby: true })
})

test('the members are listed only by a leader that answers', async () => {
  const { cluster, calls, group } = await setUp()
  expect(await cluster.list(group)).toMatchObject({ nextId: 9 })
  group.members[1].status = undefined
  expect([await cluster.list(group), calls.length]).toEqual([undefined, 1])
})

test('a failed listing means no leader, unless a permission is missing', async () => {
  const failing = await setUp(new BrokerError('ILLEGAL_OPERATION', 'no'))
  expect(await failing.cluster.list(failing.group)).toBeUndefined()
  const forbidden = await setUp(new BrokerError('FORBIDDEN', 'no'))
  await expect(forbidden.cluster.list(forbidden.group)).rejects.toMatchObject({ code: 'FORBIDDEN' })
})
