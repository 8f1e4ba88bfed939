/** Reports the replicated volumes whose latest writes may be on a single disk. */
import { describeSoleCopy, type SoleCopy, type Volume } from '@keelson/shared/model'
import { volumeCauses, whyNoneCurrent } from '../../kinds/index.ts'
import { createSelection, type StateView } from '../../state/index.ts'
import type { FindingCase } from './cases.ts'
import type { FindingGroup } from './finding-group.ts'

/** An attach, a short resync or the reboot of a peer ends sooner. */
const SOLE_COPY_DELAY_MS = 300_000

/** A diskless writer is listed for as long as it is attached, but its writes are on its peers. */
function soleCopyOf({ spec, status }: Volume): SoleCopy | undefined {
  return spec.replicas < 2 ? undefined : status.soleCopies?.find(({ remote }) => !remote)
}

/** The volumes that want two or more replicas, and may have writes on only one. */
export const volumesWithSoleCopy = createSelection(
  (volume: Volume) => soleCopyOf(volume) !== undefined,
)

/** The offline node without which no replica of the volume is known to be current. */
export function awaitedSoleCopy(state: StateView, volume: Volume): string | undefined {
  const node = soleCopyOf(volume)?.node
  if (node === undefined || state.nodes.get(node)?.status.phase === 'Online') return undefined
  return whyNoneCurrent(state, volume) && node
}

/** An urgent finding for sole copies that are offline, and a warning for those that last. */
export function soleCopyFindings(state: StateView, now: number): readonly FindingGroup[] {
  const offline: FindingCase[] = []
  const lasting: FindingCase[] = []

  for (const volume of volumesWithSoleCopy(state.volumes)) {
    const subject = `volume/${volume.meta.name}`
    const copy = soleCopyOf(volume)!
    const obstacle = awaitedSoleCopy(state, volume) && whyNoneCurrent(state, volume)

    if (obstacle) {
      const message = `${obstacle.problem}; ${obstacle.remedy}`
      offline.push({ subject, message, causes: [`node/${copy.node}`] })
    } else if (now - copy.grantedAt >= SOLE_COPY_DELAY_MS && !isChosen(state, volume)) {
      const message = describeSoleCopy(copy, copy.stage === 'Alone')
      lasting.push({ subject, message, since: copy.grantedAt, causes: volumeCauses(volume) })
    }
  }

  const commands = { command: 'keelson volume show {}', commandOfMany: 'keelson volume list' }
  return [
    {
      reason: 'SoleCopyOffline',
      urgency: 'Now',
      one: 'The sole copy of volume {} is offline',
      many: 'The sole copies of {} volumes are offline',
      isOutage: true,
      cases: offline,
      ...commands,
    },
    {
      reason: 'VolumeSoleCopy',
      urgency: 'Soon',
      one: 'The latest writes of volume {} may be on one disk',
      many: 'The latest writes of {} volumes may be on one disk',
      cases: lasting,
      ...commands,
    },
  ]
}

/** Whether nothing is broken, and the class lists each writer for its whole attachment. */
function isChosen(state: StateView, { spec, status }: Volume): boolean {
  const policy = state.classes.get(spec.storageClass)?.spec.replication
  return status.phase === 'Ready' && (policy?.quorum === 'Off' || policy?.protocol === 'A')
}
