import { once } from 'node:events'
import { createServer } from 'node:net'
import { expect, test } from 'vitest'
import { freePort } from '../../../harness/ports.ts'
import { type DevShape, processesOf } from '../../../src/cli/dev/dev-plan.ts'
import { withDefaultMetrics } from '../../../src/cli/dev/default-ports.ts'

const shape: DevShape = { nodes: 1, port: 8081, namesrvPort: 9876, peerPort: 2000 }

test('of two clusters that start together, one gets the metrics ports', async () => {
  const port = await freePort()
  const choices = await Promise.all([withDefaultMetrics(shape, port), withDefaultMetrics(shape, port)])
  for (const choice of choices) choice.release()
  const listens = choices.map((choice) => processesOf(choice.shape, undefined)[1]?.config['listen'])
  expect(listens.filter((listen) => listen !== undefined)).toEqual([{ metrics: `127.0.0.1:${port}` }])
})

test('a port that another program or the cluster itself uses is left alone', async () => {
  const port = await freePort()
  expect((await withDefaultMetrics({ ...shape, port }, port)).shape.metricsPort).toBeUndefined()
  const server = createServer().listen(port, '127.0.0.1')
  await once(server, 'listening')
  expect((await withDefaultMetrics(shape, port)).shape).toEqual(shape)
  server.close()
})
