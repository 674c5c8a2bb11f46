/**
 * Reports what a host shows of encryption at rest. A cloud or a disk can encrypt without the kernel's knowledge, so the
 * answer is never "unencrypted", and every finding has the level `ok`.
 */
import { join } from 'node:path'
import { STORE_FOLDERS } from '../../base/file-systems.ts'
import { about, type Finding } from './finding.ts'
import type { Probed, Probes } from './probes.ts'

/** One finding for each store directory and each swap area. A missing directory counts as a part of its nearest ancestor. */
export async function checkEncryption(dataFolder: string, probes: Probes): Promise<Finding[]> {
  const findings = STORE_FOLDERS.map(async (folder) => {
    const path = join(dataFolder, folder)
    const directory = await probes.existingDirectory(path)
    return report(path, directory.ok ? await probes.cryptVolumes(directory.value) : directory)
  })
  return [...(await Promise.all(findings)), ...(await checkSwap(probes))]
}

async function checkSwap(probes: Probes): Promise<Finding[]> {
  const areas = await probes.swapAreas()
  if (!areas.ok) return [report('swap', areas)]
  if (areas.value.length === 0) return [about('encryption', 'swap').ok('none is in use')]
  return Promise.all(areas.value.map(async (path) => report(`swap ${path}`, await probes.cryptVolumes(path))))
}

function report(subject: string, volumes: Probed<readonly string[]>): Finding {
  const { ok } = about('encryption', subject)
  if (!volumes.ok) return ok(`unknown: ${volumes.reason}`)
  if (volumes.value.length === 0) return ok('unknown: only dm-crypt is visible from this host')
  return ok(`on dm-crypt (${volumes.value.join(', ')})`)
}
