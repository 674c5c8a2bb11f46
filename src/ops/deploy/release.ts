/**
 * The program that `deploy` installs. Each build gets its own directory on a host, in the layout of the archive, so an
 * upload never changes the files of a running server.
 */
import { execFileSync, spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { createReadStream, existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import type { Readable } from 'node:stream'
import { createGzip } from 'node:zlib'
import { z } from 'zod'
import { PROGRAM_VERSION } from '../../observe/version.ts'
import { UsageError } from '../exit-codes.ts'
import { PROGRAM_PATH } from '../program-path.ts'
import type { Hosts } from '../hosts/hosts.ts'

const RELEASES = '/opt/dledger/releases'
const STAGE = `${RELEASES}/.upload`
const PACKAGE = 'lib/node_modules/dledger'
const UPLOAD_MS_MAX = 1_800_000
const UNPACK = 'tar -xzf - --no-same-owner --warning=no-timestamp'

const names = z.record(z.string(), z.string()).default({})
const manifestSchema = z.object({
  files: z.array(z.string()).catch([]),
  dependencies: names,
  optionalDependencies: names,
})

export interface Release {
  readonly version: string
  /** The path of its `dledger` on a host. */
  readonly program: string
  /** Rejects unless the release runs on the host. It does not switch the host to the release. */
  upload(hosts: Hosts, host: string): Promise<void>
}

/** The running program with its dependencies, and with its Node for a host that has no supported one. */
export function ownRelease(): Release {
  const entries = packageEntries(dirname(dirname(PROGRAM_PATH)))
  const hash = createHash('sha256')
  // The bundled programs and the pinned versions identify a build, however it was installed.
  for (const [name, base] of entries) {
    if (name.startsWith('node_modules/')) continue
    for (const file of filesIn(join(base, name)))
      hash.update(`${relative(base, file)}\0`).update(readFileSync(file))
  }
  return releaseOf(PROGRAM_VERSION, hash.digest('hex'), async (hosts, host) => {
    const script = `mkdir -p ${STAGE}/{bin,${PACKAGE}}; cd ${STAGE}; ${UNPACK} -C ${PACKAGE}
for name in dledger dledger-cli; do
  printf '%s\\n' '#!/bin/sh' 'self=$(readlink -f "$0")' 'root=\${self%/bin/*}' 'export PATH="$root/node:$PATH"' 'exec node "$root/${PACKAGE}/bin/\${self##*/}.cjs" "$@"' >bin/$name
done
chmod +x bin/*
bin/dledger --version 2>/dev/null || echo needs-node`
    const input = pack([...entries].flatMap(([name, base]) => ['-C', base, name]))
    const output = await hosts
      .run(host, script, { input, timeoutMs: UPLOAD_MS_MAX })
      .finally(() => input.destroy())
    if (!output.includes('needs-node')) return
    const node = createGzip({ level: 1 }).end(readFileSync(process.execPath))
    await hosts.run(host, `cd ${STAGE}; mkdir node; gzip -d >node/node; chmod +x node/node`, {
      input: node,
      timeoutMs: UPLOAD_MS_MAX,
    })
  })
}

/** An archive of `npm run archive`. Throws `UsageError` for any other file. */
export function archiveRelease(path: string): Release {
  let bytes: Buffer
  let version: string
  try {
    bytes = readFileSync(path)
    const manifest = execFileSync('tar', ['-xzOf', '-', '--wildcards', `*/${PACKAGE}/package.json`], {
      input: bytes,
      encoding: 'utf8',
      stdio: 'pipe',
    })
    version = z.object({ version: z.string().regex(/^\d[\w.+-]*$/) }).parse(JSON.parse(manifest)).version
  } catch {
    throw new UsageError(
      `--package needs a readable archive of "npm run archive", which ${path} is not. To deploy a tarball of npm, install it on this machine and omit --package.`,
    )
  }
  return releaseOf(version, createHash('sha256').update(bytes).digest('hex'), async (hosts, host) => {
    await hosts.run(host, `${UNPACK} -C ${STAGE} --strip-components=1`, {
      input: createReadStream(path),
      timeoutMs: UPLOAD_MS_MAX,
    })
  })
}

/** Rule: a release has its name only while it is complete. An upload deletes all releases but the one in use. */
function releaseOf(version: string, hash: string, stage: Release['upload']): Release {
  const directory = `${RELEASES}/${version}-${hash.slice(0, 12)}`
  const prepare = `if [ -d ${directory} ]; then echo release-present; exit; fi
rm -rf ${STAGE}
for old in ${RELEASES}/*; do
  [ -d "$old" ] && ! [ "$old/bin/dledger" -ef /usr/local/bin/dledger ] && ! [ "$old/bin/dledger-cli" -ef /usr/local/bin/dledger-cli ] || continue
  mv -T "$old" ${STAGE}; rm -rf ${STAGE}
done
mkdir -p ${STAGE}`
  const commit = `chmod -R u+w,go=rX ${STAGE}; cd ${STAGE}/${PACKAGE}
PATH=${STAGE}/node:$PATH node -e 'require("level"); require("lz4-napi")' || fail "this build does not run on the host ($(uname -m)): give --package with an archive that was built for it"
sync -f ${STAGE}; mv -T ${STAGE} ${directory}`
  return {
    version,
    program: `${directory}/bin/dledger`,
    async upload(hosts, host) {
      if ((await hosts.run(host, prepare)).includes('release-present')) return
      await stage(hosts, host)
      await hosts.run(host, commit)
    },
  }
}

/** The paths of the package and its dependencies, each with the directory to which it is relative. */
function packageEntries(root: string): Map<string, string> {
  const manifestOf = (path: string): z.output<typeof manifestSchema> =>
    manifestSchema.parse(JSON.parse(readFileSync(join(path, 'package.json'), 'utf8')))
  const entries = new Map(
    ['package.json', 'LICENSE', ...manifestOf(root).files]
      .filter((name) => existsSync(join(root, name)))
      .map((name) => [name, root]),
  )
  const packages = new Set([root])
  for (const path of packages) {
    const { dependencies, optionalDependencies } = manifestOf(path)
    for (const dependency of Object.keys({ ...dependencies, ...optionalDependencies })) {
      const name = `node_modules/${dependency}`
      let base = path
      while (base !== '/' && !existsSync(join(base, name, 'package.json'))) base = dirname(base)
      if (!existsSync(join(base, name, 'package.json'))) continue
      packages.add(join(base, name))
      // A nested dependency is part of the package that contains it.
      if (join(root, '/').startsWith(join(base, '/')) && !entries.has(name)) entries.set(name, base)
    }
  }
  return entries
}

function filesIn(path: string): string[] {
  if (!statSync(path).isDirectory()) return [path]
  return readdirSync(path)
    .sort()
    .flatMap((name) => filesIn(join(path, name)))
}

/** The stream ends only if tar succeeds. */
function pack(args: readonly string[]): Readable {
  const tar = spawn('tar', ['-chf', '-', '--exclude=.bin', ...args], { stdio: ['ignore', 'pipe', 'inherit'] })
  const packed = tar.stdout.pipe(createGzip({ level: 1 }), { end: false }).on('close', () => tar.kill())
  tar.on('error', (error) => packed.destroy(error))
  tar.on('close', (code) =>
    code === 0 ? packed.end() : packed.destroy(new Error('tar cannot pack this installation')),
  )
  return packed
}
