/** The record of the groups that were founded. It forbids a second founding even if all hosts of a group are lost. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { z } from 'zod'
import { BrokerError } from '../../base/errors.ts'
import { readConfigText } from '../../config/config-text.ts'
import { parseJson } from '../../config/json-reader.ts'
import { replaceFile } from './deployment-directory.ts'
import type { FoundedState } from './plan/steps.ts'

export const FOUNDED_FILE = 'founded.json'
const schema = z.record(z.string(), z.enum(['joining', 'founded']))

export function readFounded(directory: string): Map<string, FoundedState> {
  const path = join(directory, FOUNDED_FILE)
  if (!existsSync(path)) return new Map()
  try {
    return new Map(Object.entries(schema.parse(parseJson(readConfigText(path)))))
  } catch (cause) {
    throw new BrokerError(
      'CONFIG_INVALID',
      `${path} must be readable JSON, such as {"broker-0": "founded"}`,
      { cause },
    )
  }
}

export function recordFounded(directory: string, group: string, state: FoundedState): void {
  const record = Object.fromEntries(readFounded(directory).set(group, state))
  replaceFile(join(directory, FOUNDED_FILE), `${JSON.stringify(record, undefined, 2)}\n`, 0o644)
}
