/** The drivers build their programs only in the long runs, so this test checks that each program's sources can be found. */
import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { CLIENTS as CLASSIC_CLIENTS, MQADMIN } from './classic/driver/clients.ts'
import { ROWS } from './deployed/rows.ts'
import { LANGUAGES, sourcesOf } from './driver/languages.ts'
import { JAVA_CLIENTS } from './jms/driver/clients.ts'
import { CLIENTS as MQTT_CLIENTS } from './mqtt/driver/clients.ts'

test('the source directory of every program exists', () => {
  const deployed = ROWS.map(({ language }) => language)
  const programs = [...LANGUAGES, ...deployed, ...CLASSIC_CLIENTS, MQADMIN, ...MQTT_CLIENTS, ...JAVA_CLIENTS]
  expect(programs.map(sourcesOf).filter((directory) => !existsSync(directory))).toEqual([])
})
