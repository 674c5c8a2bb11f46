import { syncBuiltinESMExports } from 'node:module'
import v8 from 'node:v8'
import vm from 'node:vm'
import { afterEach, expect, test, vi } from 'vitest'
import { PROCESS_MEMORY } from '../../../src/member/memory/process-memory.ts'
import { settle } from '../../support/simulated/manual-clock.ts'

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

test.each([true, false])(
  'compaction is on only during a collection that asks for it: %s',
  async (compacts) => {
    const setFlags = vi.spyOn(v8, 'setFlagsFromString').mockReturnValue(undefined)
    let finish: ((measurement: vm.MemoryMeasurement) => void) | undefined
    vi.spyOn(vm, 'measureMemory').mockReturnValue(
      new Promise((resolve) => {
        finish = resolve
      }),
    )
    syncBuiltinESMExports()
    PROCESS_MEMORY.collectIncrementally(compacts)
    await settle()
    expect(setFlags.mock.calls).toEqual(compacts ? [['--compact-on-every-full-gc']] : [])
    finish?.({ total: { jsMemoryEstimate: 0, jsMemoryRange: [0, 0] } })
    await settle()
    expect(setFlags).toHaveBeenLastCalledWith('--no-compact-on-every-full-gc')
  },
)
