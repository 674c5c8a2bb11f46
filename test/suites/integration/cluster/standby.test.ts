/** The parts of an assembled member that must leave a standby out. Both members run in this process. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connectAsync } from 'mqtt'
import { expect, onTestFinished, test, vi } from 'vitest'
import { stringify } from 'yaml'
import { runCli } from '../../../../harness/clients/cli.ts'
import { Group } from '../../../../harness/group.ts'
import { loopbackPlace } from '../../../../harness/member.ts'
import { eventually } from '../../../../harness/wait.ts'
import { registration } from '../../../../src/health/status/member/registration.ts'
import { millis, nodeId } from '../../../../src/base/brand.ts'
import { parseBrokerConfig } from '../../../../src/config/config-file.ts'
import { AccessSetup } from '../../../../src/member/access.ts'
import type { MemberParts } from '../../../../src/member/assemble.ts'
import { FRONT_ENDS } from '../../../../src/member/member.ts'
import { MEMORY_CALL } from '../../../../src/member/memory/member-memory.ts'
import { MemberTls } from '../../../../src/member/own-certificate.ts'
import { startMember } from '../../../../src/member/start-member.ts'
import { CHECK_CALL } from '../../../../src/routing/producer-relay.ts'
import { RealClock } from '../../../../src/store/real-clock.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'
import { Page } from '../../../support/metrics-page.ts'

async function start(id: number, keys: object, skewMs = 0) {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-standby-'))
  const { endpoint: client, peerAddress: peer } = await loopbackPlace()
  const remoting = { listen: client, vip: false, drainMs: 0 }
  const text = stringify({ id, data: 'data', members: [{ id, client, peer }], remoting, ...keys })
  const config = parseBrokerConfig(text, join(folder, 'member.yaml'))
  const clock = Object.assign(new RealClock(), { wall: () => millis(Date.now() + skewMs) })
  const logger = new QuietLogger()
  const events = { roleChanged() {}, setLogLevel() {}, effectiveConfig: () => [], failed: vi.fn() }
  const tls = await MemberTls.open(config, clock, logger)
  const observer = vi.fn((_core: unknown) => ({ clients: null }))
  const access = new AccessSetup(config, clock, logger)
  const member = await startMember(config, clock, logger, events, tls, access, [...FRONT_ENDS, observer])
  let closing: Promise<void> | undefined
  const stop = (): Promise<void> => (closing ??= member.close())
  onTestFinished(async () => {
    await tls.close()
    await stop()
    rmSync(folder, { recursive: true })
    expect(events.failed).not.toHaveBeenCalled()
  })
  return { parts: observer.mock.calls[0]?.[0] as MemberParts, client, peer, stop }
}

test('a standby counts for no memory limit, quota, clock, wait or classic route', async () => {
  const { parts, client } = await start(1, { bootstrap: 'sites' })
  const { admin, broker, calls, link } = parts
  const standby = await start(2, { join: 'sites' }, 3_600_000)
  const id = nodeId(2)
  const added = { id, client: standby.client, peer: standby.peer, listens: false, replaces: 0 } as const
  await eventually(() => admin.members.add({ ...added, site: 'west', standby: true }), Group.waitMsMax)
  await eventually(() => expect(link.transport.connected(id, 'raft')).toBe(true), Group.waitMsMax)
  expect(registration(parts.facts()).classic?.unreachableIds).toEqual([2])

  const asked = vi.spyOn(calls, 'toMember')
  parts.memoryLimit.group.start()
  expect(asked.mock.calls.map(([call]) => call.name)).not.toContain(MEMORY_CALL.name)

  await runCli(['quota', 'set', 'namespace', 'staging', '--connections', '50', '-e', client])
  expect(new Page(await parts.process.metrics()).sum('rocketmq_dledger_clocks_agree')).toBe(1)
  expect(await admin.broker.serving(broker.machine.appliedIndex)).toEqual({ serving: [1], unreachable: [] })

  await standby.stop()
  await eventually(() => expect(link.transport.connected(id, 'call')).toBe(false), Group.waitMsMax)
  expect(await parts.quotaExchange.survey()).toMatchObject({ uses: [{}], unreachable: [] })
  // Transaction checks and classic client queries do ask a standby, so a call to an absent one must not wait for it.
  const check = { topic: 't', transactionId: '', stored: new Uint8Array(0) }
  await expect(calls.toMember(CHECK_CALL, id, check)).rejects.toThrow('is not connected')
})

test('a member that awaits its admission closes on MQTT.js, which would give up after a refusal', async () => {
  const { endpoint } = await loopbackPlace()
  await start(2, { join: 'sites', mqtt: { listen: endpoint } })
  const connecting = connectAsync(`mqtt://${endpoint}`, { protocolVersion: 5, reconnectPeriod: 0 }, false)
  await expect(connecting).rejects.toThrow(/Couldn't connect|ECONNRESET|EPIPE/)
})
