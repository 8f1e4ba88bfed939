/** Keeps a new object from changing what an existing name or device path refers to. */
import { KeelsonError } from '@keelson/shared/errors'
import { flatName, localName, qualifiedName } from '@keelson/shared/model'
import type { RecordTypes, StateView, Write } from '../../state/index.ts'
import { isVisibleTo, OWNED_KINDS } from '../across-kinds/ownership.ts'
import { idOfFlatName } from '../common/ids.ts'
import type { NamedKind } from '../common/tenancy.ts'

/** Raises ALREADY_EXISTS for the first new object whose name conflicts. */
export function enforceUniqueNames(state: StateView, writes: readonly Write[]): void {
  const flatNames = new Set<string>()
  for (const { id, kind, value } of writes) {
    const owned = OWNED_KINDS.get(kind)
    if (!owned || !value || state.table(kind).has(id)) continue

    const { tenant = '' } = (value as RecordTypes[NamedKind]).meta
    const flat = flatName(id)
    const conflict =
      flatNames.has(`${kind}/${flat}`) || idOfFlatName(state, owned.kind, flat)
        ? `another ${owned.noun} is called ${flat} on the nodes`
        : conflictInTenant(state, owned.kind, id, tenant)
    if (conflict) {
      throw new KeelsonError('ALREADY_EXISTS', `the ${owned.noun} name "${id}" is taken`, {
        details: [`${conflict}: choose another name`],
      })
    }

    flatNames.add(`${kind}/${flat}`)
  }
}

function conflictInTenant(
  state: StateView,
  kind: NamedKind,
  id: string,
  tenant: string,
): string | undefined {
  const table = state.table(kind)
  const other = table.get(qualifiedName(tenant, id)) ?? table.get(localName(id))
  if (!other || !isVisibleTo(state, tenant, kind, other)) return undefined
  return `tenant "${tenant}" can already use an object of this name`
}
