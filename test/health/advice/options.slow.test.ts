/** The options of the rows that depend on their evidence or on the command's flags. */
import { expect, test } from 'vitest'
import type { Option } from '../../../src/health/advice/next-step.ts'
import { type Asked, REPEAT } from '../../../src/health/advice/options.ts'
import type { Situation, Verb } from '../../../src/health/advice/situation.ts'
import { ruling } from '../../../src/health/advice/table.ts'

function optionsOf(verb: Verb, situation: Situation, asked: Partial<Asked> = {}): readonly Option[] {
  return ruling({ directory: 'conf', absences: {}, ...asked, verb }, [situation])?.advice.options ?? []
}

test('a restore that would leave a second cluster advises a pull only if the file has dropped hosts', () => {
  const conditionsWith = (droppedHosts: string[]): unknown[] =>
    optionsOf('restore', {
      lineage: { is: 'second-cluster', fact: '', hosts: ['x'], units: ['unit'], droppedHosts },
    }).map(({ condition }) => condition)
  expect(conditionsWith(['x'])).toEqual(['the directory is an older copy', 'those members are obsolete'])
  expect(conditionsWith([])).toEqual(['those members are obsolete'])
})

test('after a group without a backup is given up, a restore is repeated only if it was for all groups', () => {
  const member = { unit: 'unit', config: 'file', data: 'data' }
  const situation: Situation = { plan: { is: 'no-backup', fact: '', group: 'g', hosts: ['a'], member } }
  const lastStepFor = (group: string | undefined): unknown =>
    optionsOf('restore', situation, { group })
      .find(({ condition }) => condition === 'the group is to be given up')
      ?.steps.at(-1)
  expect(lastStepFor(undefined)).toEqual(REPEAT)
  expect(lastStepFor('g')).toMatchObject({ type: 'run', command: 'deploy', operands: ['conf'] })
})

test('an unfinished failover is advised once, and only a failover to the other site is a loss', () => {
  const options = optionsOf('deploy', {
    need: { is: 'leader', fact: '' },
    journal: { is: 'failover', fact: '', site: 'west', failovers: [{ to: 'west' }, { to: 'east' }] },
  })
  expect(options).toMatchObject([
    { steps: [{ command: 'site failover', flags: { to: 'west' } }] },
    { steps: [{ command: 'site failover', flags: { to: 'east' } }] },
  ])
  expect(options.map(({ losesData }) => losesData)).toEqual([undefined, true])
})
