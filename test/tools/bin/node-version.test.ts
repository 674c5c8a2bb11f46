/** The launchers accept exactly the versions of Node that package.json names. */
import { createRequire } from 'node:module'
import { expect, test } from 'vitest'

const { nodeFault } = createRequire(import.meta.url)('../../../bin/node-version.cjs') as {
  nodeFault: (version: string) => string
}

test.each(['26.0.0', '26.15.1', '27.0.0', '100.0.0'])('Node %s is accepted', (version) => {
  expect(nodeFault(version)).toBe('')
})

test.each(['8.17.0', '20.20.2', '22.22.3', '24.0.0', '25.9.0'])('Node %s is refused', (version) => {
  expect(nodeFault(version)).toBe(`dledger needs Node 26 or newer, this is ${version}: see nodejs.org`)
})
