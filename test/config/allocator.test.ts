import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ALLOCATOR_ENVIRONMENT } from '../../src/config/allocator.ts'

test('the container image sets the same allocator variables as the units', () => {
  const settings = Object.entries(ALLOCATOR_ENVIRONMENT).map(([name, value]) => `${name}=${value}`)
  expect(readFileSync('deploy/Dockerfile', 'utf8').split('\n')).toContain(`ENV ${settings.join(' ')}`)
})
