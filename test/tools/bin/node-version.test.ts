/** The launchers accept exactly the versions of Node that have `zlib.crc32`. */
import { createRequire } from 'node:module'
import { expect, test } from 'vitest'

const { nodeFault } = createRequire(import.meta.url)('../../../bin/node-version.cjs') as {
  nodeFault: (version: string) => string
}

test.each(['20.15.0', '20.20.2', '22.2.0', '22.22.3', '23.0.0', '24.0.0'])(
  'Node %s is accepted',
  (version) => {
    expect(nodeFault(version)).toBe('')
  },
)

test.each([
  ['8.17.0', '20.15.0'],
  ['18.20.4', '20.15.0'],
  ['20.14.0', '20.15.0'],
  ['21.7.3', '22.2.0'],
  ['22.0.0', '22.2.0'],
  ['22.1.0', '22.2.0'],
])('Node %s is refused, and the next supported version is %s', (version, next) => {
  expect(nodeFault(version)).toBe(`dledger needs Node ${next} or newer, this is ${version}: see nodejs.org`)
})
