/** The same stories against Apache RocketMQ and against this build. APACHE_JARS can name a directory with Apache's jars. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { apacheJars, compileJava } from '../../../../harness/java.ts'
import { judge } from './intended.ts'
import { compare } from './observations.ts'
import { runOnApache, runOnDledger } from './runs.ts'

test('every message and result is as with Apache, except for the intended differences', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-differential-'))
  const sources = ['Stories.java', 'Story.java'].map((name) => join(import.meta.dirname, name))
  const classPath = await compileJava(await apacheJars(process.env['APACHE_JARS'] ?? ''), sources, folder)
  const stories = process.env['STORIES']?.split(',') ?? []
  const apache = await runOnApache({ classPath, stories, folder: join(folder, 'apache') })
  const dledger = await runOnDledger({ classPath, stories, folder: join(folder, 'dledger') })
  const { differences, fields } = compare(apache, dledger)
  console.log(`compared ${fields} fields, of which ${differences.length} differ`)
  const { unintended, unused } = judge(differences)
  expect(unintended, `the recordings are in ${folder}`).toEqual([])
  expect(stories.length === 0 ? unused : []).toEqual([])
  rmSync(folder, { recursive: true, force: true })
})
