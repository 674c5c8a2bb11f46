/**
 * `npm run pack:client [-- DIR]`: writes dledger-client-VERSION.tgz to DIR (default: the clone) and prints its path.
 * The package in it is named `dledger` too, so an application's imports are the same with either tarball.
 * Its SBOM and checksums are written beside it.
 */
import { copyFileSync, cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { writeSbomAndChecksums } from './sbom.mjs'
import { giveUp, npmProgram, ROOT, run, setUp } from './setup.mjs'

/** The only library that the bundle lacks. The spool's lock needs its native module. */
const NATIVE = 'level'
/** The parts of a library that neither run nor build it. */
const UNUSED = /^(?:test|CHANGELOG\.md|README\.md|UPGRADING\.md)$/

const manifest = manifestOf(ROOT)
const directory = resolve(process.env['INIT_CWD'] ?? '.', process.argv[2] ?? ROOT)
if (!existsSync(directory)) giveUp(`the directory ${directory} does not exist`)
setUp()

const stage = mkdtempSync(join(tmpdir(), 'dledger-client-'))
process.once('exit', () => rmSync(stage, { recursive: true, force: true }))
for (const path of ['LICENSE', 'dist/client']) copy(path)
for (const path of withDependencies(NATIVE)) copy(path, (file) => !UNUSED.test(basename(file)))
writeFileSync(join(stage, 'package.json'), `${JSON.stringify(clientManifest(), null, 2)}\n`)
const flags = ['--pack-destination', stage, '--ignore-scripts', '--dry-run=false']
run('packing', [npmProgram(), 'pack', stage, ...flags])

const tarball = join(directory, `dledger-client-${manifest.version}.tgz`)
copyFileSync(join(stage, `dledger-${manifest.version}.tgz`), tarball)
writeSbomAndChecksums(tarball)
console.log(tarball)

function clientManifest() {
  const { name, version, license, type, engines, main, types, exports, files, dependencies } = manifest
  return {
    name,
    version,
    description: 'The client of dledger, without the broker and its tools',
    license,
    private: true,
    type,
    engines,
    main,
    types,
    exports: { '.': exports['.'], './package': exports['./package'], './*': exports['./*'] },
    files: files.filter((path) => path.startsWith('dist/client/')),
    dependencies: { [NATIVE]: dependencies[NATIVE] },
    bundleDependencies: [NATIVE],
  }
}

/** The directories of a package and of all that it needs. A nested dependency is part of the package that contains it. */
function withDependencies(name) {
  const paths = new Set([join('node_modules', name)])
  for (const path of paths) {
    for (const dependency of Object.keys(manifestOf(join(ROOT, path)).dependencies ?? {})) {
      const nested = join(path, 'node_modules', dependency)
      paths.add(existsSync(join(ROOT, nested)) ? nested : join('node_modules', dependency))
    }
  }
  return paths
}

function copy(path, filter = () => true) {
  cpSync(join(ROOT, path), join(stage, path), { recursive: true, filter })
}

function manifestOf(root) {
  return JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
}
