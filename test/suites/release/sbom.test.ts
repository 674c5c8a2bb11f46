/** The SBOM and the checksums beside the package, the client's tarball and the archive. */
import { execFile } from 'node:child_process'
import { appendFileSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { licensedPackages } from '../../../scripts/licenses.mjs'
import { PROGRAM_VERSION } from '../../../src/observe/version.ts'
import { CHECKOUT, npm, publicDirectory } from '../integration/package/installed-package.ts'

interface Sbom {
  readonly components: readonly {
    readonly 'bom-ref': string
    readonly name: string
    readonly version: string
  }[]
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[]
}

const exec = promisify(execFile)
/** Compiled into the programs, compiled into the console, a bundled dependency, its dependency, and one that is not bundled. */
const IN_PACKAGE = ['commander', 'preact', 'ws', 'classic-level', 'lz4-napi']
const TOOLS = ['vitest', 'typescript', 'rolldown', 'mqtt', 'dledger-bundled', 'protobufjs8']

test('an audit that skips development dependencies sees every library inside the bundles', () => {
  const locked: Record<string, { name?: string; version: string; dev?: true }> = JSON.parse(
    readFileSync(join(CHECKOUT, 'package-lock.json'), 'utf8'),
  ).packages
  const audited = Object.entries(locked)
    .filter(([, { dev }]) => dev !== true)
    .map(([path, { name = path.split('node_modules/').at(-1), version }]) => `${name}@${version}`)
  const notices = ['dist', 'dist/client', 'dist/console/browser'].map((path) =>
    readFileSync(join(CHECKOUT, path, 'licenses.txt'), 'utf8'),
  )
  const bundled = notices.flatMap(licensedPackages).map(({ name, version }) => `${name}@${version}`)
  expect(bundled).toContainEqual(expect.stringMatching(/^preact@/))
  expect(bundled.filter((id) => !audited.includes(id))).toEqual([])
})

test.each([
  { script: 'package', file: `dledger-${PROGRAM_VERSION}.tgz`, has: IN_PACKAGE, lacks: ['node'] },
  {
    script: 'pack:client',
    file: `dledger-client-${PROGRAM_VERSION}.tgz`,
    has: ['@grpc/grpc-js', 'zod', 'classic-level'],
    lacks: ['node', 'preact', 'ws', 'lz4-napi'],
  },
  {
    script: 'archive',
    file: `dledger-${PROGRAM_VERSION}-linux-${process.arch}.tar.gz`,
    has: [...IN_PACKAGE, 'node'],
    lacks: ['@antoniomuso/lz4-napi-darwin-arm64'],
  },
])(
  'npm run $script lists what it ships, with checksums',
  { timeout: 600_000 },
  async ({ script, file, has, lacks }) => {
    const cwd = publicDirectory()
    onTestFinished(() => rmSync(cwd, { recursive: true, force: true }))
    await npm(CHECKOUT, 'run', script, cwd)

    const text = readFileSync(join(cwd, `${file}.cdx.json`), 'utf8')
    const sbom = JSON.parse(text) as Sbom
    const [sha256] = (await exec('sha256sum', [file], { cwd })).stdout.split(' ')
    expect(sbom).toMatchObject({
      bomFormat: 'CycloneDX',
      metadata: {
        component: {
          name: 'dledger',
          version: PROGRAM_VERSION,
          purl: `pkg:generic/dledger@${PROGRAM_VERSION}`,
          hashes: [{ content: sha256 }],
        },
      },
    })
    const names = sbom.components.map(({ name }) => name)
    const { stdout: listing } = await exec('tar', ['-tzf', file], { cwd, maxBuffer: 2 ** 24 })
    const directories = listing.match(/(?<=node_modules\/)(?:@[^/]+\/)?[^/]+(?=\/package\.json$)/gm) ?? []
    expect(names).toEqual(
      expect.arrayContaining([...has, ...directories.filter((name) => name !== 'dledger')]),
    )
    expect(names.filter((name) => [...lacks, ...TOOLS].includes(name))).toEqual([])

    const refs = [`dledger@${PROGRAM_VERSION}`, ...sbom.components.map((component) => component['bom-ref'])]
    expect(sbom.dependencies.map(({ ref }) => ref)).toEqual([...new Set(refs)])
    expect(new Set(sbom.dependencies.flatMap(({ dependsOn }) => dependsOn))).toEqual(new Set(refs.slice(1)))

    const registry = new URL((await exec('npm', ['config', 'get', 'registry'])).stdout.trim()).host
    for (const local of [registry, '"distribution"', 'node_modules', cwd, CHECKOUT])
      expect(text).not.toContain(local)

    const check = (): Promise<{ stdout: string }> =>
      exec('sha256sum', ['--strict', '-c', `${file}.sha256`], { cwd, env: { ...process.env, LC_ALL: 'C' } })
    expect((await check()).stdout).toBe(`${file}: OK\n${file}.cdx.json: OK\n`)
    appendFileSync(join(cwd, file), 'x')
    await expect(check()).rejects.toMatchObject({ code: 1 })
  },
)
