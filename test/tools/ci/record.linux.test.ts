/** What `.ci/run` writes to release-checks.json. */
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { eventually } from '../../../harness/wait.ts'
import { partsOf } from '../../../scripts/ci/parts.mjs'
import { CheckRecord } from '../../../scripts/ci/record.mjs'
import { PASS, RECORD, ROOT, repository } from './repository.ts'

const NEVER_RAN = { result: 'never ran' }
const waitFor = (file: string) => `until test -f ${file}; do sleep 0.02; done`

test('the committed record is valid, and each part of the full run has its own name', () => {
  const parts = partsOf(true, '1')
  expect(new CheckRecord(ROOT, parts).read().size).toBe(parts.length)
})

test('a full run records the latest result of each part, formatted, and a plain run changes nothing', async () => {
  const { run, commit, git, read, write, record } = repository({
    b: PASS,
    a: `test -f fixed.log && ${PASS}`,
    c: PASS,
  })
  const head = commit()
  await run()
  expect(git('status', '--porcelain')).toBe('')

  await run('--full', '--part', 'a', '--part', 'b')
  const origin = { commit: head, seconds: expect.any(Number) }
  expect(Object.entries(record())).toEqual([
    ['b', { result: 'passed', ...origin }],
    ['a', { result: 'failed', commit: head }],
    ['c', NEVER_RAN],
  ])
  write('fixed.log', '')
  await run('--full', '--part', 'a')
  expect(record()['a']).toEqual({ result: 'passed', ...origin })
  expect(git('status', '--porcelain')).toBe(`?? ${RECORD}`)
  const biome = ['format', `--stdin-file-path=${RECORD}`]
  const options = { cwd: ROOT, input: read(RECORD), encoding: 'utf8' } as const
  expect(execFileSync('node_modules/.bin/biome', biome, options)).toBe(read(RECORD))
})

test('the record disturbs neither the seed nor --resume, and committing it makes no part due', async () => {
  const { run, commit, record } = repository({ a: `${PASS} # $SEED`, b: PASS })
  const code = commit()
  await run('--full', '--part', 'a')
  commit()
  expect((await run('--full', '--resume')).ran).toEqual(['b'])
  expect(record()).toMatchObject({ a: { commit: code }, b: { commit: code } })
  commit('--amend')
  expect(await run('--full', '--for', '1h')).toMatchObject({ code: 0, ran: [] })
})

test('a run with uncommitted files says so and records nothing, until --resume finds them committed', async () => {
  const { root, run, commit, write, record } = repository({ a: PASS })
  commit()
  write('new', '')
  const errors = expect.stringContaining(`uncommitted changes (new), so no result goes into ${RECORD}`)
  expect(await run('--full', '--for', '1h')).toMatchObject({ code: 1, ran: [], errors })
  expect(await run('--full')).toMatchObject({ code: 0, ran: ['a'], errors })
  expect(existsSync(join(root, RECORD))).toBe(false)
  const head = commit()
  expect((await run('--full', '--resume')).ran).toEqual([])
  expect(record()).toMatchObject({ a: { result: 'passed', commit: head } })
})

test('a part is not recorded if the files changed while it ran, and --for stops there', async () => {
  const { run, commit, record } = repository({ a: PASS, b: `touch edited; ${PASS}`, c: PASS })
  commit()
  const errors = expect.stringContaining('Files have changed')
  expect(await run('--full', '--for', '1h')).toMatchObject({ code: 1, ran: ['a', 'b'], errors })
  expect(record()).toMatchObject({ a: { result: 'passed' }, b: NEVER_RAN })
})

test('an interrupted run keeps what finished, and records nothing for the running part', async () => {
  const { root, start, commit, record } = repository({ a: PASS, b: `touch begun.log; ${waitFor('never')}` })
  commit()
  const { child, ended } = start('--full', '--for', '1h')
  await eventually(() => expect(existsSync(join(root, 'begun.log'))).toBe(true))
  expect(record()).toMatchObject({ a: { result: 'passed' } })
  child.kill('SIGTERM')
  expect((await ended).code).toBe(1)
  expect(record()).toEqual({ a: expect.objectContaining({ result: 'passed' }), b: NEVER_RAN })
})

test('two runs in one clone share the parts and keep the results of both', async () => {
  const { root, run, commit, write, record } = repository({
    a: `touch begun.log; ${waitFor('end.log')}; ${PASS}`,
    b: PASS,
  })
  commit()
  const first = run('--full', '--for', '1h')
  await eventually(() => expect(existsSync(join(root, 'begun.log'))).toBe(true))
  expect(await run('--full', '--for', '1h')).toMatchObject({ code: 0, ran: ['b'] })
  write('end.log', '')
  expect(await first).toMatchObject({ code: 0, ran: ['a'] })
  expect(record()).toMatchObject({ a: { result: 'passed' }, b: { result: 'passed' } })
})

test('a run waits for the lock of the record, and then reads the record again', async () => {
  const { root, run, commit, record } = repository({
    a: PASS,
    // Stands for another run, which writes only after this run waits for the lock.
    // In a pid namespace, /proc/locks lists a lock only while the process that took it is alive.
    b: `mv ${RECORD} other.log
      setsid flock ci-runs/record.lock timeout 100 sh -c 'until grep -q -- "-> FLOCK.*:$(stat -c %i ci-runs/record.lock) " /proc/locks
        do sleep 0.02; done; mv other.log ${RECORD}' >/dev/null 2>&1 &
      while flock --nonblock ci-runs/record.lock true; do sleep 0.02; done; ${PASS}`,
  })
  commit()
  await run('--full')
  expect(existsSync(join(root, 'other.log'))).toBe(false)
  expect(record()).toMatchObject({ a: { result: 'passed' }, b: { result: 'passed' } })
})

test('the result of a removed part is dropped, and a new part shows as never run', async () => {
  const { run, commit, setParts, record } = repository({ a: PASS, old: PASS })
  commit()
  await run('--full')
  setParts({ a: PASS, added: PASS })
  commit()
  await run('--full', '--part', 'a')
  expect(record()).toEqual({ a: expect.objectContaining({ result: 'passed' }), added: NEVER_RAN })
})

test.for([
  ['has a merge conflict', '{\n<<<<<<< HEAD\n=======\n>>>>>>> other\n}'],
  ['is not JSON', '{ "a": '],
  ['is not an object', '[]'],
  ['has an invalid entry for "a"', '{ "a": { "result": "passed", "commit": "HEAD" } }'],
] as const)('a record that %s stops a full run and is not overwritten', async ([fault, content]) => {
  const { run, commit, read, write } = repository({ a: PASS })
  commit()
  write(RECORD, content)
  const errors = expect.stringMatching(new RegExp(`^${RECORD} ${fault}.*\n$`))
  expect(await run('--full')).toMatchObject({ code: 1, ran: [], errors })
  expect(read(RECORD)).toBe(content)
})

test('a record that is damaged during a run is not overwritten, and does not stop a plain run', async () => {
  const { root, run, commit } = repository({ a: `echo ======= >${RECORD}; ${PASS}`, b: PASS })
  commit()
  const errors = expect.stringContaining('merge conflict')
  expect(await run('--full')).toMatchObject({ code: 1, ran: ['a'], errors })
  expect(readFileSync(join(root, RECORD), 'utf8')).toBe('=======\n')
  expect((await run()).code).toBe(0)
})

test('every simulator of the full run has a time and takes its first seed from the record', () => {
  for (const { name, command } of partsOf(true, '1'))
    expect(/\$FIRST_SEED (--seconds |MACHINE_SECONDS=)\d/.test(command), name).toBe(name.startsWith('sim'))
})

test('a simulator continues at the first seed that has not passed, and fails if it passes none', async () => {
  const { run, commit, write, record } = repository({ sim: `sh simulator.log $FIRST_SEED && ${PASS}` })
  commit()
  const passing = (count: number) => `echo $(($1 + ${count})) >"$NEXT_SEED_FILE"`
  for (const [simulator, result, nextSeed] of [
    [passing(10), 'passed', 11],
    [`${passing(3)}; kill -9 $$`, 'failed', 14],
    ['true', 'failed', 14],
    [passing(10), 'passed', 24],
  ] as const) {
    write('simulator.log', simulator)
    await run('--full')
    expect(record()['sim']).toMatchObject({ result, nextSeed })
  }
})

test('the parts that accept a pass of CI have the same command there', () => {
  const [plain, full] = [false, true].map((isFull) => partsOf(isFull, '1').filter((part) => part.acceptsCi))
  expect(full.map(({ name }) => name)).toEqual([
    'integration',
    'browser',
    'prometheus',
    'jms',
    'counts',
    'compatibility',
  ])
  expect(full).toEqual(plain)
})

test('a full run accepts a pass of CI on the same files, unless the part is named or has failed on them', async () => {
  const { run, change, write, record } = repository({
    a: { command: `test ! -f broken.log && ${PASS}`, acceptsCi: true },
    b: PASS,
  })
  change()
  await run()
  change()
  expect((await run('--full')).ran).toEqual(['a', 'b'])
  const head = change()
  await run()
  expect(await run('--full', '--since', head)).toMatchObject({ code: 0, ran: ['b'] })
  expect(record()['a']).toMatchObject({ result: 'passed', commit: head })
  write('broken.log', '')
  expect(await run('--full', '--part', 'a')).toMatchObject({ code: 1, ran: ['a'] })
  expect(await run('--full')).toMatchObject({ code: 1, ran: ['a', 'b'] })
})
