/** Hints and examples use the words with which the user started the program. */
import { fileURLToPath } from 'node:url'
import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import {
  cliCommand,
  devCommand,
  localizeExamples,
  serverCommand,
  locatePages,
} from '../../src/ops/program-path.ts'
import { textOf } from '../support/tree.ts'

const NPM_SCRIPT = fileURLToPath(new URL('../../scripts/cli.mjs', import.meta.url))

function commands(entry: string): string[] {
  return [cliCommand(entry), serverCommand(entry), devCommand('', entry), devCommand('--reset', entry)]
}

test.each(['/usr/local/bin/dledger-cli', '/srv/app/scripts/cli.mjs'])(
  '%s is an installed program',
  (entry) => {
    expect(commands(entry)).toEqual(['dledger-cli', 'dledger', 'dledger dev', 'dledger dev --reset'])
  },
)

test('a program that an npm script of the checkout started names the npm scripts', () => {
  expect(commands(NPM_SCRIPT)).toEqual([
    'npm run cli --',
    'node bin/dledger.cjs',
    'npm start',
    'npm start -- --reset',
  ])
})

test('only the start of an example line is rewritten', () => {
  const help = (cli: string): string =>
    `Examples:\n  ${cli} status   run dledger-cli status\n  ${cli} trace ID\n`
  expect(localizeExamples(help('dledger-cli'), NPM_SCRIPT)).toBe(help('npm run cli --'))
  expect(localizeExamples(help('npm run cli --'), '/usr/bin/dledger-cli')).toBe(help('dledger-cli'))
})

test('the examples of the development cluster stay aligned under npm start', () => {
  const help = '  dledger dev           start\n  dledger dev --reset   start again\n'
  expect(localizeExamples(help, NPM_SCRIPT)).toBe(
    '  npm start              start\n  npm start -- --reset   start again\n',
  )
  expect(localizeExamples(help, '/usr/bin/dledger')).toBe(help)
})

test('a cited page is in the package, and is shown with a path that opens from any directory', () => {
  expect(JSON.parse(textOf('package.json')).files).toContain('docs')
  const [, path = ''] =
    /\((\/.*)#no-leader\)/.exec(locatePages('see (docs/operating/runbook.md#no-leader)')) ?? []
  expect(existsSync(path)).toBe(true)
  expect(locatePages(path)).toBe(path)
})

test("the programs of a project's dependency are run with npx", () => {
  const entry = '/srv/app/node_modules/.bin/dledger'
  expect(commands(entry)).toEqual([
    'npx dledger-cli',
    'npx dledger',
    'npx dledger dev',
    'npx dledger dev --reset',
  ])
  expect(localizeExamples('  dledger dev\n  dledger-cli status\n', entry)).toBe(
    '  npx dledger dev\n  npx dledger-cli status\n',
  )
})

test('a package that only the cache of npx holds is run by its path', () => {
  const directory = '/srv/cache/_npx/1f/node_modules/.bin'
  expect(cliCommand(`${directory}/dledger`)).toBe(`${directory}/dledger-cli`)
})
