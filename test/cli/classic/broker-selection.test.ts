import { Command } from 'commander'
import { expect, test } from 'vitest'
import { type FoundGroup, selectCluster } from '../../../src/cli/classic/broker-selection.ts'
import { addMqadminCommands } from '../../../src/cli/classic/mqadmin-commands.ts'

const found = (group: string, clusterName: string): FoundGroup => ({ group, clusterName, members: [] })
const GROUPS = [found('a', 'east'), found('b', 'west'), found('c', 'east')]

test.each([
  ['clusterList', ['-c', 'east'], { clusterName: 'east' }],
  ['brokerStatus', ['-c', 'east'], { clusterName: 'east' }],
  ['topicStatus', ['-c', 'east'], { cluster: 'east' }],
  ['topicList', ['-c'], { clusterModel: true }],
])('%s takes -c as mqadmin does', (name, flags, options) => {
  const program = new Command()
  addMqadminCommands(program)
  const command = program.commands.find((one) => one.name() === name)
  expect(command?.parseOptions(flags)).toEqual({ operands: [], unknown: [] })
  expect(command?.opts()).toEqual(options)
})

test('a cluster name selects its broker groups', () => {
  expect(selectCluster(GROUPS, 'east').map(({ group }) => group)).toEqual(['a', 'c'])
  expect(selectCluster(GROUPS, undefined)).toEqual(GROUPS)
})

test('an unknown cluster name is refused with the cause', () => {
  expect(() => selectCluster(GROUPS, 'north')).toThrow('no cluster "north", only east, west')
  expect(() => selectCluster([found('a', '')], 'east')).toThrow('give --namesrv')
})
