import { expect, test } from 'vitest'
import { withoutSecrets } from '../../../src/base/text/secret-text.ts'
import { linesOnlyIn } from '../../../src/ops/deploy/plan/plan-text.ts'

test.each([
  'Environment=ANY=hunter2',
  '# Environment = "A=x hunter2=" B=hunter2',
  'Environment=DLEDGER_CA=/ca.crt B=hunter2',
  'Environment=A=1 \\\n# comment\nB=hunter2',
  'SetCredential=key:hunter2',
  'ExecStartPost=/usr/bin/curl https://ping.invalid/hunter2',
  'ExecStart=/usr/bin/env DLEDGER_SECRET_KEY=hunter2 dledger-cli status',
  'auth: { "secretKey": hunter2 }',
  'password: >\n\n  hunter2',
  'key: |\n  -----BEGIN EC PRIVATE KEY-----\n  hunter2\n  -----END EC PRIVATE KEY-----',
  '# proxy http://me@corp:a/hunter2@proxy.invalid',
])('a difference hides the secret in %j, and not the next line', (lines) => {
  const shown = linesOnlyIn(`${lines}\nUser=a`, lines.replaceAll('hunter2', 'other'))
  expect(shown).toEqual([expect.stringContaining('(hidden)'), 'User=a'])
  expect(shown.join()).not.toContain('hunter2')
})

test('a difference shows ordinary lines, and ignores the kind of line end', () => {
  const lines = [
    '  caKey: /etc/dledger/secrets/ca.key',
    'Environment=DLEDGER_ENDPOINTS=a:1,b:1',
    'ExecStart=/usr/bin/env dledger broker -c /etc/dledger/member.yaml',
  ]
  expect(linesOnlyIn(lines.join('\n'), '')).toEqual(lines)
  expect(linesOnlyIn(lines.join('\r\n'), lines.join('\n'))).toEqual([])
})

test('a URL loses only its password', () => {
  expect(withoutSecrets('s3://a:b/c@d/e http://h:80/a@b')).toBe('s3://a:(hidden)@d/e http://h:80/a@b')
})

test('the end of a very long line is hidden without being searched', () => {
  const [shown] = linesOnlyIn('ExecA='.repeat(20_000), '')
  expect([shown.length < 5_000, shown.endsWith('(hidden)')]).toEqual([true, true])
})
