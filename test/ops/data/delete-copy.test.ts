/** What `data delete` refuses to take with a copy. */
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { deletableCopy, deleteCopy } from '../../../src/ops/data/delete-copy.ts'
import { setAsideDirectory } from '../../../src/ops/data/set-aside-directory.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'

test.each(['lost.jsonl', 'lost.json', 'metal-orders.jsonl'])(
  'a copy that holds the export %s is not deleted',
  async (name) => {
    const data = temporaryDirectory()
    cpSync('test/formats/folder-16', data, { recursive: true })
    const { path } = await setAsideDirectory(data)
    writeFileSync(join(path, name), '{}\n')
    await expect(deletableCopy(path)).rejects.toThrow(`it has ${name}`)
    rmSync(join(path, name))
    await deleteCopy(await deletableCopy(path))
    expect(readdirSync(data).filter((one) => one.startsWith('before-'))).toEqual([])
  },
)
