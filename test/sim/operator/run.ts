/** `npm run sim -- --ring operator`: searches for a sequence of commands and faults that breaks an invariant. */
import { parseArgs } from 'node:util'
import { SeedRange } from '../runner/seed-range.ts'
import { STARTS } from './choices.ts'
import { kindOf, Search } from './search.ts'
import type { Failure } from './sequence.ts'
import { DRAWN_SITE_STARTS, SITE_STARTS } from './sites/choices.ts'
import { enumerateScope, HISTORIES } from './small-scope.ts'

const ALL_STARTS = [...Object.keys(STARTS), ...Object.keys(SITE_STARTS)]

const HELP = `npm run sim -- --ring operator [options]

  --depth N       enumerates all sequences of up to N steps; an interruption counts as a step (1)
  --seeds N       then draws N longer sequences (100)
  --site-depth N  enumerates all orders of up to N site events, and shorter ones with more hosts or rarer events (3)
  --site-seeds N  then draws N longer sequences of site events (20)
  --scope N       then proves the table in every Nth world of one group at two sites; 0 in none (0)
  --seconds S     draws for at least this time, or until a seed fails, each kind of sequence whose number is not 0
  --first F       the first seed (1)
  --start NAME    enumerates only from this start; can be repeated: ${ALL_STARTS.join(', ')}
  --step WORDS    replays these steps from the start instead, and then follows the advice; can be repeated`

/** Returns the exit code. */
export async function runOperator(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ring: { type: 'string' },
      depth: { type: 'string', default: '1' },
      seeds: { type: 'string', default: '100' },
      'site-depth': { type: 'string', default: '3' },
      'site-seeds': { type: 'string', default: '20' },
      scope: { type: 'string', default: '0' },
      seconds: { type: 'string', default: '0' },
      first: { type: 'string', default: '1' },
      start: { type: 'string', multiple: true, default: ALL_STARTS },
      step: { type: 'string', multiple: true },
      help: { type: 'boolean', default: false },
    },
  })
  if (values.help) {
    console.log(HELP)
    return 0
  }
  for (const name of ['depth', 'seeds', 'site-depth', 'site-seeds', 'scope', 'seconds', 'first'] as const)
    if (!/^\d+$/.test(values[name])) throw new Error(`--${name} takes a whole number`)
  using search = new Search()
  const kinds = new Set<string>()
  let failedCount = 0
  const report = async (failure: Failure | undefined): Promise<void> => {
    if (failure === undefined) return
    failedCount++
    if (kinds.size < kinds.add(kindOf(failure)).size) console.log(failureText(await search.shrink(failure)))
  }
  if (values.step !== undefined) {
    search.count++
    await report(await search.replay(values.start[0] ?? '', values.step))
  } else {
    for (const start of values.start) {
      const { fewerSteps } = SITE_STARTS[start] ?? {}
      const depth =
        fewerSteps === undefined ? Number(values.depth) : Number(values['site-depth']) - fewerSteps
      if (depth <= 0) continue
      const { count, stateCount } = search
      for await (const failure of search.enumerate(start, depth)) await report(failure)
      console.log(
        `${start}: ${search.count - count} sequences of up to ${depth} steps, to ${search.stateCount - stateCount} states`,
      )
    }
    for (const history of values.scope === '0' ? [] : Object.keys(HISTORIES)) {
      const { count } = search
      for await (const failure of enumerateScope(search, history, Number(values.scope))) await report(failure)
      console.log(`${history}: ${search.count - count} worlds of one group at two sites`)
    }
    const [first, seconds] = [Number(values.first), Number(values.seconds)]
    const draws = [
      { count: Number(values.seeds), starts: Object.keys(STARTS) },
      { count: Number(values['site-seeds']), starts: DRAWN_SITE_STARTS },
    ].filter(({ count }) => count > 0)
    const range = new SeedRange({ first, seconds, count: Math.max(0, ...draws.map(({ count }) => count)) })
    for (let seed = range.take(); seed !== undefined && draws.length > 0; seed = range.take()) {
      const failedBefore = failedCount
      for (const { count, starts } of draws)
        if (seconds > 0 || seed < first + count) await report(await search.draw(seed, starts))
      range.finish(seed, failedCount === failedBefore)
    }
  }
  console.log(`${search.count - failedCount} passed, ${failedCount} failed`)
  return failedCount === 0 && search.count > 0 ? 0 : 1
}

export function failureText({ start, steps, violation, story }: Failure): string {
  const replay = [`--start '${start}'`, ...steps.map((step) => `--step '${step}'`)].join(' ')
  return [`FAIL ${violation}`, ...story, `npm run sim -- --ring operator ${replay}`].join('\n  ')
}
