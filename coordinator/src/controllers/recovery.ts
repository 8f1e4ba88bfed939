/** Controller that lets VMs start and deletions proceed again after a cluster restore. */

import type { Admission } from '../kinds/index.ts'
import { expiredProtections } from '../nodes/dispatch/index.ts'
import { awaitedNodes, heldVms } from '../state/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { type IsolationDeps, isolate } from './isolation.ts'
import type { LivenessDeps } from './liveness.ts'

/** What the controller needs. */
export interface RecoveryDeps extends IsolationDeps, Pick<LivenessDeps, 'presence'> {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/** One pass of the controller. */
export async function advanceRecovery(deps: RecoveryDeps): Promise<void> {
  const { admission, pipeline, presence } = deps
  await releaseVms(deps)

  // A node's pools list its unrecorded data as foreign only once it has applied the restored
  // desired state. Until then, the protection is the only record of that data.
  const hasCaughtUp = ({ node }: { readonly node: string }): boolean =>
    (presence(node)?.appliedGeneration ?? 0) >=
    (pipeline.state.generations.get(node)?.generation ?? 0)

  await Promise.all(
    expiredProtections(pipeline.state)
      .filter(hasCaughtUp)
      .map((expired) =>
        isolate(deps, `node/${expired.node}`, () =>
          pipeline.submit(admission.plain('UnprotectData', 'controller/recovery', expired)),
        ),
      ),
  )
}

/** Ends the hold on VMs once every node has reported after a restore. */
async function releaseVms(deps: RecoveryDeps): Promise<void> {
  const { admission, pipeline } = deps
  if (awaitedNodes(pipeline.state.nodes).length > 0) return

  const release = (name: string) =>
    pipeline.submit(admission.plain('ReleaseVm', 'controller/recovery', { name }))

  await Promise.all(
    heldVms(pipeline.state.virtualMachines).map(({ meta: { name } }) =>
      isolate(deps, `vm/${name}`, () => release(name)),
    ),
  )
}
