import { expect, test } from 'vitest'
import { keptHeaders } from '../../../src/frontends/http/kept-headers.ts'

test.each(['utf8', 'latin1'] as const)(
  'a header in %s keeps its letters, and a tab becomes a space',
  (encoding) => {
    const value = Buffer.from('café\tcrème', encoding).toString('latin1')
    expect(keptHeaders((visit) => visit('ce-subject', value))).toEqual({ 'ce-subject': 'café crème' })
  },
)
