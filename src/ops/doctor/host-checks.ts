/** `doctor -c`: checks the host of one member, before or after it starts. Contacts only addresses in its configuration. */
import { nameServerAdvice } from '../../health/status/verdict/name-server-findings.ts'
import type { BrokerConfig, MemberEndpoints } from '../../config/config.ts'
import { listenersOf } from '../../config/listeners.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import { checkNames, checkPorts, partsOf, resolveAll } from './address-checks.ts'
import { checkClocks } from './clock-check.ts'
import { checkEncryption } from './encryption-check.ts'
import { checkHostFailover } from './failover-checks.ts'
import { about, ACCESS_ADVICE, type Finding } from './finding.ts'
import { checkFrames } from './frame-checks.ts'
import type { Failed, MemberAnswer, Probed, Probes } from './probes.ts'
import { checkReportedProblems } from './reported-problems.ts'
import { checkDescriptors, checkDisk, checkMemory } from './resource-checks.ts'

/** Runs every check. */
export async function checkHost(config: BrokerConfig, probes: Probes): Promise<Finding[]> {
  const { members, nameServers, listen } = config
  const endpoints = [
    ...members.flatMap(({ peer, client }) => [peer, client]),
    ...nameServers,
    ...listenersOf(config).map(({ endpoint }) => endpoint),
    config.remoting?.listen,
    config.remoting?.failover?.dnsListen,
  ]
  const addresses = await resolveAll(
    endpoints.filter((endpoint) => endpoint !== undefined),
    probes,
  )
  // `checkNames` reports the others.
  const resolves = (endpoint: string): boolean => addresses.get(partsOf(endpoint).host)?.ok === true
  const others = members.filter(
    ({ id, peer, client }) => id !== config.id && resolves(peer) && resolves(client),
  )
  const [self, peers, registries] = await Promise.all([
    resolves(listen.client) ? probes.member(localAddress(listen.client)) : undefined,
    Promise.all(
      others.map(async (member) => {
        const asked = probes.member(member.client)
        return {
          ...(await checkPeer(config, member, asked, probes)),
          endpoint: member.client,
          asked: await asked,
        }
      }),
    ),
    Promise.all(
      nameServers
        .filter(resolves)
        .map(async (address) => ({ address, answer: await probes.nameServer(address) })),
    ),
  ])
  const running =
    self?.ok === true && self.value.status.id === config.id && self.value.status.group === config.group
      ? self.value.status
      : undefined
  const peerStates = peers.flatMap(({ answer }) => answer?.status ?? [])
  const refusal = self?.ok === false && self.access !== undefined ? self : undefined
  const runningIds = [...peerStates, ...(running === undefined ? [] : [running])].map(({ id }) => id)
  const frames = [
    ...(self === undefined ? [] : [{ endpoint: localAddress(listen.client), asked: self }]),
    ...peers,
  ].map(({ endpoint, asked }) => checkFrames(endpoint, asked, runningIds, probes))
  return [
    ...checkNames(config, addresses),
    ...(await checkPorts(config, addresses, (running ?? refusal) !== undefined, probes)),
    ...(refusal === undefined ? [] : [unreachable('member', listen.client, `member ${config.id}`, refusal)]),
    ...checkReportedProblems(listen.client, running),
    ...peers.flatMap(({ findings }) => findings),
    ...(await Promise.all(frames)).flat(),
    ...registries.map(({ address, answer }) => checkNameServer(address, answer, running, peerStates)),
    ...(await checkHostFailover(
      config,
      addresses,
      [...(running === undefined ? [] : [running]), ...peerStates],
      probes,
    )),
    ...(members.length > 1
      ? checkClocks(
          peers.flatMap(({ answer }) => answer ?? []),
          true,
        )
      : []),
    ...(await checkDisk(config, probes)),
    ...(await checkEncryption(config.dataFolder, probes)),
    running?.descriptorLimit === undefined
      ? checkDescriptors('this shell', probes.descriptorLimit())
      : checkDescriptors(`member ${running.id}`, running.descriptorLimit),
    running?.memoryLimitBytes === undefined
      ? checkMemory(
          'this shell',
          config.memory?.limitBytes ?? 0,
          config.clients.memoryBytes,
          probes.memoryBytes(),
        )
      : checkMemory(`member ${running.id}`, running.memoryLimitBytes, 0, probes.memoryBytes()),
  ]
}

async function checkPeer(
  config: BrokerConfig,
  { id, peer, client }: MemberEndpoints,
  asked: Promise<Probed<MemberAnswer>>,
  probes: Probes,
): Promise<{ readonly findings: readonly Finding[]; readonly answer: MemberAnswer | undefined }> {
  const { host, port } = partsOf(peer)
  const [connected, answer] = await Promise.all([probes.connect(host, port), asked])
  const peerPort = connected.ok
    ? about('peer', peer).ok(`member ${id} accepts connections`)
    : unreachable('peer', peer, `member ${id}`, connected)
  if (!answer.ok)
    return { findings: [peerPort, unreachable('member', client, `member ${id}`, answer)], answer: undefined }
  const { status } = answer.value
  const finding = about('member', client)
  if (status.id === id && status.group === config.group)
    return { findings: [peerPort, finding.ok(`member ${id} answers`)], answer: answer.value }
  // After a replacement the log has the current members, and "members" in the file may be outdated.
  const isMember =
    status.group === config.group &&
    status.members.some((one) => one.id === status.id && one.clientEndpoint === client)
  if (isMember && status.id > id && !status.members.some((one) => one.id === id)) {
    const replaced = finding.ok(`member ${status.id} answers in place of member ${id}, which was removed`)
    return { findings: [peerPort, replaced], answer: answer.value }
  }
  const message = `member ${status.id} of ${status.group} answers, but the configuration expects member ${id} of ${config.group}`
  const report = isMember ? finding.warning : finding.failure
  return {
    findings: [peerPort, report(message, 'correct "id", "group" or "members" in the configuration files')],
    answer: undefined,
  }
}

/** If the running member fails there too, the other members show whether the name server is down. */
function checkNameServer(
  address: string,
  answer: Probed<void>,
  running: MemberStatus | undefined,
  peers: readonly MemberStatus[],
): Finding {
  if (answer.ok) return about('nameServer', address).ok('answers')
  const finding = unreachable('nameServer', address, 'the name server', answer)
  const isMemberFailing = running?.nameServerFailures.some((failure) => failure.address === address) === true
  if (!isMemberFailing || answer.access !== undefined) return finding
  return { ...finding, advice: nameServerAdvice(address, [running, ...peers]) }
}

/** A refusal shows that the host is reachable, and is normal before the servers start. */
function unreachable(
  check: Finding['check'],
  address: string,
  name: string,
  { code, reason, access }: Failed,
): Finding {
  const finding = about(check, address)
  if (access === 'unauthenticated' || access === 'denied') {
    return finding.warning(`${name} answers, but refuses to identify itself: ${reason}`, ACCESS_ADVICE)
  }
  if (access !== undefined) return finding.failure(`cannot use ${name}: ${reason}`, ACCESS_ADVICE)
  if (code === 'ECONNREFUSED') {
    return finding.warning(
      'the host is reachable, but refuses the connection',
      `start ${name}; if it is running, check its "listen" address and the firewall`,
    )
  }
  return finding.failure(
    `cannot reach ${name}: ${reason}`,
    `check the address, that the host is up, and that firewalls allow TCP port ${partsOf(address).port}`,
  )
}

/** The address at which this host reaches its own listener. */
function localAddress(listen: string): string {
  return listen.replace(/^0\.0\.0\.0:/, '127.0.0.1:').replace(/^\[::\]:/, '[::1]:')
}
