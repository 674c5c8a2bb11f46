/**
 * `npm run package [-- DIR]`: writes the tarball of `npm pack`, its SBOM and their checksums to DIR (default: the clone),
 * and prints the tarball's path.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { writeSbomAndChecksums } from './sbom.mjs'
import { giveUp, npmProgram, ROOT, run, setUp } from './setup.mjs'

const { version, dependencies, bundleDependencies } = JSON.parse(
  readFileSync(join(ROOT, 'package.json'), 'utf8'),
)
const directory = resolve(process.env['INIT_CWD'] ?? '.', process.argv[2] ?? ROOT)
if (!existsSync(directory)) giveUp(`the directory ${directory} does not exist`)
setUp()

run('packing', [npmProgram(), 'pack', '--pack-destination', directory, '--ignore-scripts', '--dry-run=false'])
const tarball = join(directory, `dledger-${version}.tgz`)
const fetched = Object.keys(dependencies).filter((name) => !bundleDependencies.includes(name))
writeSbomAndChecksums(tarball, fetched)
console.log(tarball)
