/** Runs one program on two builds at the same time, and compares what it observes. */
import type { Build } from './builds.ts'
import { compare, type Difference, type Verdict } from './compare.ts'
import { type Program, Run } from './run.ts'

export async function runSideBySide<Correction extends Difference>(
  program: Program,
  release: Build,
  newer: Build,
  corrections: readonly Correction[],
): Promise<Verdict<Correction>> {
  const observe = (build: Build, brokerBuild: Build) => Run.observe(program, { release, build, brokerBuild })
  const runs = {
    'newer build': observe(newer, newer),
    ...(program.isCrosswise && {
      'newer client, older broker': observe(newer, release),
      'older client, newer broker': observe(release, newer),
    }),
  }
  const baseline = observe(release, release)
  // Every run stops its processes before a failure is reported.
  await Promise.allSettled([baseline, ...Object.values(runs)])
  const released = await baseline
  if (Object.keys(released).length === 0) throw new Error(`the program "${program.name}" observed nothing`)
  const observed = await Promise.all(
    Object.entries(runs).map(async ([name, run]) => [name, await run] as const),
  )
  return compare(released, Object.fromEntries(observed), corrections)
}
