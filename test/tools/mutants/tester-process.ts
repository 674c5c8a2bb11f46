/**
 * One vitest instance that serves the requests of a `Tester`. It transforms each source once, and again only to insert or
 * remove a bug. Every request gets a new thread, so no module state survives it. No file changes.
 */
import { resolve } from 'node:path'
import { createVitest } from 'vitest/node'
import { mutated, type SourceEdit } from '../../../jepsen-like/builds/sources.ts'
import { editsOf } from './mutant.ts'
import type { TestReply, TestRequest } from './tester.ts'
import { namePattern } from './tests-of.ts'
import { type Verdict, verdictOf } from './verdict.ts'

const TEST_MS_MAX = 240_000

let current: SourceEdit | null = null

// The command line of vitest sets these variables, but `createVitest` does not.
Object.assign(process.env, { VITEST: 'true', NODE_ENV: 'test' })
const starting = createVitest(
  'test',
  {
    config: false,
    watch: false,
    cache: false,
    // This cache is keyed by the file on disk, so it would keep a mutant for later runs.
    fsModuleCache: false,
    setupFiles: ['test/support/property-seed.ts'],
    testTimeout: TEST_MS_MAX,
    hookTimeout: TEST_MS_MAX,
    pool: 'threads',
    bail: 1,
    reporters: [{ onTestCaseResult: () => reply({ type: 'progress' }) }],
  },
  {
    plugins: [
      {
        name: 'mutant',
        enforce: 'pre',
        transform(code, id) {
          const edits = editsOf(current).filter(({ file }) => id === resolve('src', file))
          return edits.length === 0 ? undefined : edits.reduce(mutated, code)
        },
      },
      // A verdict has no stack trace, and source maps would be most of what each thread loads.
      { name: 'no-source-maps', enforce: 'post', transform: (code) => ({ code, map: { mappings: '' } }) },
    ],
  },
)

process.on('disconnect', () => process.exit())
process.on('message', (request: TestRequest) => {
  run(request).then(reply, (error: unknown) => reply({ type: 'broken', reason: String(error) }))
})

async function run({ edit, selection }: TestRequest): Promise<Verdict> {
  const vitest = await starting
  const project = vitest.getRootProject()
  const { moduleGraph } = project.vite.environments.ssr
  for (const { file } of [current, edit].flatMap(editsOf)) {
    // Vite's `invalidateModule` would also discard the result of every importer.
    for (const module of moduleGraph.getModulesByFile(resolve('src', file)) ?? [])
      moduleGraph.updateModuleTransformResult(module, null)
  }
  current = edit
  vitest.state.filesMap.clear()
  vitest.state.idMap.clear()
  const { testModules, unhandledErrors } = await vitest.runTestSpecifications([
    project.createSpecification(resolve(selection.file), { testNamePattern: namePattern(selection) }),
  ])
  const tests = testModules.flatMap(({ children }) => [...children.allTests()])
  const suites = testModules.flatMap((module) => [module, ...module.children.allSuites()])
  return verdictOf(
    selection.file,
    tests.map((test) => ({
      name: test.fullName,
      state: test.result().state,
      error: test.result().errors?.[0]?.message ?? '',
    })),
    [...suites.flatMap((suite) => suite.errors()), ...unhandledErrors].map(
      (error) => (error as { message: string }).message,
    ),
  )
}

function reply(message: TestReply): void {
  process.send?.(message)
}
