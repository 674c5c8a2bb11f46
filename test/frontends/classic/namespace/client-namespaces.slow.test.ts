import { expect, test } from 'vitest'
import { CLASSIC_ISOLATION_OFF } from '../../../../src/base/attributes/settings.ts'
import { SERVED_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { SettingsOperations } from '../../../../src/broker/settings/settings-operations.ts'
import { ClientNamespaces } from '../../../../src/frontends/classic/namespace/client-namespaces.ts'
import { requestKey, SimBroker } from '../../../support/simulated/sim-broker.ts'

test('status names the clients whose namespace is ignored, until the operator isolates them', async () => {
  const sim = await SimBroker.start({ namespaces: { isolate: true, isolateClassic: false } })
  const namespaces = new ClientNamespaces(sim.broker, { isKnown: true }, sim.clock)
  expect(namespaces.resolve('live', 'h1')).toBe('')
  expect(namespaces.notes()).toEqual([
    { code: 'ignored-namespaces', text: expect.stringContaining('("live" at h1)') },
  ])
  await sim.finish(
    new SettingsOperations(sim.broker).change(requestKey(), [{ ...CLASSIC_ISOLATION_OFF, value: 1 }], false),
  )
  expect([namespaces.resolve('live', 'h1'), namespaces.notes()]).toEqual(['live', []])
})

test('the note is bounded, and ends when the clients have left', async () => {
  const sim = await SimBroker.start({ namespaces: { isolate: false } })
  const namespaces = new ClientNamespaces(sim.broker, { isKnown: true }, sim.clock)
  for (let at = 10; at < 100; at++) namespaces.resolve('live', `h${at}`)
  expect(namespaces.notes()[0]?.text).toContain('h29 and more)')
  sim.clock.advance(121_000)
  expect(namespaces.notes()).toEqual([])
})

test('a member that is catching up does not guess whether a namespace applies', async () => {
  const sim = await SimBroker.start()
  const namespaces = new ClientNamespaces(sim.broker, { isKnown: false }, sim.clock)
  expect(() => namespaces.resolve('live', 'h1')).toThrow('catching up')
})

test('a follower that replays a lower level does not isolate a client yet', async () => {
  const { broker, clock } = await SimBroker.start({ namespaces: { isolate: true } })
  const replaying = { settings: broker.settings, machine: { level: SERVED_LEVEL - 1 } }
  const namespaces = new ClientNamespaces(replaying, { isKnown: true }, clock)
  expect(() => namespaces.resolve('live', 'h1')).toThrow(expect.objectContaining({ code: 'BUSY' }))
})
