/** Runs the loop of a listing or a total under the member's scheduler. */
import { ADMINISTRATION, ITEM_UNITS, type Scheduler } from '../base/scheduler.ts'

/** Visits the rows and yields to the event loop when the budget is spent, so the state can change between two rows. */
export async function visitRows<Row>(
  scheduler: Scheduler,
  rows: Iterable<Row>,
  visit: (row: Row) => void,
): Promise<void> {
  for (const row of rows) {
    visit(row)
    scheduler.charge(ITEM_UNITS)
    if (scheduler.mustWait(ADMINISTRATION)) await scheduler.wait(ADMINISTRATION)
  }
}
