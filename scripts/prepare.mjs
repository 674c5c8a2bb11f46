/** The `prepare` script: builds the package when npm packs it or installs it from a Git repository or a directory. */
import { ROOT, setUp } from './setup.mjs'

const { env } = process
const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global'
/** npm sets this for the `npm install` that it runs in its temporary clone of a Git dependency. */
const isGitDependency = env['_PACOTE_NO_PREPARE_'] !== undefined
/** `npm ci` and `npm install` in a checkout must install only what was asked for, also with `--omit=dev`. */
const installsDependencies =
  ['ci', 'install'].includes(env.npm_command) && env.npm_config_local_prefix === ROOT && !isGlobal

if (isGitDependency && isGlobal && env.npm_config_install_links !== 'true') {
  console.error(
    'dledger cannot be installed globally from Git in this way, because npm would link to a temporary clone and then delete it. ' +
      'Add --install-links, or run "npm pack" in a clone and install that tarball.',
  )
  process.exitCode = 1
} else if (!installsDependencies) {
  setUp()
}
