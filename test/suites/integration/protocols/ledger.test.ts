/** The ledger service of a group of real processes. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeAll, describe, expect, test } from 'vitest'
import {
  type AppendResult,
  type Entry,
  failureOf,
  LedgerClient,
} from '../../../../harness/clients/ledger-client.ts'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { sleep } from '../../../../harness/wait.ts'
import { until } from '../../../../jepsen-like/workloads/official-client.ts'
import { connect } from '../../../../src/client/index.ts'
import { cli, cliUntil } from '../programs.ts'

const PROJECT = join(import.meta.dirname, '..', '..', '..', '..')
const WAIT_MS_MAX = 90_000
const clients: LedgerClient[] = []
let group: Group

beforeAll(async () => {
  group = await Group.start()
  return () => group.close()
})

afterEach(() => {
  for (const client of clients.splice(0)) client.close()
})

function clientOf(member: Member | undefined): LedgerClient {
  if (member === undefined) throw new Error('no member')
  const client = new LedgerClient(member.endpoint)
  clients.push(client)
  return client
}

function texts(entries: readonly Entry[]): string[] {
  return entries.map((entry) => entry.body.toString())
}

/** Appends every text with a key of its own through one member after the other until it is acknowledged. */
async function appendKeyed(
  of: Group,
  ledger: string,
  prefix: string,
  signal: AbortSignal,
): Promise<string[]> {
  const members = of.members.map(clientOf)
  const acknowledged: string[] = []
  for (let n = 0; !signal.aborted; n++) {
    const text = `${prefix}-${n}`
    for (let attempt = 0; ; attempt++) {
      const client = members[(n + attempt) % members.length] as LedgerClient
      try {
        await client.append({ ledger, entries: [Buffer.from(text)], idempotencyKey: text })
        acknowledged.push(text)
        break
      } catch (error) {
        if (attempt > 200) throw error
        await sleep(25)
      }
    }
  }
  return acknowledged
}

/** Streams numbered texts through a member that stays, and keeps the result of each. */
function streamTexts(client: LedgerClient, ledger: string, prefix: string) {
  const results: AppendResult[] = []
  const call = client.appendStream()
  let sent = 0
  let stopped = false
  const ended = new Promise<void>((resolve) => {
    call.on('data', (message: { readonly results: readonly AppendResult[] }) => {
      results.push(...message.results)
    })
    call.on('error', () => resolve())
    call.on('end', () => resolve())
  })
  const write = (): void => {
    if (stopped) return
    while (sent - results.length < 512) {
      call.write({ ledger, entries: [Buffer.from(`${prefix}-${sent++}`)] })
    }
    setTimeout(write, 1)
  }
  write()
  return {
    results,
    stop: async (): Promise<number> => {
      stopped = true
      call.end()
      await ended
      return sent
    },
  }
}

describe('one group', () => {
  test('everything of the service works through a follower', async () => {
    const leader = await group.healthy()
    const client = clientOf(group.others(leader)[0])
    await client.create('events')
    await client.create('events')
    expect(await failureOf(client.create('events', { entriesMax: 5 }))).toEqual(['LEDGER_EXISTS', 'none'])
    const one = await client.append({ ledger: 'events', entries: [Buffer.from('a'), Buffer.from('b')] })
    expect(one).toMatchObject({ firstIndex: 1, lastIndex: 2, repeated: false })
    const conditional = { ledger: 'events', entries: [Buffer.from('c')], expectedLastIndex: 2 }
    expect(await client.append({ ...conditional, idempotencyKey: 'k' })).toMatchObject({ firstIndex: 3 })
    expect(await client.append({ ...conditional, idempotencyKey: 'k' })).toMatchObject({
      firstIndex: 3,
      repeated: true,
    })
    expect(await failureOf(client.append(conditional))).toEqual(['CONDITION_FAILED', 'none'])
    expect(await failureOf(client.append({ ledger: 'none', entries: [Buffer.from('x')] }))).toEqual([
      'LEDGER_NOT_FOUND',
      'none',
    ])
    for (const member of group.members) {
      expect(texts(await clientOf(member).readAll({ ledger: 'events' }))).toEqual(['a', 'b', 'c'])
    }
    expect(texts(await client.readAll({ ledger: 'events', fromIndex: 2, toIndex: 2 }))).toEqual(['b'])
    const second = (await client.readAll({ ledger: 'events', fromIndex: 3 }))[0]
    expect(
      texts(await client.readAll({ ledger: 'events', fromTimeMs: second?.appendedAtMs ?? 0 })),
    ).toContain('c')
    expect(await client.status('events')).toMatchObject({ firstIndex: 1, lastIndex: 3, entries: 3, bytes: 3 })
    expect(await client.trim('events', 3)).toEqual({ firstIndex: 3 })
    expect(await failureOf(client.readAll({ ledger: 'events', fromIndex: 1 }))).toEqual([
      'INDEX_OUT_OF_RANGE',
      'none',
    ])
    expect((await client.list()).map((ledger) => ledger.name)).toEqual(['events'])
    await client.delete('events')
    expect(await failureOf(client.status('events'))).toEqual(['LEDGER_NOT_FOUND', 'none'])
    await group.sameDigest()
  })

  test('a reader that follows gets what is appended, and its end frees the member of it', async () => {
    const leader = await group.healthy()
    const writer = clientOf(leader)
    const reader = clientOf(group.others(leader)[1])
    await writer.create('tail')
    const got: string[] = []
    const stream = reader.read({ ledger: 'tail', follow: true })
    stream.on('data', (message: { readonly entries: readonly Entry[] }) =>
      got.push(...texts(message.entries)),
    )
    stream.on('error', () => undefined)
    for (let n = 0; n < 300; n += 3) {
      await writer.append({ ledger: 'tail', entries: [n, n + 1, n + 2].map((m) => Buffer.from(`e${m}`)) })
    }
    await until('all entries have arrived', WAIT_MS_MAX, () => got.length >= 300)
    expect(got).toEqual(Array.from({ length: 300 }, (_, n) => `e${n}`))
    stream.cancel()
    expect(texts(await reader.readAll({ ledger: 'tail', fromIndex: 299 }))).toEqual(['e298', 'e299'])
  })

  test('the command line appends, reads and trims', async () => {
    await group.healthy()
    const at = ['-e', group.endpoints.join(',')]
    expect(await cli('ledger', 'create', 'audit', '--bytes', '10MiB', '--age', '30d', ...at)).toMatchObject({
      code: 0,
    })
    expect((await cli('ledger', 'append', 'audit', 'first', 'second', ...at)).text).toContain('at 1 to 2')
    expect((await cli('ledger', 'append', 'audit', 'x', '--expect', '5', ...at)).code).toBe(1)
    const read = await cli('ledger', 'read', 'audit', '--from', '2', '--json', ...at)
    expect(JSON.parse(read.text)).toMatchObject({ index: 2, body: 'second' })
    expect((await cli('ledger', 'trim', 'audit', '3', '--yes', ...at)).text).toContain('begins at 3')
    expect((await cli('ledger', 'list', ...at)).text).toMatch(/audit +3 +2 +0/)
    const status = (await cli('ledger', 'status', 'audit', ...at)).text
    expect(status).toContain('Ledger audit: 0 entries (none, the next is 3), 0 bytes.')
    expect(status).toMatch(
      /It keeps up to \d+ entries, 10 MiB, 2592000 s, then rejects appends\. Member \d leads in term \d+\./,
    )
    expect((await cli('ledger', 'status', 'nothing', ...at)).text).toContain('ledger create nothing')
  })

  test('an update on the command line keeps the other limits, and deletes only when confirmed', async () => {
    const { endpoint } = await group.healthy()
    await using client = await connect({ endpoints: endpoint })
    const ledger = client.ledger('limited')
    await ledger.create({ bytesMax: 1024 ** 2, ageMsMax: 3_600_000, whenFull: 'dropOldest' })
    await ledger.append(['a', 'b', 'c'])
    const update = (flags: string): ReturnType<typeof cli> =>
      cli('ledger', 'update', 'limited', '-e', endpoint, ...flags.split(' '))
    expect((await update('--entries 1 --dry-run --yes')).text).toContain('Would delete 2 entries')
    expect((await update('--entries 1')).text).toMatch(/deletes 2 entries .*add --yes/)
    expect(await ledger.status()).toMatchObject({ firstIndex: 1 })
    expect(JSON.parse((await update('--entries 1 --yes --json')).text)).toMatchObject({
      dryRun: false,
      deletedEntries: 2,
      retention: { ageMsMax: 3_600_000 },
    })
    expect(await ledger.status()).toMatchObject({ firstIndex: 3 })
    expect((await update('--entries 5 --age none --no-drop-oldest')).text).toContain(
      'now keeps up to 5 entries, 1 MiB, then rejects appends.\nDeleted no entries.',
    )
    expect((await update('--entries 1 --dry-run')).text).toContain('would be full')
  })

  test('the command line shows the writer and the snapshot, and discards a snapshot only on request', async () => {
    const { endpoint } = await group.healthy()
    await using client = await connect({ endpoints: endpoint })
    const ledger = client.ledger('led')
    await ledger.create()
    const { appendedAt } = await ledger.append(['a', 'b', 'c'])
    await ledger.saveSnapshot({ index: 2, appendedAtMs: appendedAt.getTime() }, 'state')
    await using writer = await ledger.lead({ label: 'web\n\u001b[2J', leaseMs: 60_000 })
    const run = (line: string): ReturnType<typeof cli> => cli('ledger', ...line.split(' '), '-e', endpoint)
    const { text } = await run('status led')
    expect(text).toContain(`Writer: web\\n\\u001b[2J, with token ${writer.token} since`)
    expect(text).toContain('Snapshot: at index 2, 5 bytes')
    expect((await run('list')).text).toContain(' 2  web\\n\\u001b[2J')
    expect(await run('trim led 4 --yes')).toMatchObject({
      code: 1,
      text: expect.stringContaining('--discard-snapshot'),
    })
    expect((await run('trim led 4 --discard-snapshot --yes')).text).toContain('begins at 4')
    expect(await ledger.loadSnapshot()).toBeUndefined()
  })

  test('the command line follows a ledger until it is stopped, from an index or from its end', async () => {
    const client = clientOf(await group.healthy())
    await client.create('news')
    await client.append({ ledger: 'news', entries: [Buffer.from('old'), Buffer.from('newer')] })
    const at = ['--json', '-e', group.endpoints.join(',')]
    const all = cliUntil((text) => text.includes('entry 2'), 'ledger', 'tail', 'news', '--from', '2', ...at)
    const next = cliUntil((text) => text.includes('entry '), 'ledger', 'tail', 'news', ...at)
    const over = new AbortController()
    const ended = Promise.all([all, next]).finally(() => over.abort())
    for (let n = 0; !over.signal.aborted; n++) {
      await sleep(250)
      await client.append({ ledger: 'news', entries: [Buffer.from(`entry ${n}`)] })
    }
    const bodies = (text: string): string[] =>
      text.split('\n').flatMap((line) => (line === '' ? [] : [(JSON.parse(line) as { body: string }).body]))
    const [first, second] = await ended
    expect(bodies(first.text).slice(0, 4)).toEqual(['newer', 'entry 0', 'entry 1', 'entry 2'])
    expect(second.text).not.toContain('newer')
    expect([first.code, second.code]).toEqual([0, 0])
  })

  test('the example in TypeScript does what its first lines say', async () => {
    const { endpoint } = await group.healthy()
    const run = promisify(execFile)
    await run(process.execPath, ['node_modules/typescript/bin/tsc', '-p', 'examples'], { cwd: PROJECT })
    const { stdout } = await run(process.execPath, ['examples/ledger.ts', endpoint], { cwd: PROJECT })
    expect(stdout).toContain('appended at 9\n')
    expect(stdout).toContain('10 detail of event 5\n')
  })

  test('a member that is killed and started again serves the same entries', async () => {
    const leader = await group.healthy()
    const client = clientOf(leader)
    await client.create('kept', { entriesMax: 700, whenFull: 1 })
    const entries = Array.from({ length: 1_000 }, (_, n) => Buffer.from(`entry ${n}`))
    await client.append({ ledger: 'kept', entries })
    const follower = group.others(leader)[0] as Member
    await follower.signal('SIGKILL')
    follower.start()
    await group.healthy()
    const read = await clientOf(follower).readAll({ ledger: 'kept' })
    expect(read.map((entry) => entry.index)).toEqual(Array.from({ length: 700 }, (_, n) => n + 301))
    expect(texts(read)).toEqual(entries.slice(300).map(String))
    await group.sameDigest()
  })
})

test('through a kill of the leader every acknowledged append is there, in order, keyed ones once', async () => {
  const leader = await group.healthy()
  await clientOf(leader).create('l')
  const over = new AbortController()
  const keyed = Promise.all(['x', 'y', 'z'].map((prefix) => appendKeyed(group, 'l', prefix, over.signal)))
  const { results, stop } = streamTexts(clientOf(group.others(leader)[0]), 'l', 's')
  const appendMore = (): Promise<void> => {
    const before = results.length
    return until(
      'appends succeed',
      WAIT_MS_MAX,
      () => results.slice(before).filter(({ appended }) => appended).length > 1_500,
    )
  }
  await appendMore()
  await leader.signal('SIGKILL')
  await appendMore()
  expect(results).toHaveLength(await stop())
  over.abort()
  const acknowledged = (await keyed).flat()
  leader.start()
  const entries = await clientOf(await group.healthy()).readAll({ ledger: 'l' })
  const bodies = texts(entries)
  expect(entries.map((entry) => entry.index)).toEqual(bodies.map((_, n) => n + 1))
  for (const text of acknowledged) expect(bodies.filter((body) => body === text)).toHaveLength(1)
  let last = 0
  for (const [n, { appended, failed }] of results.entries()) {
    if (appended !== undefined) {
      expect(bodies[appended.firstIndex - 1]).toBe(`s-${n}`)
      expect(appended.firstIndex).toBeGreaterThan(last)
      last = appended.firstIndex
    } else if (failed?.outcome === 'none') {
      expect(bodies).not.toContain(`s-${n}`)
    }
  }
  await group.sameDigest()
})
