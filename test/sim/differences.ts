/** What the administrator does about a cluster on hold. */
import { KeelsonError } from '@keelson/shared/errors'
import type { DifferenceReport } from '@keelson/shared/model'
import {
  acceptDifferences,
  reportDifferences,
} from '../../coordinator/src/api/cluster/differences.ts'
import { ACTOR } from './admin.ts'
import type { Cluster } from './cluster.ts'

/** Runs `cluster differences list`; undefined while no coordinator serves. */
export function listDifferences({ world }: Cluster): DifferenceReport | undefined {
  return world.state() && reportDifferences(world.coordinator()!())
}

/** Runs `cluster differences accept`, and returns its refusal. Only nodes without power are off. */
export async function accept({ faults, world }: Cluster): Promise<KeelsonError | undefined> {
  try {
    const term = world.coordinator()?.()
    if (!term) return new KeelsonError('UNAVAILABLE', 'no coordinator runs')

    const { differences, id, missingNodes } = reportDifferences(term)
    const offNodes = missingNodes.filter(faults.isOff)
    await acceptDifferences(term, ACTOR, { offNodes, reportId: id, dryRun: false })
    world.note(`ADMIN accepted ${differences.length} differences; off: ${offNodes}`)
    return undefined
  } catch (error) {
    if (error instanceof KeelsonError && error.code !== 'INTERNAL') return error
    throw error
  }
}
