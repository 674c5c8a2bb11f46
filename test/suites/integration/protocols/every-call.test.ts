/**
 * Every call of every service that a member or a name server offers, by the definition files: none is refused as
 * unknown, and what each did before the leader was killed is seen afterwards, at another member, through another call.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { NameServerProcess } from '../../../../harness/name-server.ts'
import { freePort } from '../../../../harness/ports.ts'
import { ACCESS_STORIES } from '../calls/access-stories.ts'
import { ADMIN_STORIES } from '../calls/admin-stories.ts'
import { AMQP_STORIES } from '../calls/amqp-stories.ts'
import { ATTRIBUTE_STORIES } from '../calls/attribute-stories.ts'
import { CALLS, Caller } from '../calls/caller.ts'
import { CLIENT_STORIES } from '../calls/client-stories.ts'
import { CLUSTER_STORIES } from '../calls/cluster-stories.ts'
import { GROUP_STORIES } from '../calls/group-stories.ts'
import { LITE_STORIES } from '../calls/lite-stories.ts'
import { MESSAGING_STORIES } from '../calls/messaging-stories.ts'
import { MONITOR_STORIES } from '../calls/monitor-stories.ts'
import { MQTT_STORIES } from '../calls/mqtt-stories.ts'
import type { Observe, Story, World } from '../calls/story.ts'

const STORIES: readonly Story[] = [
  ...MESSAGING_STORIES,
  ...LITE_STORIES,
  ...ATTRIBUTE_STORIES,
  ...ADMIN_STORIES,
  ...ACCESS_STORIES,
  ...CLIENT_STORIES,
  ...MQTT_STORIES,
  ...AMQP_STORIES,
  ...CLUSTER_STORIES,
  ...MONITOR_STORIES,
  ...GROUP_STORIES,
]
const EMPTY_MS_MAX = 2_000
const UNIMPLEMENTED = 12
/** Codes of apache.rocketmq.v2: not implemented, and unsupported with its kinds. */
const REFUSALS: ReadonlySet<number> = new Set([50_100, 50_500, 50_501, 50_502])

let world: World
let folder: string
let nameServer: NameServerProcess
const callers: Caller[] = []
const acted = new Map<Story, { readonly calls: Caller; readonly observe: Promise<Observe> }>()

function callerAt(member: Member, clientId: string): Caller {
  const caller = new Caller(member.endpoint, clientId)
  callers.push(caller)
  return caller
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-every-call-'))
  nameServer = new NameServerProcess(`127.0.0.1:${await freePort()}`, folder)
  nameServer.start()
  const group = await Group.start({
    mqtt: true,
    amqp: true,
    config: { nameServers: [nameServer.address], amqp: { autoCreateTopics: true } },
  })
  const leader = await group.healthy()
  const [first, second] = group.others(leader) as [Member, Member]
  world = { group, leader, first, second, nameServer: nameServer.address }
  for (const [n, story] of STORIES.entries()) {
    const calls = callerAt(first, `story-${n}`)
    const observe = story.act(calls, world)
    acted.set(story, { calls, observe })
    // The story's own test tells what went wrong.
    await observe.catch(() => undefined)
  }
  await leader.signal('SIGKILL')
  await group.leader()
})

afterAll(async () => {
  for (const caller of callers) caller.close()
  await nameServer.kill()
  await world.group.close()
  rmSync(folder, { recursive: true, force: true })
})

test('every call of the definition files has a story', () => {
  const covered = STORIES.flatMap(({ covers }) => covers)
  expect(covered.length).toBe(new Set(covered).size)
  expect(covered.toSorted()).toEqual([...CALLS.keys()].toSorted())
})

test.each(STORIES.map((story) => [story.claim, story] as const))('%s', async (_claim, story) => {
  const { calls, observe } = acted.get(story) ?? expect.fail('the story was begun')
  const seeIt = await observe
  const after = callerAt(world.second, `${calls.clientId}-after`)
  await seeIt(after, world)
  const made = new Set([...calls.made, ...after.made])
  expect(story.covers.filter((name) => !made.has(name))).toEqual([])
  const seenBySelf = story.covers.filter((name) => after.made.size === 1 && after.made.has(name))
  expect(seenBySelf).toEqual([])
})

test('no call answers that it is not there, even with an empty request', async () => {
  const missing: string[] = []
  const atMember = callerAt(world.second, 'nobody')
  const atNameServer = atMember.at(nameServer.address)
  for (const name of CALLS.keys()) {
    const isNameServers = name.startsWith('dledger.v1.NameServer/')
    const caller = isNameServers ? atNameServer : atMember
    if (await isMissing(caller, name)) missing.push(name)
  }
  expect(missing).toEqual([])
})

async function isMissing(caller: Caller, name: string): Promise<boolean> {
  const answers: unknown[] = []
  const call = CALLS.get(name)
  try {
    if (call?.requestStream) {
      const stream = caller.open(name)
      stream.end()
      for await (const answer of stream) answers.push(answer)
    } else if (call?.responseStream) {
      answers.push(...(await caller.collect(name, {}, EMPTY_MS_MAX)))
    } else {
      answers.push(await caller.askAnyway(name, {}, EMPTY_MS_MAX))
    }
  } catch (error) {
    const { code, cause } = error as { code?: number; cause?: { code?: number } }
    return (code ?? cause?.code) === UNIMPLEMENTED
  }
  return answers.some((answer) => {
    const { status } = answer as { status?: { code?: number } }
    return REFUSALS.has(status?.code ?? 0)
  })
}
