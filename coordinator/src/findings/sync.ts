/** The finding about failures to send desired state or to store node reports. */
import type { Case } from './cases.ts'
import { listSubjects, type Trouble } from './trouble.ts'

/** The finding for records that cannot be exchanged with their nodes. */
export function syncTrouble(faults: readonly Case[]): Trouble {
  const cases = [...new Map(faults.map((fault) => [fault.subject, fault])).values()]
  const first = cases[0]?.subject ?? ''
  return {
    reason: 'SyncFailed',
    urgency: 'Now',
    one: `${first} is out of sync`,
    many: `{} objects are out of sync: ${listSubjects(cases)}`,
    command: `keelson ${first.replace('/', ' show ')}`,
    cases,
  }
}
