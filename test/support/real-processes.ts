/** The setup of every test file that starts real processes. */
import { basename, join } from 'node:path'
import { expect } from 'vitest'
import { Admin } from '../../harness/clients/admin.ts'
import { Group } from '../../harness/group.ts'

Group.longElectionsByDefault = true
Group.pollMs = 200
Group.waitMsMax = 180_000
Admin.queryMsMax = 10_000

const kept = process.env['KEPT_LOGS']
if (kept !== undefined) process.env['KEPT_LOGS'] = join(kept, basename(expect.getState().testPath ?? ''))
