import { expect, test } from 'vitest'
import { byWords, type Outline } from '../../../src/cli/help/meant-command.ts'

const ROOT: Outline = { name: '', children: [{ name: 'snapshot' }, { name: 'produce' }] }

const meant = (word: string): string | undefined => byWords(ROOT, [word], true)?.path.join(' ')

test('a word may have one typing error, and two from eight letters on', () => {
  expect(['prodoce', 'prudoce', 'snipshut'].map(meant)).toEqual(['produce', undefined, 'snapshot'])
})
