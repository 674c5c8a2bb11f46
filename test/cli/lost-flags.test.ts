/** scripts/lost-flags.mjs under the real npm, in a project whose scripts only print their arguments. */
import { type SpawnSyncReturns, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'

const project = mkdtempSync(join(tmpdir(), 'dledger-flags-'))
afterAll(() => rmSync(project, { recursive: true }))

const scripts = { cli: 'node run.mjs', start: 'node run.mjs' }
writeFileSync(join(project, 'package.json'), JSON.stringify({ scripts }))
writeFileSync(join(project, '.npmrc'), 'yes=true\ntag=next\nupdate-notifier=false\n')
writeFileSync(
  join(project, 'run.mjs'),
  `import { refuseLostFlags } from '${new URL('../../scripts/lost-flags.mjs', import.meta.url).href}'
refuseLostFlags('cli', 'npm run cli')
refuseLostFlags('start', 'npm start')
console.log('ran', ...process.argv.slice(2))`,
)

function npm(line: string): SpawnSyncReturns<string> {
  const env = { ...process.env, npm_config_cache: join(project, 'cache'), npm_config_force: 'true' }
  return spawnSync('npm', line.split(' '), { cwd: project, env, encoding: 'utf8' })
}

test.each([
  ['run -s cli topic create x --type=FIFO', 'npm run cli -- topic create x --type FIFO'],
  ['run cli consume x -g billing -n 1 -e h:8081 -s', 'npm run cli -- consume x -g billing -n 1 -e h:8081'],
  ['run -s cli topic purge x --dry-run -- --json', 'npm run cli -- topic purge x --dry-run --json'],
  [
    'run -s cli trace 123e4567-e89b-12d3-a456-426614174000 -e h:8081',
    'npm run cli -- trace 123e4567-e89b-12d3-a456-426614174000 -e h:8081',
  ],
  ['start -s --nodes 1', 'npm start -- --nodes 1'],
  ['run -s --logs-max=0 cli topic create y --type=FIFO', 'npm run cli -- topic create y --type FIFO'],
])('npm %s is refused', (line, meant) => {
  const { status, stdout, stderr } = npm(line)
  expect(stderr).toContain(`\n  ${meant}\n`)
  expect({ status, stdout }).toEqual({ status: 64, stdout: '' })
})

test.each([
  ['run -s cli -- topic create x --type=FIFO', 'ran topic create x --type=FIFO'],
  ['run cli topic create x --silent --no-color', 'ran topic create x'],
  ['run -s --logs-max=0 cli status', 'ran status'],
  ['start -s', 'ran'],
  ['start -s --omit=dev --unsafe-perm', 'ran'],
  ['start -s --workspaces=false --include-workspace-root', 'ran'],
])('npm %s runs, whatever npm is configured with', (line, output) => {
  expect(npm(line)).toMatchObject({ status: 0, stdout: `${output}\n` })
})

/** Adds the log of an `npm start --host` that has just begun in another project. */
function startElsewhere(): void {
  const path = join(project, 'cache', '_logs', '9999-debug-0.log')
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, '0 verbose title npm start\n1 verbose argv "start" "--host"\n')
  onTestFinished(() => rmSync(path, { force: true }))
}

test.each(['start -s', 'start -s --logs-max=0'])('npm %s runs beside another npm start', (line) => {
  startElsewhere()
  expect(npm(line)).toMatchObject({ status: 0, stdout: 'ran\n' })
})

test('another package manager, which writes no such log and keeps no flag, runs beside an npm start', () => {
  startElsewhere()
  const env = {
    npm_lifecycle_event: 'start',
    npm_config_user_agent: 'pnpm/10.0.0 npm/? node/v24.0.0',
    npm_config_cache: join(project, 'cache'),
  }
  const ended = spawnSync(process.execPath, ['run.mjs'], { cwd: project, env, encoding: 'utf8' })
  expect(ended).toMatchObject({ status: 0, stdout: 'ran\n' })
})
