/** The cases of an interrupted switch that test/sim/cases/interrupted-switch.slow.test.ts does not reach. */
import { expect, test } from 'vitest'
import { interruptedSwitch } from '../../../../src/health/status/verdict/interrupted-switch.ts'
import { judgeGroup } from '../../../../src/health/status/verdict/status-verdict.ts'
import { down, up } from '../../../cli/made-up.ts'

const members = [1, 2, 3, 4].map((id) => ({
  id,
  clientEndpoint: `h${id}:2`,
  ...(id <= 3 ? { site: 'east', role: 'leaving' } : { site: 'west', role: 'voter' }),
}))
const JOINT = { stage: 'joint', index: 10, formerIds: [1, 2, 3], targetIds: [4] }
const STATES = {
  joint: { siteSwitch: JOINT },
  final: { siteSwitch: { ...JOINT, stage: 'final', index: 11 } },
  led: { siteSwitch: JOINT, leaderId: 1 },
  before: { siteSwitch: { stage: 'none' }, lastIndex: 9 },
  abandoning: { siteSwitch: { stage: 'none' }, lastIndex: 11 },
  abandoned: { siteSwitch: { stage: 'none' }, lastIndex: 11, commitIndex: 11 },
}
const factsOf = (text: string) =>
  text.split(' ').map((name, at) => {
    const common = { role: 'follower', leaderId: 0, lastIndex: 10, commitIndex: 9, members }
    return name === '-' ? down(at + 1) : up(at + 1, { ...common, ...STATES[name] })
  })

test.each([
  ['- joint before -', 'fail-over-to-target'],
  ['joint joint - -', 'fail-over-to-target'],
  ['- - - joint', 'ask-former-site'],
  ['- - final -', 'ask-former-site'],
  ['- joint abandoning -', 'ask-former-site'],
  ['- led led -', 'wait'],
  ['joint before before -', 'wait'],
  ['- joint abandoned -', undefined],
  ['joint joint joint final', undefined],
])('the remedy for "%s" is %s', (text, remedy) => {
  expect(interruptedSwitch(factsOf(text))?.remedy).toBe(remedy)
})

test.each([
  ['joint joint joint -', 'site failover conf --to west --broker-group broker-0 --accept-data-loss'],
  ['- - - joint', 'status -e h1:2,h2:2,h3:2'],
])('the first advice for "%s" is %s, and none is a forced recovery', (text, command) => {
  const { advice } = judgeGroup({ group: 'broker-0', members: factsOf(text) })
  expect(advice[0]).toContain(command)
  expect(advice.join()).not.toMatch(/member (recover|replace)/)
})
