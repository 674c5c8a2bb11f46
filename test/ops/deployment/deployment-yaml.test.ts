import { expect, test } from 'vitest'
import { parseDeployment } from '../../../src/ops/deployment/deployment.ts'
import { configurationFiles } from '../../../src/ops/deployment/host-files.ts'
import { isSameFile } from '../../../src/ops/record/deployment-record.ts'

const FILE = `version: 1
cluster: c
security: renewing
hostSets:
  - hosts: [a, b, c]
    groups:
      - name: g0
        layout: single
`
const IN_GROUP = ' '.repeat(8)

function filesOf(lines: string): string {
  const [set] = parseDeployment(FILE + lines, 'file').sets
  return configurationFiles(set, 'a')
    .map(({ text }) => text)
    .join('')
}

test.each([
  'settings:\n  auth:\n    # auditFile: /audit.log\n',
  'settings:\n  tls:\n    mode: # mutual\n',
  'settings: { auth: , peerTls }',
  'settings:\n  mqtt:\n    origins:\n      # - "*"\n',
  'settings:\n  auth: &none\n  tls: *none\n',
  'nameServerSettings:\n  peerTls:\n    # names: [x]\n',
  'tlsNames:\n  # - x\n',
  'tlsNames:\n  - # x\n',
  'nameServers:\njoins:\nnamesrvPort:\nmqtt:\nbackupHost:\n',
  `${IN_GROUP}settings:\n${IN_GROUP}  namespaces:\n`,
  `${IN_GROUP}hostSettings:\n`,
  `${IN_GROUP}hostSettings:\n${IN_GROUP}  a:\n`,
  `${IN_GROUP}hostSettings:\n${IN_GROUP}  a:\n${IN_GROUP}    auth:\n`,
  `${IN_GROUP}ports:\n${IN_GROUP}  client: # 8000\n`,
  '      - # name: g1\n',
])('the empty value in %j changes nothing', (lines) => {
  expect(filesOf(lines)).toBe(filesOf(''))
  expect(isSameFile(FILE + lines, FILE)).toBe(true)
})

test.each(['null', '~', '!!null'])('a written %s removes a generated key, and is another file', (value) => {
  const lines = `settings:\n  auth: ${value}\n`
  expect([filesOf('').includes('auth:'), filesOf(lines).includes('auth:')]).toEqual([true, false])
  expect(isSameFile(FILE + lines, `${FILE}settings:\n  auth:\n`)).toBe(false)
})

test('a written empty section stays, and a syntax error is reported', () => {
  expect(filesOf('settings:\n  mqtt: {}\n')).toContain('mqtt: {}')
  expect(() => filesOf('settings: {')).toThrow(/^file: .* at line 9/)
})
