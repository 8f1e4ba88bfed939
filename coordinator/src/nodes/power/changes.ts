/** Switches a node's power through its BMC, for a user or for automatic fencing. */
import type { NodePowerAction } from '@keelson/shared/model'
import { findNode, isNodeAlive } from '../../kinds/index.ts'
import type { Bmcs, PowerDeps } from './bmcs.ts'

/** A request to switch a node's power. */
export interface PowerChange {
  readonly node: string
  readonly action: NodePowerAction | 'Fence'
  readonly actor: string
  readonly force: boolean
  readonly dryRun: boolean
}

/** Switches the power, and confirms an Offline node that the BMC reports as off. */
export async function changePower(
  { admission, pipeline }: PowerDeps,
  bmcs: Bmcs,
  { actor, ...change }: PowerChange,
): Promise<void> {
  const { action, dryRun, node } = change
  const { state, submit } = pipeline
  const offlineSince = (): number | undefined => findNode(state, node).status.offlineSince
  const outage = offlineSince()
  await bmcs.use(node, async (bmc) => {
    if (action === 'On' && bmc.state === 'On') return
    if (action === 'Fence' && offlineSince() !== outage) return

    await submit(admission.plain('BeginPowerChange', actor, change))
    if (dryRun) return

    // Also if it was off already: the confirmation then rests on a reading made after the decision.
    if (action !== 'On') await bmc.switchTo('Off')
    if (action === 'On' || action === 'Cycle') return bmc.switchTo('On')

    // If the agent has reconnected in between, the reading may be older than its last boot.
    if (outage === undefined || offlineSince() !== outage || isNodeAlive(state, node)) return

    const why = `fencer ${bmc.fencer} read power off from the BMC`
    await submit(admission.plain('ConfirmNodeOff', actor, { node, why }))
  })
}
