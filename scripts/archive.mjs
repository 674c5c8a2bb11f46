/**
 * `npm run archive [-- DIR]`: writes dledger-VERSION-linux-ARCH.tar.gz to DIR (default: the clone) and prints its path.
 * The archive holds the installed package and the Node that runs this script, so a host needs neither Node nor npm.
 * Its SBOM and checksums are written beside it.
 */
import { execFileSync } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { writeSbomAndChecksums } from './sbom.mjs'
import { giveUp, npmProgram, ROOT, run, setUp } from './setup.mjs'

/** The C and C++ runtime, which a host is expected to have. */
const SYSTEM_LIBRARY = /^(?:ld-|lib(?:c|m|dl|rt|pthread|atomic|gcc_s|stdc\+\+)\.)/
/** Where Node's license is below its prefix: in an official build, and in a distribution's package. */
const NODE_LICENSES = ['LICENSE', 'share/doc/nodejs/LICENSE', 'share/doc/nodejs/copyright']

const { version, bin } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
const name = `dledger-${version}-${process.platform}-${process.arch}`
const directory = resolve(process.env['INIT_CWD'] ?? '.', process.argv[2] ?? ROOT)
if (!existsSync(directory)) giveUp(`the directory ${directory} does not exist`)
checkNodeIsPortable()
const license = nodeLicense()
setUp()

const stage = mkdtempSync(join(tmpdir(), 'dledger-archive-'))
process.once('exit', () => rmSync(stage, { recursive: true, force: true }))
const root = join(stage, name)
const quiet = ['--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund']
run('packing', [npmProgram(), 'pack', '--pack-destination', stage, ...quiet])
const tarball = join(stage, `dledger-${version}.tgz`)
run('installing', [npmProgram(), 'install', '--global', '--prefix', root, tarball, ...quiet])

// Node stays out of bin, so that linking bin/* into the PATH does not replace the host's Node.
mkdirSync(join(root, 'node'))
copyFileSync(process.execPath, join(root, 'node', 'node'))
copyFileSync(license, join(root, 'node', 'LICENSE'))
for (const [program, script] of Object.entries(bin)) {
  rmSync(join(root, 'bin', program))
  writeFileSync(join(root, 'bin', program), launcher(script), { mode: 0o755 })
}

const archive = join(directory, `${name}.tar.gz`)
// The service user must be able to read the files, whatever the umask is here.
const ownership = ['--owner=0', '--group=0', '--numeric-owner', '--mode=u+rw,go=rX']
execFileSync('tar', ['-C', stage, ...ownership, '-czf', archive, name], { stdio: 'inherit' })
writeSbomAndChecksums(archive)
console.log(archive)

/** `exec` keeps the process id, so signals from systemd reach Node. The scripts that `drill` runs need Node on the PATH. */
function launcher(script) {
  return `#!/bin/sh
self=$(readlink -f "$0")
root=\${self%/bin/*}
export PATH="$PATH:$root/node"
exec "$root/node/node" "$root/lib/node_modules/dledger/${script}" "$@"
`
}

function checkNodeIsPortable() {
  const libraries = execFileSync('ldd', [process.execPath], { encoding: 'utf8' }).match(/\S+(?= =>)/g) ?? []
  const foreign = libraries.filter((library) => !SYSTEM_LIBRARY.test(library.split('/').at(-1)))
  if (foreign.length === 0) return
  giveUp(
    `${process.execPath} needs ${foreign.join(', ')}, which other hosts may lack: run this with a build from nodejs.org`,
  )
}

function nodeLicense() {
  const places = NODE_LICENSES.map((path) => join(dirname(dirname(process.execPath)), path))
  return (
    places.find(existsSync) ?? giveUp(`the archive must include Node's license, but ${places[0]} is missing`)
  )
}
