/** Which parts `.ci/run --full` runs with `--for` and `--since`, and what `--list` shows. */
import { expect, test } from 'vitest'
import { PASS, RECORD, repository } from './repository.ts'

const HOUR = ['--full', '--for', '1h']

/** The name, state and expected seconds of each part that `--list` prints. */
function rowsOf({ output }: { output: string }): string[] {
  return [...output.matchAll(/^(\w+) +(.*?) +~(\d+) s /gm)].map(([, ...columns]) => columns.join(' | '))
}

test('--for runs the most out-of-date parts first, and repeats no result of the current code', async () => {
  // Each seed differs, which is no change of the command.
  const command = `${PASS} # $SEED`
  const names = ['current', 'red', 'near', 'far', 'lost', 'aside', 'edited', 'failed', 'fresh']
  const parts = Object.fromEntries(names.map((name) => [name, command]))
  const { run, git, change, write, record } = repository(parts)
  const far = change()
  const aside = change()
  git('reset', '--hard', far)
  write('other', '')
  const near = change()
  await run('--full', '--part', 'near')
  const head = change()
  const passed = { ...record()['near'], seconds: 10 }
  const entries = {
    current: { ...passed, commit: head },
    red: { ...passed, commit: head, result: 'failed' },
    near: passed,
    far: { ...passed, commit: far },
    lost: { ...passed, commit: 'f'.repeat(40) },
    aside: { ...passed, commit: aside },
    edited: { ...passed, commit: head, commandHash: 'other' },
    failed: { ...passed, result: 'failed', seconds: 50 },
  }
  write(RECORD, JSON.stringify(entries))

  const at = (commit: string) => `at ${commit.slice(0, 8)}`
  expect(rowsOf(await run('--full', '--list'))).toEqual([
    `current | passed ${at(head)}, this code | 11`,
    `red | failed ${at(head)}, this code | 33`,
    `near | passed ${at(near)}, 1 behind | 11`,
    `far | passed ${at(far)}, 2 behind | 11`,
    'lost | passed at ffffffff, not in this history | 11',
    `aside | passed ${at(aside)}, not in this history | 11`,
    `edited | passed ${at(head)}, command changed | 33`,
    `failed | failed ${at(near)}, 1 behind | 50`,
    'fresh | never ran | 33',
  ])
  const order = ['fresh', 'failed', 'edited', 'lost', 'aside', 'far', 'near']
  expect(rowsOf(await run(...HOUR, '--list')).map((row) => row.split(' ')[0])).toEqual(order)
  const output = expect.stringContaining('8 of 9 parts.\nFailed on this code: red.')
  expect(await run(...HOUR)).toMatchObject({ code: 0, ran: order, output })
})

test('a failed part fails the run and does not stop it', async () => {
  const { run, commit } = repository({ a: 'false', b: PASS })
  commit()
  expect(await run(...HOUR)).toMatchObject({ code: 1, ran: ['a', 'b'] })
})

test('a change that was reverted outdates no result', async () => {
  const { run, git, commit, change } = repository({ a: PASS })
  commit()
  await run('--full')
  commit()
  git('revert', '--no-edit', change())
  expect((await run(...HOUR)).ran).toEqual([])
})

test('a part that does not fit leaves its time to others, and the plan follows the time that is left', async () => {
  const expecting = (minutes: number) => ({ command: PASS, secondsMax: 3 * 60 * minutes })
  const parts = { a: expecting(1), huge: expecting(91), b: expecting(80), c: expecting(20) }
  const { run, commit, stepClock } = repository(parts)
  stepClock(30 * 60)
  commit()
  const args = ['--full', '--for', '1h30m']
  expect(rowsOf(await run(...args, '--list'))).toEqual(['a | never ran | 60', 'b | never ran | 4800'])
  expect(await run(...args)).toMatchObject({ code: 0, ran: ['a', 'c'] })
})

test('a part that the end of the time cuts short keeps its result, and is planned with more time', async () => {
  const { run, change, write, record, stepClock } = repository({
    a: { command: `test -f slow.log && sleep 1000; ${PASS}`, secondsMax: 1000 },
  })
  stepClock(60)
  change()
  await run('--full')
  const passed = { ...record()['a'], seconds: 0 }
  write(RECORD, JSON.stringify({ a: passed }))
  change()
  write('slow.log', '')
  const output = expect.stringMatching(/a was cut short[^]*\n0 passed, 0 failed\n$/)
  expect(await run('--full', '--for', '1s')).toMatchObject({ code: 0, ran: ['a'], output })
  expect(record()).toEqual({ a: { ...passed, cutShortSeconds: 60 } })
  expect(rowsOf(await run('--full', '--list', '--for', '89s'))).toEqual([])
  expect(rowsOf(await run('--full', '--list', '--for', '1m30s'))).toHaveLength(1)
})

test('--since without --for runs lanes side by side', async () => {
  const { run, commit } = repository({ a: { lane: 'x', command: PASS }, b: { lane: 'y', command: PASS } })
  const { output } = await run('--full', '--since', commit())
  expect(output.match(/(?<=^=== )\w+(?::| passed)/gm)?.slice(0, 2)).toEqual(['a:', 'b:'])
})

test('--since accepts a pass at or after a commit, and with --list exits with 0 only if every part has one', async () => {
  const { run, commit, change } = repository({ before: PASS, at: PASS, after: PASS })
  change()
  await run('--full', '--part', 'before')
  change()
  await run('--full', '--part', 'at')
  // The candidate changes only the record, so the pass of `at` is a pass of its code.
  const since = ['--full', '--since', commit()]
  change()
  await run('--full', '--part', 'after')
  change()
  expect(await run(...since, '--list')).toMatchObject({ code: 1, output: expect.stringContaining('2 of 3') })
  expect(await run(...since)).toMatchObject({ code: 0, ran: ['before'] })
  expect(await run(...since, '--list')).toMatchObject({ code: 0, output: expect.stringContaining('3 of 3') })
})

test('a bad time or commit is refused before anything runs', async () => {
  const { run, git, change } = repository({ a: PASS })
  const [kept, dropped] = [change(), change()]
  git('reset', '--hard', kept)
  const refusals = [
    ...['', '2', '0s', '1.5h', '30m1h', '1d'].map((time) => ['--for needs a time', '--full', '--for', time]),
    ...['nothing', dropped].map((commit) => ['--since needs a commit', '--full', '--since', commit]),
    ['exclude each other', '--full', '--changed', '--since', 'HEAD'],
    ['need --full', '--changed'],
    ['need --full', '--for', '2h'],
    ['need --full', '--since', 'HEAD'],
  ]
  for (const [reason = '', ...args] of refusals) {
    const errors = expect.stringContaining(reason)
    expect(await run(...args), args.join(' ')).toMatchObject({ code: 64, ran: [], errors })
  }
})

test('a part whose inputs are unchanged keeps its old result, and runs again for a release', async () => {
  const { run, git, commit, change, record } = repository({ any: PASS, sim: PASS, compose: PASS })
  const first = change('src/ops/deploy/plan.ts')
  await run('--full')
  const candidate = change('src/raft/log.ts')
  expect((await run('--full', '--changed')).ran).toEqual(['any', 'sim'])
  change('README.md')
  expect((await run(...HOUR)).ran).toEqual(['any'])
  expect(record()).toMatchObject({ sim: { commit: candidate }, compose: { commit: first } })
  expect((await run('--full', '--since', candidate)).ran).toEqual(['compose'])
  git('mv', 'src/ops/deploy/plan.ts', 'src/raft')
  commit()
  expect((await run('--full', '--changed')).ran).toEqual(['any', 'sim', 'compose'])
})

test('only the bugs in changed sources are planted again, which counts neither for a release nor after a failure', async () => {
  const command =
    'plant() { echo -n $2 >files.log; echo $((2 - $#)) passed, 0 failed; test ! -f miss.log; }; plant'
  const { run, change, read, write, record } = repository({ 'mutants-1': command })
  const planted = async (...args: string[]) => {
    write('files.log', 'no run')
    await run('--full', ...args)
    return read('files.log') || 'all'
  }
  const whole = change()
  expect(await planted('--changed')).toBe('all')
  change('src/a.ts')
  change('src/b.ts')
  expect(await planted('--changed')).toBe('src/a.ts,src/b.ts')
  const candidate = change('src/c.ts')
  expect([await planted('--changed'), await planted('--changed')]).toEqual(['src/c.ts', 'no run'])
  expect(record()['mutants-1']).toMatchObject({ result: 'passed', commit: whole, changesPassedAt: candidate })
  expect(await planted('--since', candidate, '--resume')).toBe('all')

  write('miss.log', '')
  const failed = change('src/a.ts')
  expect(await planted('--changed')).toBe('src/a.ts')
  expect(record()['mutants-1']).toMatchObject({ result: 'failed', commit: failed })
  change('README.md')
  expect(await planted('--changed')).toBe('all')
})
