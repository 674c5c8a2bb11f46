/** Each corrected result names its releases and its item in the changelog. */
import { expect, test } from 'vitest'
import { RELEASES } from '../../../harness/releases.ts'
import { releaseWithLine } from './changelog.ts'
import { CORRECTED } from './corrected.ts'
import { isAtLeast } from './version.ts'

test('a later release announces each correction in the changelog', () => {
  const unannounced = CORRECTED.filter(({ releases, changelog }) =>
    releases.some((version) => isAtLeast(version, releaseWithLine(changelog))),
  )
  expect(unannounced).toEqual([])
})

test('each correction names published releases', () => {
  const published = RELEASES.map(({ version }) => version)
  const faulty = CORRECTED.filter(
    ({ releases }) => releases.length === 0 || releases.some((one) => !published.includes(one)),
  )
  expect(faulty).toEqual([])
})

test('a line that the changelog lacks is an error', () => {
  expect(() => releaseWithLine('No release says this.')).toThrow('CHANGELOG.md')
})
