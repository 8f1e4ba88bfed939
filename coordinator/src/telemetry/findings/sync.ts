/** Reports failures to send desired state to nodes or to store their reports. */
import type { FindingCase } from './cases.ts'
import { type FindingGroup, listSubjects } from './finding-group.ts'

/** The finding for records that cannot be exchanged with their nodes. */
export function syncFinding(faults: readonly FindingCase[]): FindingGroup {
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
