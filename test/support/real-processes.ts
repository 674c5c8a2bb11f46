/** The setup of every test file that starts real processes. */
import { basename, join } from 'node:path'
import { expect } from 'vitest'
import { Admin } from '../../harness/clients/admin.ts'
import { Group } from '../../harness/group.ts'

Group.longElectionsByDefault = true
Group.pollMs = 200
Group.waitMsMax = 180_000
Admin.queryMsMax = 10_000

// The current context of the developer must not direct a test to a real cluster.
process.env['DLEDGER_CONTEXTS_FILE'] = '/dev/null/contexts.json'
delete process.env['DLEDGER_CONTEXT']

const kept = process.env['KEPT_LOGS']
if (kept !== undefined) process.env['KEPT_LOGS'] = join(kept, basename(expect.getState().testPath ?? ''))
