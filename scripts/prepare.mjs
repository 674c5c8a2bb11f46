/**
 * The `prepare` script: builds the package when npm packs it or installs it from a Git repository or a directory.
 * `npm ci` and `npm install` in a checkout run it too. They must install only what was asked for, so it does nothing there.
 */
import { ROOT, setUp } from './setup.mjs'

const { npm_command: command, npm_config_local_prefix: project, npm_config_global: global } = process.env
const installsDependencies = ['ci', 'install'].includes(command) && project === ROOT && global !== 'true'

if (!installsDependencies) setUp()
