/** The declared inputs of the parts, against the files that their tests use. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { affectedBy } from '../../../scripts/ci/inputs.mjs'
import { partsOf } from '../../../scripts/ci/parts.mjs'
import { readKillers } from '../mutants/killers.ts'
import { parseSelection } from '../mutants/tests-of.ts'
import { ROOT } from './repository.ts'

const filesIn = (directory: string): string[] =>
  readdirSync(join(ROOT, directory))
    .filter((name) => name.endsWith('.ts'))
    .map((name) => join(directory, name))
const KILLERS = Object.values(readKillers(ROOT)).map((killer) => parseSelection(killer).file)

test.each([
  ['sim', ['test/sim/runner/run.ts', ...filesIn('test/sim/machines')]],
  ['mutants-1', ['test/tools/mutants/run.ts', ...KILLERS]],
  ['jepsen', filesIn('jepsen-like')],
  ['jepsen-broken', filesIn('jepsen-like')],
  ['interop', ['test/suites/interop/driver/main.ts']],
  ['classic', ['test/suites/interop/classic/driver/main.ts']],
  ['deployed', ['test/suites/interop/deployed/main.ts']],
  ['mqtt', ['test/suites/interop/mqtt/driver/main.ts']],
  ['jms', ['test/suites/interop/jms/driver/main.ts']],
  ['soak', filesIn('test/suites/soak')],
  ['guest', filesIn('test/suites/guest')],
  ['upgrade', filesIn('test/suites/upgrade')],
  ['compatibility', filesIn('test/suites/compatibility')],
  ['lab-1', filesIn('test/suites/lab')],
  ['compose', filesIn('test/suites/containers')],
])(
  '%s runs in full after a change to any test code that it imports, or page that it names',
  (name, entries) => {
    const files = new Set(entries)
    for (const file of files) {
      if (!file.endsWith('.ts')) continue
      const text = readFileSync(join(ROOT, file), 'utf8')
      const imports = [...text.matchAll(/from '(\.[^']+)'/g)].map(([, path]) => join(file, '..', path))
      for (const path of [...imports, ...(text.match(/(?<=')(docs|deploy)\/[\w./-]+/g) ?? [])])
        if (!path.startsWith('src/') && existsSync(join(ROOT, path))) files.add(path)
    }
    expect([...files].filter((file) => affectedBy(name, [file]) !== 'everything')).toEqual([])
  },
)

test.each([
  ['package-lock.json', []],
  ['new/file', []],
  ['src/ops/deploy/new.ts', []],
  ['src/config/config.ts', []],
  ['src/raft/log.ts', ['lab-1', 'lab-2', 'lab-3', 'lab-4', 'compose', 'kubelet']],
])('a change to %s affects all parts except %j', (file, unaffected) => {
  const names = partsOf(true, '1').map(({ name }) => name)
  expect(names.filter((name) => affectedBy(name, [file]) === 'nothing')).toEqual(unaffected)
})
