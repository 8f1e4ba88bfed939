/** Reports stored resources that fail this release's validation. */
import { isWithin, type ObjectMeta } from '@keelson/shared/model'
import { KINDS, VALIDATED_KINDS, whyInvalid } from '../../kinds/index.ts'
import type { RecordKind, StateView } from '../../state/index.ts'
import type { FindingCase } from './cases.ts'
import { type FindingGroup, listSubjects } from './finding-group.ts'

/** Per table, the ids that changed since the last check or failed it. */
const suspects = new WeakMap<object, Set<string>>()

/** The finding that names invalid records. */
export function invalidRecords(state: StateView): FindingGroup {
  const cases = VALIDATED_KINDS.flatMap((kind) => invalidOfKind(state, kind))
  const first = cases[0]?.subject ?? ''
  return {
    reason: 'RecordInvalid',
    urgency: 'Soon',
    one: `${first} is no longer valid`,
    many: `{} records are no longer valid: ${listSubjects(cases)}`,
    command: `keelson ${first.replace('/', ' show ')}`,
    cases,
  }
}

function invalidOfKind(state: StateView, kind: RecordKind): readonly FindingCase[] {
  const table = state.table(kind)
  // A tenant's view hides records that the rules need.
  if (!table.follow) return []

  const ids = suspects.get(table) ?? watchSuspects(state, kind)
  suspects.set(table, ids)

  const noun = KINDS.find(({ resource }) => resource?.kind === kind)?.resource?.noun ?? kind
  const cases: FindingCase[] = []
  for (const id of [...ids].sort()) {
    const message = whyInvalid(state, kind, id)
    if (message === undefined) ids.delete(id)
    else cases.push({ subject: `${noun}/${id}`, message })
  }

  return cases
}

function watchSuspects(state: StateView, kind: RecordKind): Set<string> {
  const table = state.table(kind)
  const ids = table.follow!()
  for (const id of table.sortedIds()) ids.add(id)

  // New restrictions on a tenant can invalidate records that have not changed.
  state.table('tenant').listen?.((name, before, now) => {
    if (!before || before.meta.generation === now?.meta.generation) return

    for (const [id, record] of table.entries()) {
      if (isWithin((record as { meta?: ObjectMeta }).meta?.tenant ?? '', name)) ids.add(id)
    }
  })

  return ids
}
