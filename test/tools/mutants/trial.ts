/** Searches for a test that kills a mutant: one that fails with the bug and passes without it. */
import type { Selection } from './tests-of.ts'
import type { Verdict } from './verdict.ts'

export type Outcome =
  | { readonly type: 'killed'; readonly killer: Selection; readonly error: string }
  | { readonly type: 'survived'; readonly reason: string }

export type RunTests = (selection: Selection) => Promise<Verdict>

export async function trial(
  selections: readonly Selection[],
  withBug: RunTests,
  withoutBug: RunTests,
): Promise<Outcome> {
  let reason = 'no test failed'
  for (const selection of selections) {
    const verdict = await withBug(selection)
    if (verdict.type === 'broken') return { type: 'survived', reason: verdict.reason }
    if (verdict.type === 'error') reason = verdict.reason
    if (verdict.type !== 'failed') continue
    // A test that depends on earlier tests of its file passes only in the whole selection.
    for (const killer of [{ file: selection.file, name: verdict.test }, selection]) {
      if ((await withoutBug(killer)).type === 'passed')
        return { type: 'killed', killer, error: verdict.error }
    }
    reason = `${selection.file} > ${verdict.test} does not pass without the mutant either`
  }
  return { type: 'survived', reason }
}
