/**
 * The bytes of commands never change, because members replay old logs. Each line of `golden-commands.txt` has a command
 * in hex and its value as JSON. Add a line for a new kind or version, and never edit one.
 */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { encodeAs, decodeAs } from '../../../../src/broker/machine/codec/declaration.ts'
import { COMMAND_HEADER_BYTES, COMMAND_KINDS } from '../../../../src/broker/machine/codec/command-encode.ts'
import { COMMANDS_BY_KIND } from '../../../../src/broker/machine/command-table.ts'
import { REQUEST_KINDS } from '../../../../src/broker/machine/dedupe/request-window.ts'
import { LEDGER_COMMANDS_BY_KIND } from '../../../../src/broker/machine/ledger/command-codec.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'

const LINES = readFileSync(new URL('golden-commands.txt', import.meta.url), 'utf8').split('\n')
/** Two ledger commands have codecs of their own (`append-codec.ts`, `move-codec.ts`). */
const OPAQUE = ['append', 'moveEntries']

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

for (const declared of [...COMMANDS_BY_KIND, ...LEDGER_COMMANDS_BY_KIND]) {
  if (declared === undefined || OPAQUE.includes(declared.type)) continue
  test(`each version of ${declared.type} keeps its bytes`, () => {
    for (let version = 1; version <= declared.versions.length; version++) {
      const line = LINES.find((one) => one.startsWith(hex(Uint8Array.of(declared.kind, version)))) ?? ''
      expect(line, `the golden line of version ${version}`).not.toBe('')
      const golden = line.slice(0, line.indexOf(' '))
      const body = Uint8Array.from(Buffer.from(golden, 'hex').subarray(COMMAND_HEADER_BYTES))
      const command = decodeAs(declared, version, body, NEWEST_LEVEL)
      const json = JSON.stringify(command, (_key, value) =>
        value instanceof Uint8Array ? hex(value) : value,
      )
      expect(JSON.parse(json)).toEqual(JSON.parse(line.slice(golden.length)))
      expect(hex(Buffer.concat(encodeAs(declared, command).chunks))).toBe(golden)
    }
  })
}

test('the request window stores requests under the kinds of their commands', () => {
  expect(COMMAND_KINDS).toMatchObject(REQUEST_KINDS)
})
