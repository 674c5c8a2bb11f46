/** What can be checked of the package and the Helm chart without running npm or Helm. */
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { manifestHeader } from '../../scripts/manifest.mjs'
import { PROGRAM_VERSION } from '../../src/observe/version.ts'
import { REFERENCE_PATH, withCurrentTables } from '../suites/kubernetes/reference.ts'
import { textOf } from '../support/tree.ts'

test('the Kubernetes manifest was rendered from the current chart; if not, run "npm run manifest"', () => {
  const header = manifestHeader()
  expect(textOf('deploy/kubernetes/dledger.yaml').slice(0, header.length)).toBe(header)
})

test('the chart knows the current configuration keys; if not, run "npm run generate"', () => {
  expect(textOf(REFERENCE_PATH)).toBe(withCurrentTables())
})

test('the chart has the version of the package', () => {
  expect(parse(textOf('deploy/helm/dledger/Chart.yaml'))).toMatchObject({
    version: PROGRAM_VERSION,
    appVersion: PROGRAM_VERSION,
  })
})

test('the package bundles every dependency but lz4-napi, which names an exact version of each binary', () => {
  const { dependencies, bundleDependencies } = JSON.parse(textOf('package.json'))
  expect(Object.keys(dependencies).filter((name) => !bundleDependencies.includes(name))).toEqual(['lz4-napi'])
  const lz4 = JSON.parse(textOf('package-lock.json')).packages['node_modules/lz4-napi']
  const versions = Object.values({ ...lz4.dependencies, ...lz4.optionalDependencies })
  expect(new Set(versions)).toEqual(new Set([dependencies['lz4-napi']]))
})
