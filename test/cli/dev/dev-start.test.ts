/** The addresses and the welcome of a development cluster. */
import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { expect, onTestFinished, test, vi } from 'vitest'
import { parseHost } from '../../../src/cli/dev/dev-options.ts'
import { welcomeText } from '../../../src/cli/dev/dev-texts.ts'
import { PORT_KEYS, withFreePorts } from '../../../src/ops/dev/default-ports.ts'
import { type DevShape, processesOf } from '../../../src/ops/dev/dev-plan.ts'

const SHAPE: DevShape = { nodes: 3, port: 8081, namesrvPort: 9876, peerPort: 2000, isEphemeral: true }

test.each(['0.0.0.0', '::1', 'localhost', 'Broker-1.example'])('--host accepts %s', (host) => {
  expect(parseHost(host)).toBe(host)
})

test('the highest block of random ports ends at a valid port', async () => {
  let firstMax = Infinity
  const draw = vi.spyOn(crypto, 'randomInt').mockImplementation((_start, end) => {
    firstMax = end - 1
    throw new Error('stopped before a port is bound')
  })
  syncBuiltinESMExports()
  onTestFinished(() => {
    draw.mockRestore()
    syncBuiltinESMExports()
  })
  await expect(withFreePorts(SHAPE, PORT_KEYS)).rejects.toThrow('stopped before')
  expect(firstMax + SHAPE.nodes * PORT_KEYS.length - 1).toBeLessThanOrEqual(65_535)
})

test('the welcome suggests killing the leader only if the leader has its own process', () => {
  const facts = { version: '1', folder: 'data', caPath: 'ca.crt', topic: 'hello', ms: 1, windows: false }
  const [single, three] = [{ ...SHAPE, nodes: 1 }, SHAPE].map((shape) => {
    const processes = processesOf(shape, undefined).map(({ name }, at) => ({ name, pid: 100 + at }))
    return welcomeText({ ...facts, shape, processes, leaderId: 1 })
  })
  expect(single).not.toContain('kills the leader')
  expect(three).toContain('kills the leader, member 1')
})
