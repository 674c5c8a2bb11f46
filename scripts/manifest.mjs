/**
 * `npm run manifest`: renders deploy/kubernetes/dledger.yaml from the Helm chart, which needs `helm` on the PATH. The
 * header records a digest of the chart, so that a test without Helm can tell that the manifest is stale.
 */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ROOT } from './setup.mjs'

export const CHART = join(ROOT, 'deploy', 'helm', 'dledger')
export const MANIFEST = join(ROOT, 'deploy', 'kubernetes', 'dledger.yaml')

export function manifestHeader() {
  const hash = createHash('sha256')
  for (const name of readdirSync(CHART, { recursive: true }).map(String).sort()) {
    // The list of configuration keys does not affect what is rendered.
    if (name.startsWith('generated')) continue
    if (statSync(join(CHART, name)).isFile()) hash.update(`${name}\n`).update(readFileSync(join(CHART, name)))
  }
  return `# One broker group of three members. Create its Secret and found it after the first apply: docs/operating/containers.md.
# Web console: kubectl -n dledger port-forward dledger-0 5557, then https://localhost:5557
# Rendered by "npm run manifest" from deploy/helm/dledger (${hash.digest('hex').slice(0, 16)}).
`
}

export function renderManifest() {
  const args = ['template', 'dledger', CHART, '--namespace', 'dledger', '--set', 'renderNamespace=true']
  const rendered = execFileSync('helm', args, { encoding: 'utf8' })
  return manifestHeader() + rendered.replace(/^---\n/, '').replaceAll(/^(?:# Source: .*)?\n/gm, '')
}

if (process.argv[1] === fileURLToPath(import.meta.url)) writeFileSync(MANIFEST, renderManifest())
