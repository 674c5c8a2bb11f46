import { expect, test } from 'vitest'
import { firstRecord } from '../../../src/ops/record/deployment-record.ts'
import { ownRecord } from '../../../src/ops/record/own-record.ts'

function fileOf(hosts: string): string {
  return `{version: 1, cluster: c, security: open, hostSets: [{hosts: [${hosts}], groups: [{name: g}]}]}`
}

test('a new directory adopts the record of a host only if it lists that host', () => {
  const directory = {
    path: 'conf',
    file: fileOf('a'),
    saved: undefined,
    hostDirectories: [],
    hasFounded: false,
  }
  const records = new Map([['x', firstRecord('other', 'r', fileOf('x'))]])
  expect(ownRecord(directory, ['a'], records)).toBeUndefined()
  expect(ownRecord(directory, ['a', 'x'], records)).toMatchObject({ lineage: 'other' })
})
