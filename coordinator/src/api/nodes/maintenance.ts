/** The PlanMaintenance handler, which simulates node maintenance. */

import { setImmediate } from 'node:timers/promises'
import type { NodeServiceService } from '@keelson/shared/api'
import { int64 } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { parseSelector } from '@keelson/shared/model'
import { type MaintenanceStep, planMaintenance } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { readControlPlane } from '../control-plane.ts'
import type { CurrentTerm } from '../term.ts'

type Handlers = Required<ServiceHandlers<typeof NodeServiceService>>

/** Maximum nodes in one plan; more would exceed a day's work. */
const MAXIMUM_NODES = 200

/** PlanMaintenance. */
export function maintenanceHandlers(current: CurrentTerm): Pick<Handlers, 'planMaintenance'> {
  return {
    async planMaintenance(
      { drain, labelSelector, maxUnavailable, moveVms = false, names },
      context,
    ) {
      requireReadAccess(context)

      // Never uses the last known state, because nodes are powered off based on the response.
      const { admission, pipeline } = current()
      const selected = labelSelector === '' ? [] : selectedBy(pipeline.state, labelSelector)
      const nodes = [...new Set([...names, ...selected])]
      if (nodes.length === 0) {
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          'no node is selected; specify node names or a selector',
        )
      }

      if (nodes.length > MAXIMUM_NODES) {
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          `${nodes.length} nodes are selected, but a maintenance plan covers at most ${MAXIMUM_NODES}`,
        )
      }

      const controlPlane = await readControlPlane(current())
      const planOptions = {
        nodes,
        controlPlane,
        isDrain: drain,
        moveVms,
        maximumAway: maxUnavailable || 1,
      }

      const steps = []
      for (const step of planMaintenance(pipeline.state, admission.stamp('reader'), planOptions)) {
        if (step) steps.push(shown(step))

        // Yields so that agent messages are processed.
        await setImmediate()
        context.signal.throwIfAborted()
      }

      await pipeline.settled()
      return { steps }
    },
  }
}

function selectedBy(state: StateView, labelSelector: string): string[] {
  const selects = parseSelector(labelSelector)
  return state.nodes.sortedIds().filter((name) => selects(state.nodes.get(name)!.meta.labels))
}

function shown({ copiedBytes, durationMs, exposedVolumes, nodes, reasons }: MaintenanceStep) {
  return {
    nodes: [...nodes],
    reasons: [...reasons],
    exposedVolumes: [...exposedVolumes],
    copyBytes: int64.write(copiedBytes),
    ...(durationMs !== undefined && { durationMs: int64.write(Math.round(durationMs)) }),
  }
}
