import { expect, test } from 'vitest'
import { isSystemGroup, isSystemTopic } from '../../../src/base/text/system-names.ts'

test("names of RocketMQ's own are known, and others are not", () => {
  expect(['TBW102', 'rmq_sys_x', 'orders', 'tbw102'].map(isSystemTopic)).toEqual([true, true, false, false])
  expect(['CID_RMQ_SYS_x', 'billing'].map(isSystemGroup)).toEqual([true, false])
})
