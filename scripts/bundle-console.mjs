/**
 * `node scripts/bundle-console.mjs DIR [PREVIOUS]`: bundles src/console/browser into DIR/console/browser, or copies an
 * unchanged console from PREVIOUS. The result is index.html, licenses.txt, and one script, style sheet and icon in assets/,
 * each named by a hash of its content. The pages of the manual, with their script and style sheet, are in manual/.
 */
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join, parse } from 'node:path'
import { buildPart } from './build-part.mjs'
import { licenses } from './licenses.mjs'
import { manualPages, ROOT } from './setup.mjs'

const SOURCE = join(ROOT, 'src', 'console', 'browser')

/** Rolldown does not bundle CSS. Each file becomes an empty module, whose position gives the order of the cascade. */
const emptyCss = {
  name: 'empty-css',
  load: (id) =>
    id.endsWith('.css') ? { code: '', moduleType: 'js', moduleSideEffects: 'no-treeshake' } : null,
}

await buildPart('console', bundleConsole, [...manualPages(), 'src/console/browser/tsconfig.json'])

async function bundleConsole(part) {
  const write = (path, content) => part.write(join('console', 'browser', path), content)
  /** Returns the path, which has the hash. */
  const writeHashed = (file, content) => {
    const { dir, name, ext } = parse(file)
    const path = `${dir}/${name}-${createHash('sha256').update(content).digest('hex').slice(0, 12)}${ext}`
    write(path, content)
    return path
  }
  const page = await bundleOf(part, 'main.tsx')
  const manual = await bundleOf(part, 'manual/main.ts')

  const icon = writeHashed('assets/favicon.svg', part.read(join(SOURCE, 'favicon.svg')))
  const html = part
    .read(join(SOURCE, 'index.html'))
    .replace('"main.js"', `"${writeHashed('assets/main.js', page.script)}"`)
    .replace('"main.css"', `"${writeHashed('assets/main.css', page.style)}"`)
    .replace('"favicon.svg"', `"${icon}"`)
  write('index.html', html)
  write('licenses.txt', licenses('The dledger console', [...page.moduleIds, ...manual.moduleIds]))

  const script = writeHashed('manual/main.js', manual.script)
  const style = writeHashed('manual/main.css', manual.style)
  const { renderManual } = await import('./render-manual.mjs')
  for (const [path, content] of renderManual({ script, style, icon })) write(path, content)
}

async function bundleOf(part, entry) {
  // Loading the bundler takes longer than copying an unchanged console.
  const { rolldown } = await import('rolldown')
  const bundle = await rolldown({
    input: join(SOURCE, entry),
    platform: 'browser',
    tsconfig: join(SOURCE, 'tsconfig.json'),
    plugins: [emptyCss, part.plugin],
    onLog(level, log, report) {
      // An import of one of Node's modules would otherwise fail only in the browser.
      report(log.code === 'UNRESOLVED_IMPORT' ? 'error' : level, log)
    },
  })
  // One file, so that an open page needs nothing more from a member that has stopped or been upgraded.
  const { output } = await bundle.generate({ format: 'esm', minify: true, codeSplitting: false })
  const [{ code, moduleIds }] = output
  const style = moduleIds
    .filter((id) => id.endsWith('.css'))
    .map((id) => readFileSync(id, 'utf8'))
    .join('\n')
  return { script: `/*! Third-party licenses: ../licenses.txt */\n${code}`, style, moduleIds }
}
