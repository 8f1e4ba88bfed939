/** The gRPC handlers of NodeService. */
import type { NodeServiceService } from '@keelson/shared/api'
import { list, podUseCodec, taintCodec } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  adoptedProfiles,
  controlPlaneBlockers,
  isRunByAgent,
  nodes,
  type ProfileLibrary,
  whyNotReboot,
  whyNotRebootInMaintenance,
} from '../../kinds/index.ts'
import { podMemoryLimitBytes } from '../../placement/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { readControlPlane } from '../control-plane.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted, resourceHandlers } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'
import { drainHandlers } from './drain.ts'
import { hardwareHandlers } from './hardware.ts'
import { maintenanceHandlers } from './maintenance.ts'
import { powerHandlers } from './power.ts'
import { summaryHandlers } from './summary.ts'
import { untilPeersHeard } from './unheard-peers.ts'

/** NodeService. */
export function nodeHandlers(
  current: CurrentTerm,
  library: ProfileLibrary,
): ServiceHandlers<typeof NodeServiceService> {
  return {
    ...resourceHandlers(current, nodes),

    async updateNode({ name, profile, schedulable, setTaints, ...others }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('UpdateNode', {
        ...others,
        node: name,
        setTaints: list(taintCodec).read(setTaints, 'set_taints'),
        ...(schedulable !== undefined && { schedulable }),
        ...(profile !== undefined && {
          profile,
          adopted: adoptedProfiles(term.admission, library, profile),
        }),
      })

      return { node: presentCommitted(term, nodes, name, committed) }
    },

    async deleteNode({ acceptDataLoss, dryRun, lost, name }, context) {
      const { submit } = authorizeMutation(current, context)
      if (lost && !dryRun) await untilPeersHeard(current, name, context.signal)

      const named = { node: name, dryRun }
      const { outcome } = await (lost
        ? submit('LoseNode', { ...named, acceptDataLoss })
        : submit('DeleteNode', named))

      return {
        lostVolumes: [...(outcome.losses?.lost ?? [])],
        degradedVolumes: [...(outcome.losses?.degraded ?? [])],
      }
    },

    async confirmNodeOff({ dryRun, name, reason }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('ConfirmNodeOff', { node: name, why: reason, dryRun })
      const { machines = [], volumes = [], waiting = [] } = committed.outcome.released ?? {}
      return {
        node: presentCommitted(term, nodes, name, committed),
        releasedVolumes: [...volumes],
        waitingVolumes: [...waiting],
        virtualMachines: [...machines],
      }
    },

    async checkReboot({ moveVms, name }, context) {
      requireReadAccess(context)

      // Never uses the last known state, because a node is powered off based on the response.
      const plane = await readControlPlane(current())
      const { admission, pipeline } = current()
      const { state } = pipeline
      const workloads = moveVms
        ? whyNotRebootInMaintenance(state, admission.stamp('reader'), name)
        : whyNotReboot(state, name)

      const reasons = [...workloads, ...controlPlaneBlockers(state, plane, name)]
      await pipeline.settled()
      return { safe: reasons.length === 0, reasons }
    },

    async reportPodUse({ name, podUse }, context) {
      const { submit, term } = authorizeMutation(current, context)
      await submit('ReportPodUse', {
        node: name,
        podUse: podUse && podUseCodec.read(podUse, 'pod_use'),
      })

      const { state } = term.pipeline
      const limit = podMemoryLimitBytes(state, name, (vm) => isRunByAgent(state, vm))
      await term.pipeline.settled()
      return { podMemoryLimitBytes: limit === undefined ? undefined : BigInt(limit) }
    },

    async restoreNode({ dryRun, leaveVms, name }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('RestoreNode', { node: name, dryRun, leaveVms })
      return { node: presentCommitted(term, nodes, name, committed) }
    },

    ...drainHandlers(current),
    ...maintenanceHandlers(current),
    ...powerHandlers(current),
    ...summaryHandlers(current),
    ...hardwareHandlers(current),
  }
}
