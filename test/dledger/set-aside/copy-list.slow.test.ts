import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { listCopiesBelow, partsOnOtherDisks } from '../../../src/dledger/set-aside/copy-list.ts'
import { temporaryDirectory } from '../../ops/sites/two-sites.ts'

test('the parent of several data directories lists their copies, and no part of a copy twice', async () => {
  const directory = temporaryDirectory()
  const copies = ['before-a-0000000a', 'broker-1/before-b-0000000b'].map((path) => join(directory, path))
  for (const path of [...copies, join(directory, 'log/before-a-0000000a')])
    mkdirSync(path, { recursive: true })
  expect((await listCopiesBelow(directory)).map(({ path }) => path)).toEqual(copies)
  expect([...(await partsOnOtherDisks(copies[0]))]).toEqual([
    ['log', join(directory, 'log/before-a-0000000a')],
  ])
  expect(await listCopiesBelow(join(directory, 'missing'))).toEqual([])
})
