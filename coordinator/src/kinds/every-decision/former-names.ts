/**
 * Remembers which tenants had a deleted object of a name, so that a short name that a client has
 * stored does not come to mean another tenant's object.
 */
import { EXPENDABLE_LABEL, isHidden, isImageCopy, localName } from '@keelson/shared/model'
import { MAXIMUM_WRITES, type Stamp, type StateView, type Write } from '../../state/index.ts'
import { OWNED_KINDS, ownerOf } from '../across-kinds/ownership.ts'
import type { Decision } from '../common/command.ts'
import type { NamedKind } from '../common/tenancy.ts'

declare module '../../state/records.ts' {
  interface RecordTypes {
    /** By "kind/local name@tenant". */
    readonly formerName: FormerName
  }
}

/** The last deletion of a tenant's object of some name. */
export interface FormerName {
  /** Empty for the administrator. */
  readonly tenant: string
  readonly time: number
}

/** The stored deletions of objects with this local name. */
export function formerNames(state: StateView, kind: NamedKind, name: string): FormerName[] {
  const table = state.table('formerName')
  return table.idsWithPrefix(`${kind}/${name}@`).map((id) => table.get(id)!)
}

/** Adds the names that a decision frees. Those that do not fit are known from their events. */
export function withFormerNames(state: StateView, { now }: Stamp, decision: Decision): Decision {
  const added: Write[] = []
  for (const { id, kind, value } of decision.writes) {
    const owned = value === undefined ? OWNED_KINDS.get(kind) : undefined
    const record = owned && state.table(owned.kind).get(id)
    // Generated names would push out those that users chose.
    if (!record || isHidden(id) || isImageCopy(id) || EXPENDABLE_LABEL in record.meta.labels) {
      continue
    }

    const tenant = ownerOf(state, owned.kind, record)
    const key = `${kind}/${localName(id)}@${tenant}`
    added.push({ kind: 'formerName', id: key, value: { tenant, time: now } })
  }

  if (added.length === 0) return decision

  const spare = Math.max(0, MAXIMUM_WRITES - decision.writes.length)
  return { ...decision, writes: [...decision.writes, ...added.slice(0, spare)] }
}
