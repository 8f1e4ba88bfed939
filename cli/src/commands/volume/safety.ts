/** Shows where a volume's latest writes are, and why its writer waits. */
import {
  ConditionStatus,
  type Replica,
  type SoleCopy,
  SoleCopyStage,
  type Volume,
} from '@keelson/shared/api'
import { describeRetiredNode, describeSoleCopy, unreachedSoleCopy } from '@keelson/shared/model'
import { type Description, timeAndAge } from '../../output/index.ts'
import { dataReplicas, isRetired, replicasOf } from './replicas.ts'

/** Whether the node writes without quorum. */
export function isAlone({ stage }: SoleCopy): boolean {
  return stage === SoleCopyStage.SOLE_COPY_STAGE_ALONE
}

/** Why the volume cannot be written, with the remedy; undefined if nothing holds it up. */
export function whyNotWritable({ status }: Volume): string | undefined {
  return status?.conditions.find(
    (one) => one.type === 'Writable' && one.status === ConditionStatus.CONDITION_STATUS_FALSE,
  )?.message
}

/** The sole copies that are news: the only replica of a volume is one anyway. */
export function soleCopiesOf(volume: Volume): readonly SoleCopy[] {
  return dataReplicas(volume).length < 2 && volume.spec?.replicas === 1
    ? []
    : (volume.status?.soleCopies ?? [])
}

/** Describes the sole copies and the retired replicas, if there are any. */
export function describeSafety(volume: Volume, to: Description, nowMs: number): void {
  const soleCopies = soleCopiesOf(volume)
  for (const copy of soleCopies) {
    const kind = copy.remote && copy.node !== '' ? 'Remote writer' : 'Sole copy'
    const since = timeAndAge(copy.grantedAt, nowMs)

    to.section(`${kind}: ${copy.node || 'unknown'}, since ${since}`, (inner) => {
      inner.line(describeSoleCopy(copy, isAlone(copy)), 'warning')

      for (const replica of dataReplicas(volume)) {
        if (unreachedSoleCopy([copy], replica) === undefined) continue

        inner.line(`${replica.node} is not connected to it, and may lack its writes`, 'warning')
      }
    })
  }

  to.section('Retired:', (inner) => {
    for (const node of volume.status?.retiredNodes ?? []) {
      const isKept = (replica: Replica): boolean =>
        replica.node === node && isRetired(volume, replica)

      inner.line(describeRetiredNode(node, replicasOf(volume).some(isKept)))
    }
  })
}
