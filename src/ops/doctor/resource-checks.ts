/** The checks of a member's data directory, descriptor limit and memory limit. */
import { runbook } from '../../health/findings/declaration.ts'
import { MEMORY_LIMIT_BYTES_MIN } from '../../base/limits.ts'
import { mebibytes, memoryFault, planMemory } from '../../base/memory/memory-plan.ts'
import type { BrokerConfig } from '../../config/config.ts'
import { bytesText } from '../format.ts'
import { about, type Finding } from './finding.ts'
import type { Probes } from './probes.ts'

/** Every commit waits for an fdatasync on a majority. */
const SYNC_MEDIAN_MS_MAX = 10
/** Enough for the most client connections that a member accepts. */
const DESCRIPTORS_RECOMMENDED = 16_384
const DESCRIPTORS_MIN = 256

/** Checks that the data directory is writable, durable, fast and large enough. Creates no directory. */
export async function checkDisk(config: BrokerConfig, probes: Probes): Promise<Finding[]> {
  const { dataFolder } = config
  const directory = await probes.existingDirectory(dataFolder)
  if (!directory.ok) {
    return [
      about('directory', dataFolder).failure(
        directory.reason,
        'correct "data", or run doctor as the user that runs the member',
      ),
    ]
  }
  const findings = [await checkSync(config, directory.value, probes)]
  const ownership = await probes.ownership(dataFolder)
  if (ownership.ok && ownership.value !== undefined) {
    findings.push(about('directory', dataFolder).failure(ownership.value.message, ownership.value.advice))
  }
  findings.push(...(await checkFileSystem(config, dataFolder, directory.value, probes)))
  const others = await probes.otherDisks(dataFolder)
  if (!others.ok)
    return [
      ...findings,
      about('directory', dataFolder).failure(others.reason, 'check the mounts with findmnt'),
    ]
  for (const path of others.value) {
    findings.push(await checkSync({ ...config, dataFolder: path }, path, probes))
    findings.push(...(await checkFileSystem(config, path, path, probes)))
  }
  return findings
}

/** `directory` is `subject`, or its nearest ancestor that exists. */
async function checkFileSystem(
  { log }: BrokerConfig,
  subject: string,
  directory: string,
  probes: Probes,
): Promise<Finding[]> {
  const space = await probes.space(directory)
  if (!space.ok) return [about('space', subject).warning(space.reason, 'check the file system with df')]
  const room = checkSpace(subject, Math.floor(space.value.freeBytes / (log.diskSharedBy ?? 1)), log)
  if (!space.value.isInMemory) return [room]
  const message = 'the file system is in memory, so a reboot erases it'
  return [about('directory', subject).warning(message, 'set "data" to a directory on a disk'), room]
}

/** Compares free space with the reserve, below which a member refuses sends. */
export function checkSpace(subject: string, freeBytes: number, log: BrokerConfig['log']): Finding {
  const finding = about('space', subject)
  const message = `${bytesText(freeBytes)} free; sends are refused below ${bytesText(log.diskReserveBytes)}`
  const advice = `add disk space, or delete unneeded messages with "topic purge" and free their space with "log compact" (${runbook('the-disks-are-full')})`
  if (freeBytes < log.diskReserveBytes) return finding.failure(message, advice)
  return freeBytes < 2 * log.diskReserveBytes + log.segmentBytes
    ? finding.warning(message, advice)
    : finding.ok(message)
}

/** `subject` says whose limit it is. */
export function checkDescriptors(subject: string, limit: number): Finding {
  const finding = about('descriptors', subject)
  const message = Number.isFinite(limit) ? `the open file limit is ${limit}` : 'open files are not limited'
  if (limit >= DESCRIPTORS_RECOMMENDED) return finding.ok(message)
  const advice = `raise it to at least ${DESCRIPTORS_RECOMMENDED}: LimitNOFILE in the systemd unit, or ulimit -n`
  if (limit < DESCRIPTORS_MIN) return finding.failure(`${message}, too low for storage and clients`, advice)
  return finding.warning(`${message}, which restricts the number of clients`, advice)
}

/** `limitBytes` is 0 without a limit. `clientBytes` is `clients.memoryBytes` and `hostBytes` the physical memory, if known. */
export function checkMemory(
  subject: string,
  limitBytes: number,
  clientBytes = 0,
  hostBytes = Number.POSITIVE_INFINITY,
): Finding {
  const finding = about('memory', subject)
  if (limitBytes === 0) return finding.ok('memory is not limited')
  const fault = memoryFault(limitBytes, clientBytes)
  if (fault !== undefined) {
    const report = limitBytes < MEMORY_LIMIT_BYTES_MIN ? finding.failure : finding.warning
    return report(fault, 'see "Memory" in docs/operating/capacity.md')
  }
  if (limitBytes > hostBytes) {
    return finding.warning(
      `the limit of ${mebibytes(limitBytes)} exceeds the ${mebibytes(hostBytes)} of this host, so it does not protect the member`,
      'lower "memory.limitBytes" or the limit of the cgroup',
    )
  }
  const { inFlightMessages } = planMemory(limitBytes)
  return finding.ok(`the limit of ${mebibytes(limitBytes)} allows ${inFlightMessages} messages in flight`)
}

async function checkSync(
  { dataFolder, raft }: BrokerConfig,
  directory: string,
  probes: Probes,
): Promise<Finding> {
  const finding = about('fsync', directory)
  const advice = 'use a local SSD that no other write-heavy service shares'
  const times = await probes.syncTimes(directory)
  if (!times.ok) {
    if (times.code === 'ETIMEDOUT') return finding.failure(times.reason, advice)
    const writable = about('directory', dataFolder)
    if (directory !== dataFolder && times.code === 'EACCES') {
      return writable.warning(
        `it does not exist and this user cannot write to ${directory}, so fsync latency was not measured`,
        'create it for the user that runs the member, and run doctor as that user',
      )
    }
    return writable.failure(
      `cannot write: ${times.reason}`,
      'run doctor as the user that runs the member; check the owner, the mount options and the free space',
    )
  }
  const median = times.value[Math.floor(times.value.length / 2)] ?? 0
  const slowest = times.value.at(-1) ?? 0
  const electionMs = raft.tickMs * raft.electionTicksMin
  const message = `median ${median.toFixed(1)} ms, maximum ${slowest.toFixed(1)} ms in ${times.value.length} writes`
  if (median >= electionMs)
    return finding.failure(`${message}; the election timeout is ${electionMs} ms`, advice)
  return median > SYNC_MEDIAN_MS_MAX || slowest >= electionMs
    ? finding.warning(message, advice)
    : finding.ok(message)
}
