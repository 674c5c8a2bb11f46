/** The launcher of the `dledger` program. This file is as far from the package root as the bundled programs are. */
import { fileURLToPath } from 'node:url'

export const PROGRAM_PATH = fileURLToPath(new URL('../../bin/dledger.cjs', import.meta.url))
