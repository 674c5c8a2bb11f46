import { expect, test } from 'vitest'
import {
  exportHeader,
  exportLine,
} from '../../../../../src/console/browser/pages/dead-letters/export-format.ts'

function letter(body: string | Buffer, isCompressed = false): Parameters<typeof exportLine>[1] {
  return {
    topic: '%DLQ%g',
    originalTopic: 'orders',
    queueId: 0,
    queueOffset: 7,
    messageId: 'M1',
    keys: ['a', 'b'],
    messageType: 1,
    bornMs: 0,
    bornHost: '',
    storedMs: 0,
    properties: { p: 'v' },
    bodyBytes: body.length,
    body: {
      bytes: Buffer.from(body).toString('base64'),
      compression: isCompressed ? 'zstd' : '',
      isCompressed,
    },
  }
}

test('a CSV file has a byte order mark, and quotes separators, quotes and line breaks', () => {
  expect(exportHeader('csv')).toMatch(/^\uFEFF"messageId",.*"body"\r\n$/)
  expect(exportLine('csv', letter('订单,"x"\ny'))).toBe(
    '"M1","orders","",0,7,"1970-01-01T00:00:00.000Z","","a b","","",,"{""p"":""v""}","utf8","订单,""x""\ny"\r\n',
  )
})

test.each(['=1+1', '+1', '-1', '@A1', '\t=1', '\r=1', ' =1', '\n=1', '＝1'])(
  'the formula %j is neutralized in CSV and unchanged in NDJSON',
  (formula) => {
    expect(exportLine('csv', letter(formula))).toContain(`"utf8","'${formula}"\r\n`)
    expect(JSON.parse(exportLine('ndjson', letter(formula))).body).toBe(formula)
  },
)

test('both formats have the lite topic and the priority, also a priority of 0', () => {
  const message = { ...letter('x'), liteTopic: 'session-1', priority: 0 }
  expect(exportHeader('csv')).toContain('"messageGroup","liteTopic","priority","properties"')
  expect(exportLine('csv', message)).toContain('"a b","","session-1",0,"{')
  expect(JSON.parse(exportLine('ndjson', message))).toMatchObject({ liteTopic: 'session-1', priority: 0 })
  expect(JSON.parse(exportLine('ndjson', letter('x')))).toMatchObject({ liteTopic: '', priority: null })
})

test('binary and compressed bodies are Base64 and marked', () => {
  expect(exportLine('csv', letter(Buffer.from([0xff, 0])))).toContain('"base64","/wA="')
  expect(JSON.parse(exportLine('ndjson', letter('abc', true)))).toMatchObject({
    bodyEncoding: 'zstd+base64',
    body: 'YWJj',
  })
})
