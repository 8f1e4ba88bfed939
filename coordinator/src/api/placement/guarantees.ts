/**
 * The VerifyGuarantees handler, which checks that the cluster survives the loss of failure domains.
 */

import type { PlacementServiceService } from '@keelson/shared/api'
import { guaranteeCheckCodec, guaranteeCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { type GuaranteeCheck, MAX_ITEMS } from '@keelson/shared/model'
import { checkWithForecast, withFieldPath } from '../../kinds/index.ts'
import { checkOneGuarantee } from '../../placement/index.ts'
import type { RunPlacementQuery } from '../../placement-worker/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { readControlPlane } from '../control-plane.ts'
import type { CurrentTerm } from '../term.ts'

/** Most guarantees in one call. */
const MOST_GUARANTEES = MAX_ITEMS.VerifyGuaranteesRequest.guarantees
/** Breaks of a check unless all were asked for. */
const MOST_BREAKS = 20

/** VerifyGuarantees. */
export function guaranteeHandlers(
  current: CurrentTerm,
  ask: RunPlacementQuery,
): Pick<ServiceHandlers<typeof PlacementServiceService>, 'verifyGuarantees'> {
  return {
    async verifyGuarantees({ full, guarantees, tenant }, context) {
      requireReadAccess(context)
      const term = current(context)
      const { pipeline } = term
      if (guarantees.length > MOST_GUARANTEES) {
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          `guarantees: ${guarantees.length}, at most ${MOST_GUARANTEES} are possible`,
        )
      }

      const asked = guarantees.map((guarantee, index) => {
        const read = guaranteeCodec.read(guarantee, `guarantees[${index}]`)
        withFieldPath(`guarantees[${index}]`, () => checkOneGuarantee(read))
        return read
      })

      const question = { guarantees: asked, tenant }
      const { answer, revision } = await ask(pipeline.state, 'guarantees', question, context.signal)

      // The counts cover all tenants.
      const plane = tenant === '' && !term.isRecalled && (await readControlPlane(term))
      const checks = plane
        ? answer.map((one) => checkWithForecast(pipeline.state, plane, one))
        : answer

      const response = {
        allHold: checks.every(({ holds }) => holds),
        checks: checks.map((check) =>
          guaranteeCheckCodec.write(full ? check : truncateGuaranteeCheck(check)),
        ),
        resourceVersion: BigInt(revision),
      }

      await pipeline.settled()
      return response
    },
  }
}

/** Keeps only the first violations of a check. */
export function truncateGuaranteeCheck(check: GuaranteeCheck): GuaranteeCheck {
  return { ...check, breaks: check.breaks.slice(0, MOST_BREAKS) }
}
