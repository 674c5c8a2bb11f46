/** `.ci/run` in a small repository whose parts are shell commands. */
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { eventually } from '../../../harness/wait.ts'
import { PASS, repository } from './repository.ts'

test('every part runs after a failure, and the report ends with the slowest files, the parts and the failures', async () => {
  const keepLog = 'mkdir $KEPT_LOGS; touch $KEPT_LOGS/member.log'
  const time = (file: string, seconds: number) => `echo '${JSON.stringify({ file, seconds })}' >>$TEST_TIMES`
  const { root, run } = repository({
    bad: `${keepLog}; ${time('quick', 1)}; printf ' FAIL  a > b\\nError: c\\nnoise\\n  Tests  2 failed | 3 passed (5)\\n' >&2; exit 1`,
    good: `${keepLog}; ${time('slow', 9)}; ${PASS}`,
  })
  const { output, code } = await run()
  expect(code).toBe(1)
  expect(output).toMatch(/9 s {2}slow\n +1 s {2}quick\n[^]* bad +FAILED\n.* good +ok\n/)
  expect(output).toMatch(
    /bad ended with code 1\. .*ci-runs\/\w+\/bad\n +FAIL {2}a > b\n +Error: c\n\n5 passed, 2 failed\n$/,
  )
  const kept = readdirSync(join(root, 'ci-runs'), { recursive: true, encoding: 'utf8' })
  expect(kept.filter((name) => name.endsWith('member.log'))).toEqual([expect.stringContaining('bad/logs')])
})

test('the report has the place of each failed assertion and the start of its difference', async () => {
  const first = `echo + before; printf ' FAIL  a\\nError: b\\n  same\\n- done\\n+ waiting\\n ❯ a.ts:1:2\\n⎯⎯\\n+ after\\n'`
  const second = `printf ' FAIL  c\\nError: d\\n'; seq -f '+ %g' 50; printf ' ❯ c.ts:3:4\\n ❯ caller.ts:5:6\\n'`
  const { output } = await repository({ bad: `${first}; ${second}; exit 1` }).run()
  const report = output.slice(output.lastIndexOf('bad ended')).replace(/\n +/g, '|')
  expect(report).toContain('bad|FAIL  a|Error: b|- done|+ waiting|❯ a.ts:1:2|FAIL  c|Error: d|+ 1|')
  expect(report).toContain('|+ 12|❯ c.ts:3:4\n')
})

test('the report has the start of a received text that vitest prints without a difference', async () => {
  const texts = `- Expected:\\n/a/\\n\\n+ Received:\\n"b\\n  warn c"\\n`
  const { output } = await repository({
    bad: `printf ' FAIL  a\\nError: b\\n${texts} ❯ a.ts:1:2\\n  1| code\\n'; exit 1`,
  }).run()
  const report = output.slice(output.lastIndexOf('bad ended')).replace(/\n +/g, '|')
  expect(report).toContain('Error: b|- Expected:|/a/|+ Received:|"b|warn c"|❯ a.ts:1:2\n')
})

test('a part fails if it runs no test, skips one, hides a failure, crashes or exceeds its time', async () => {
  const { output } = await repository({
    silent: 'true',
    empty: 'echo 0 passed, 0 failed',
    skipping: 'echo "  Tests  1 passed | 1 skipped (2)"',
    hiding: 'echo 1 passed, 1 failed',
    crashing: `${PASS}; exit 3`,
    hanging: { command: 'sleep 1000', secondsMax: 0.1 },
    lint: { command: 'false', isStatic: true },
    types: { command: 'true', isStatic: true },
  }).run()
  expect(output.match(/^.*(?=\. Output and logs)/gm)).toEqual([
    'silent ran no test',
    'empty ran no test',
    'skipping reported failed or skipped tests',
    'hiding reported failed or skipped tests',
    'crashing ended with code 3',
    'hanging exceeded its limit of 0.1 s',
    'lint ended with code 1',
  ])
  expect(output).toMatch(/\n5 passed, 7 failed\n$/)
})

test('--resume repeats only the parts that have not passed on the same files in the same kind of run', async () => {
  const { run, write } = repository({ test: PASS, b: `test -f fixed.log && ${PASS}` })
  write('source', 'one')
  expect((await run()).output).not.toContain('set up')
  write('fixed.log', '')
  const output = expect.stringMatching(/^set up[^]*\n4 passed, 0 failed\n$/)
  expect(await run('--resume')).toMatchObject({ ran: ['b'], code: 0, output })
  expect((await run('--part', 'b')).ran).toEqual(['b'])
  expect((await run('--resume', '--full')).ran).toEqual(['test', 'b'])
  write('source', 'two')
  expect((await run('--resume')).ran).toEqual(['test', 'b'])
})

test('--resume repeats a part whose command has changed with the environment', async () => {
  const { run, write } = repository({})
  write(
    'scripts/ci/parts.mjs',
    `export const partsOf = (_, seed) => [{ name: 'a', secondsMax: 100, command: '${PASS} #' + seed }]`,
  )
  onTestFinished(() => void vi.unstubAllEnvs())
  for (const seed of ['1', '2']) {
    vi.stubEnv('PROPERTY_SEED', seed)
    expect(await run('--resume')).toMatchObject({ code: 0, ran: ['a'] })
  }
})

test('the result of a part is not kept if the files changed while it ran', async () => {
  const { root, run } = repository({ a: `touch edited; ${PASS}` })
  await run()
  rmSync(join(root, 'edited'))
  expect((await run('--resume')).ran).toEqual(['a'])
})

test('an interrupted run fails, reports what did not run, and can be resumed', async () => {
  const b = `trap 'exit 0' TERM; ${PASS}; test -f begun.log || { touch begun.log; while :; do sleep 0.1; done; }`
  const { root, run, start } = repository({ a: PASS, b: { command: b, secondsMax: 1000 }, c: PASS })
  const { child, ended } = start()
  await eventually(() => expect(existsSync(join(root, 'begun.log'))).toBe(true))
  child.kill('SIGINT')
  const output = expect.stringMatching(/ b +NOT FINISHED.*\n.* c +NOT FINISHED/)
  expect(await ended).toMatchObject({ code: 1, ran: ['a', 'b'], output })
  expect(await run('--resume')).toMatchObject({ code: 0, ran: ['b', 'c'] })
})

test('lanes run side by side, and a part without a lane runs alone', async () => {
  const { output } = await repository({
    first: PASS,
    a: { lane: 'x', command: `until ls ci-runs/*/c/result.json; do sleep 0.05; done; ${PASS}` },
    b: { lane: 'x', command: PASS },
    c: { lane: 'y', command: PASS },
    last: PASS,
  }).run()
  expect(output.match(/(?<=^=== )\w+(?::| passed)/gm)?.join(' ')).toBe(
    'first: first passed a: c: c passed a passed b: b passed last: last passed',
  )
})

test('no part waits for a background lane, except those of that lane', async () => {
  const background = { lane: 'x', isBackground: true }
  const { output } = await repository({
    first: PASS,
    a: { ...background, command: `until ls ci-runs/*/last/result.json; do sleep 0.05; done; ${PASS}` },
    b: { ...background, command: PASS },
    last: PASS,
  }).run()
  expect(output.match(/(?<=^=== )\w+ passed/gm)?.join(' ')).toBe('first passed last passed a passed b passed')
})

test('a process that a part leaves behind is killed', async () => {
  const { root, run } = repository({ a: `sleep 1000 &>/dev/null & echo $! >pid.log; ${PASS}` })
  await run()
  const pid = readFileSync(join(root, 'pid.log'), 'utf8').trim()
  await eventually(() => expect(existsSync(`/proc/${pid}/exe`)).toBe(false))
})

test('an unknown part or option is refused before anything runs', async () => {
  const { run } = repository({ a: PASS })
  const errors = expect.stringContaining('no part "b". Its parts are: a')
  expect(await run('--part', 'a', '--part', 'b')).toMatchObject({ code: 64, ran: [], errors })
  expect(await run('--fast')).toMatchObject({ code: 64, ran: [] })
})
