/** Words the scheduler's answer about an estate. */
import type { AddedNodes, PlanImportsResponse } from '@keelson/shared/api'
import { plural } from '@keelson/shared/model'
import type { Field } from '../../../../output/index.ts'

/** The lines below the table of a dry run. */
export function fitFields(plan: PlanImportsResponse): Field[] {
  const { brokenGuarantee, imports, toFit, toKeepReserve } = plan
  const placed = imports.filter(({ node }) => node !== '')
  const short = Map.groupBy(
    imports.filter(({ runsOut }) => runsOut !== ''),
    ({ runsOut }) => runsOut,
  )

  const fields: Field[] = [['Placed', `${placed.length} of ${plural(imports.length, 'VM')}`]]
  if (short.size > 0) {
    const lacks = Array.from(short, ([filter, vms]) => `${filter} (${plural(vms.length, 'VM')})`)
    fields.push(['Runs out', lacks.join(', ')], ['To fit', describeAdded(toFit)])
  }

  if (short.size === 0) {
    fields.push(['N+1 reserve', brokenGuarantee ? `no; ${brokenGuarantee}` : 'yes'])
  }

  if (short.size > 0 || brokenGuarantee) {
    fields.push([
      'For the reserve',
      `an enforced N+1 guarantee, and ${describeAdded(toKeepReserve)}`,
    ])
  }

  return fields
}

function describeAdded(added: AddedNodes | undefined): string {
  if (!added) return 'other nodes than the present ones, or other VMs'
  if (added.like.length === 0) return 'no more nodes'
  return `${plural(added.like.length, 'more node')} like ${[...new Set(added.like)].join(', ')}`
}
