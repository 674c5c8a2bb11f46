/** Checks a member's configuration file, and then its host. */
import { BrokerError } from '../../base/errors.ts'
import { loadBrokerConfig } from '../../config/config-file.ts'
import { defaultMemberTls } from '../clients/connections.ts'
import { about, type Finding } from './finding.ts'
import { checkHost } from './host-checks.ts'
import type { Probes } from './probes.ts'
import { detectMemoryLimit } from '../../store/memory-limit.ts'

export async function checkFile(file: string, probes: Probes): Promise<Finding[]> {
  const finding = about('config', file)
  try {
    const config = loadBrokerConfig(file, detectMemoryLimit())
    const { mode = 'optional', ca, cert, key } = config.tls ?? {}
    if (mode !== 'optional')
      defaultMemberTls({ caPath: ca, ...(mode === 'mutual' ? { certPath: cert, keyPath: key } : {}) })
    return [finding.ok(`member ${config.id} of ${config.group}`), ...(await checkHost(config, probes))]
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code !== 'CONFIG_INVALID') throw error
    return [finding.failure(error.message, 'correct the file; the other checks depend on it')]
  }
}
