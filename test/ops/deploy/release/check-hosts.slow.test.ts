import { expect, test } from 'vitest'
import { checkHostsOf, withUploadsFirst } from '../../../../src/ops/deploy/release/check-hosts.ts'
import { parseFitness } from '../../../../src/ops/deploy/release/host-requirements.ts'
import type { HostFacts } from '../../../../src/ops/deploy/observe.ts'
import type { Step } from '../../../../src/ops/deploy/plan/steps.ts'

const uploadTo = (host: string): Step => ({ type: 'upload', host, version: '1.0.0' })

/** `outputs`: by host, what the script of the requirements prints. */
async function check(
  steps: readonly Step[],
  outputs: Record<string, string>,
  broken: readonly string[] = [],
) {
  const [uploaded, notes]: [string[], string[]] = [[], []]
  const facts = new Map(
    Object.entries(outputs).map(([host, output]) => [host, { fitness: parseFitness(output) } as HostFacts]),
  )
  const upload = async (host: string): Promise<void> => {
    if (broken.includes(host)) throw new Error(`${host}: no Node`)
    uploaded.push(host)
  }
  const operator = { report() {}, note: (text: string) => void notes.push(text) }
  const error = await checkHostsOf(steps, { facts, operator, upload }).catch(({ message }: Error) => message)
  return { uploaded, notes, faults: error?.split('\n').slice(1) }
}

test('the faults of all hosts are reported together', async () => {
  const outputs = { a: 'absent-program gzip\nsystemd 219\n', b: 'systemd 252 (252.39)\n', c: 'systemd 247\n' }
  expect(await check(['a', 'b', 'c'].map(uploadTo), outputs, ['b'])).toEqual({
    uploaded: ['c'],
    notes: [],
    faults: [
      'a: the program gzip is missing: install gzip',
      expect.stringMatching(/^a: systemd 219 is too old.* 239 /),
      'b: no Node',
    ],
  })
})

test('a systemd that ignores a part of the sandbox gets a warning', async () => {
  expect(await check([uploadTo('a')], { a: 'systemd 239 (239-82.el8)\n' })).toEqual({
    uploaded: ['a'],
    notes: [expect.stringMatching(/^warning: a: systemd 239 .* 247$/)],
    faults: undefined,
  })
})

test('a host that has the release is checked before it is updated, and a replaced host is not', async () => {
  const steps = [
    { type: 'update', host: 'a' },
    { type: 'update', host: 'a' },
    { type: 'retire', host: 'b' },
  ] as Step[]
  expect((await check(steps, {})).uploaded).toEqual(['a'])
})

test('uploads precede the other steps, which keep their order', () => {
  const others: Step[] = [
    { type: 'removeCaKey', host: 'b' },
    { type: 'removeCaKey', host: 'a' },
  ]
  expect(withUploadsFirst([...others, uploadTo('c')])).toEqual([uploadTo('c'), ...others])
})
