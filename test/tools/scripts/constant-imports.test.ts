/** scripts/constant-imports.mjs on the real output of the bundler. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Plugin, rolldown } from 'rolldown'
import { expect, onTestFinished, test } from 'vitest'

const { constantImports } = (await import(
  join(import.meta.dirname, '..', '..', '..', 'scripts', 'constant-imports.mjs')
)) as { constantImports: Plugin }

const SOURCES = {
  'shared.js': `export let count = 0
export function increment() { count++ }
export const STEPS = [1, 2]
export class Box { constructor(value) { this.value = value } }`,
  'user.js': `import { Box, count, increment, STEPS } from './shared.js'
export function run() { for (const _ of [...STEPS]) increment(); return new Box(count).value }`,
  'other.js': `export * from './shared.js'`,
}

test('a chunk copies the constants of another, and still sees its variables change', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'dledger-imports-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  for (const [name, text] of Object.entries(SOURCES)) writeFileSync(join(dir, name), text)
  await using build = await rolldown({ cwd: dir, input: ['user.js', 'other.js'], plugins: [constantImports] })
  await build.write({ dir, format: 'cjs', entryFileNames: '[name].cjs', chunkFileNames: '[name].cjs' })
  const user = join(dir, 'user.cjs')
  const [, body = ''] = readFileSync(user, 'utf8').split('function run')
  expect(body.match(/require_shared[.$]/g)).toEqual([
    'require_shared$',
    'require_shared$',
    'require_shared$',
    'require_shared.',
  ])
  expect((createRequire(user)(user) as { run(): number }).run()).toBe(2)
})
