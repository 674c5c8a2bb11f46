import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { readVmGeneration } from '../../src/member/vm-generation.ts'

const folder = mkdtempSync(join(tmpdir(), 'dledger-generation-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** Reads a page that starts with `magic` and has a 1 at each offset. */
function generationOf(magic: string, ...offsets: number[]): Promise<string> {
  const page = Buffer.alloc(4096)
  page.write(magic)
  for (const offset of offsets) page[offset] = 1
  writeFileSync(join(folder, 'page'), page)
  return readVmGeneration(join(folder, 'page'))
}

test("QEMU's id and the counter of a VMClock page change the generation, and the page's time does not", async () => {
  expect(await generationOf('', 55)).not.toBe(await generationOf(''))
  expect(await generationOf('VCLK', 25, 104)).not.toBe(await generationOf('VCLK', 25))
  expect(await generationOf('VCLK', 25, 12, 72)).toBe(await generationOf('VCLK', 25))
})

test('a file that cannot show a revert is refused with its cause', async () => {
  await expect(generationOf('VCLK')).rejects.toThrow('no generation counter')
  await expect(readVmGeneration(join(folder, 'missing'))).rejects.toThrow(/vmGenerationFile .*ENOENT/)
})
