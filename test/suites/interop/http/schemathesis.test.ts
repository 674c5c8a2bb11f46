/** Schemathesis generates valid and invalid requests from the OpenAPI file that the member serves. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import { track } from '../../../../harness/processes.ts'

test('the server conforms to its OpenAPI file', { timeout: 600_000 }, async () => {
  const group = await Group.start({ count: 1 })
  onTestFinished(() => group.close())
  await group.createTopic('orders')
  const api = `http://${group.endpoints[0]}/v1`
  const body = JSON.stringify({ messages: Array.from({ length: 1_000 }, () => ({ body: 'text' })) })
  expect((await fetch(`${api}/topics/orders/batch`, { method: 'POST', body })).status).toBe(200)
  const config = ['--config-file', join(import.meta.dirname, 'schemathesis.toml')]
  const run = [
    'run',
    `${api}/openapi.json`,
    '--checks=all',
    '--phases=coverage,fuzzing',
    '--max-examples=25',
    '--seed=1',
    '--no-shrink',
    '--suppress-health-check=all',
  ]
  const child = track(spawn('schemathesis', [...config, ...run], { cwd: group.folder, stdio: 'inherit' }))
  expect(await once(child, 'close')).toEqual([0, null])
})
