/** Every program observes the same on a release and on this build, apart from additions and corrected results. */
import { describe, expect, test } from 'vitest'
import { newerBuild, olderVersions, releasedBuild } from './builds.ts'
import { releaseWithLine } from './changelog.ts'
import { CORRECTED } from './corrected.ts'
import { PROGRAMS } from './programs/all.ts'
import { runSideBySide } from './side-by-side.ts'
import { isAtLeast } from './version.ts'

test('each correction belongs to a program', () => {
  const names = PROGRAMS.map(({ name }) => name)
  expect(CORRECTED.filter(({ observation }) => !names.includes(observation.split(':')[0] ?? ''))).toEqual([])
})

describe.each(olderVersions())('a program of %s keeps working', (version) => {
  for (const program of PROGRAMS.filter(({ since = version }) => isAtLeast(version, since))) {
    test(program.name, async () => {
      const newer = newerBuild()
      const corrections = CORRECTED.filter(
        ({ observation, releases, changelog }) =>
          observation.startsWith(`${program.name}: `) &&
          releases.includes(version) &&
          isAtLeast(newer.version, releaseWithLine(changelog)),
      )
      const verdict = await runSideBySide(program, releasedBuild(version), newer, corrections)
      expect(verdict).toEqual({ breaks: [], unused: [] })
    })
  }
})
