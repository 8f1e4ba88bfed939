/** The GetCapacity handler, which counts how many more VMs or volumes of a flavor fit. */
import type { PlacementServiceService } from '@keelson/shared/api'
import { flavorCapacityCodec, flavorCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { checkLabelKey, MAX_ITEMS, RACK_LABEL } from '@keelson/shared/model'
import type { RunPlacementQuery } from '../../placement-worker/index.ts'
import { requireReadAccess } from '../authorization.ts'
import type { CurrentTerm } from '../term.ts'
import { admitFlavor } from './demand.ts'

/** Most flavors in one call. */
const MOST_FLAVORS = MAX_ITEMS.GetCapacityRequest.flavors

/** GetCapacity. */
export function capacityHandlers(
  current: CurrentTerm,
  ask: RunPlacementQuery,
): Pick<ServiceHandlers<typeof PlacementServiceService>, 'getCapacity'> {
  return {
    async getCapacity(request, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      if (request.flavors.length > MOST_FLAVORS) {
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          `flavors: ${request.flavors.length} in one call, at most ${MOST_FLAVORS} are possible`,
        )
      }

      const flavors = request.flavors.map((flavor, index) =>
        admitFlavor(flavorCodec.read(flavor, `flavors[${index}]`), `flavors[${index}]`),
      )

      const failureDomain = checkLabelKey(request.failureDomain || RACK_LABEL)
      const { labelSelector } = request
      const { answer, revision } = await ask(
        pipeline.state,
        'capacity',
        { flavors, failureDomain, labelSelector, effort: 1 / flavors.length },
        context.signal,
      )

      const response = {
        flavors: answer.map(flavorCapacityCodec.write),
        resourceVersion: BigInt(revision),
      }

      await pipeline.settled()
      return response
    },
  }
}
