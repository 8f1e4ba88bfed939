/** Explains why a VM cannot restart after a loss, whether for capacity or another constraint. */
import { plural } from '@keelson/shared/model'
import type { Fleet, PlacedMachine } from '../fleet/index.ts'
import type { Homeless } from './refit.ts'
import { allowedRows, allows, type PlacedRules, rowsIn } from './rules.ts'
import { amountOf } from './words.ts'

/** One clause about a VM for which no node was found among those that are not `lost`. */
export function whyStopped(
  fleet: Fleet,
  rules: PlacedRules,
  { machine, mask, near }: Pick<Homeless, 'machine' | 'mask' | 'near'>,
  lost: Uint8Array,
): string {
  const isLeft = (host: number) => lost[host] !== 1
  const leftCount = fleet.hostCount - rowsIn(lost).length
  const allowed = mask ? allowedRows(mask).filter(isLeft).length : leftCount
  const beside = near?.filter((host) => isLeft(host) && allows(mask, host)).length ?? allowed
  // A forbidden node with free capacity is more informative than a full one.
  const forbidden = mask && firstForbidden(fleet, machine, mask, lost)
  const need = needText(fleet, machine)
  const rule = forbidden === undefined ? null : rules.machine(machine.name).whyNot?.(forbidden)
  const because = rule ? `: ${rule}` : ''
  if (allowed === 0 && forbidden !== undefined)
    return `its rules allow none of the ${plural(leftCount, 'node')} left${because}`
  if (beside < allowed)
    return `it requires local replicas, and no remaining node with them has capacity for its ${need}`
  if (forbidden !== undefined)
    return `no remaining node that its rules allow has capacity for its ${need}${because}`
  return `no remaining node has capacity for its ${need}`
}

function firstForbidden(
  fleet: Fleet,
  machine: PlacedMachine,
  mask: Uint8Array,
  lost: Uint8Array,
): number | undefined {
  for (let host = 0; host < fleet.hostCount; host++)
    if (lost[host] !== 1 && mask[host] !== 1 && hasRoom(fleet, machine, host)) return host
  return undefined
}

function hasRoom({ columns }: Fleet, { amounts }: PlacedMachine, host: number): boolean {
  return amounts.every(({ amount, column }) => {
    const { capacity, used } = columns[column]!
    return amount === 0 || capacity[host]! - used[host]! >= amount
  })
}

/** What a VM needs, in words. */
export function needText({ columns }: Fleet, { amounts }: PlacedMachine): string {
  return amounts
    .filter(({ amount }) => amount > 0)
    .map(({ amount, column }) => amountOf(columns[column]!.name, amount))
    .join(' and ')
}
