/** The gRPC handlers of VolumeService. */

import type { CreateVolumeRequest, VolumeServiceService } from '@keelson/shared/api'
import { int64, required, volumeSpecCodec } from '@keelson/shared/codec'
import { CODES, KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  checkDualPrimaryMs,
  cloneVolumeCommand,
  createVolumeCommand,
  findVolume,
  isImageCopy,
  resizeVolumeCommand,
  volumes,
} from '../../kinds/index.ts'
import type { Committed } from '../../store/commit/index.ts'
import { readCopyLimit } from '../copy-limit.ts'
import { withDecodedOwner } from '../kubernetes-owner.ts'
import { authorizeMutation, type MutationContext } from '../mutation.ts'
import { reportOf } from '../present.ts'
import { presentCommitted, presentRecord, resourceHandlers } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'
import { refuseInUse, whyVolumeBusy } from '../volume-in-use.ts'
import { foreignVolumeHandlers } from './foreign-volumes.ts'

/** VolumeService. */
export function volumeHandlers(current: CurrentTerm): ServiceHandlers<typeof VolumeServiceService> {
  return {
    ...resourceHandlers(current, volumes),

    async createVolume(request, context) {
      const call = authorizeMutation(current, context)
      const committed = await call.term.pipeline.submit(creation(call, request))
      return {
        volume: presentCommitted(call.term, volumes, request.name, committed),
        placementReport: reportOf(committed),
      }
    },

    async batchCreateVolumes({ requests }, context) {
      const call = authorizeMutation(current, context)
      const results = requests.map(async (request) => {
        try {
          const command = creation(call, { ...request, omitReport: true })
          const committed = await call.term.pipeline.submit(command)
          const volume = presentCommitted(call.term, volumes, request.name, committed)
          return { volume, code: 0, message: '' }
        } catch (error) {
          const { code, message } = KeelsonError.from(error)
          return { volume: undefined, code: CODES[code], message }
        }
      })

      return { results: await Promise.all(results) }
    },

    async resizeVolume(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const sizeBytes = int64.read(request.sizeBytes, 'size_bytes')
      const command = resizeVolumeCommand(term.admission, actor, { ...request, sizeBytes })
      const committed = await term.pipeline.submit(command)
      return {
        volume: presentCommitted(term, volumes, request.name, committed),
        operation: committed.outcome.operation ?? '',
      }
    },

    async cloneVolume(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const sizeBytes = int64.read(request.sizeBytes, 'size_bytes')
      const command = cloneVolumeCommand(term.admission, actor, {
        ...withDecodedOwner(request),
        sizeBytes,
      })

      const committed = await term.pipeline.submit(command)
      return {
        operation: operationOf(committed, request),
        warning: committed.outcome.notes?.join('; ') || undefined,
      }
    },

    async protectVolume(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('SetDeletionProtection', { ...request, kind: 'volume' })
      return { volume: presentCommitted(term, volumes, request.name, committed) }
    },

    async deleteVolume({ dryRun, name }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const before = findVolume(term.pipeline.state, name)
      if (before.meta.deletionRequestedAt === undefined) await refuseInUse(term, before)

      const { record } = await submit('DeleteVolume', { name, dryRun })
      return { volume: presentRecord(term, volumes, record('volume', name) ?? before) }
    },

    ...foreignVolumeHandlers(current),
    ...replicaHandlers(current),
    ...attachmentHandlers(current),
  }
}

/** Where the data of a volume is. */
function replicaHandlers(current: CurrentTerm): ServiceHandlers<typeof VolumeServiceService> {
  return {
    async moveReplica(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      if (isImageCopy(request.volume)) {
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          `volume "${request.volume}" is a cached image: it is deleted when its node is drained`,
        )
      }

      const busy = await whyVolumeBusy(term, request.volume)
      if (busy) throw new KeelsonError('FAILED_PRECONDITION', busy, { reason: 'in-use' })

      const committed = await submit('MoveReplica', request)
      return {
        volume: presentCommitted(term, volumes, request.volume, committed),
        operation: operationOf(committed, request),
        placementReport: reportOf(committed),
      }
    },

    async migrateVolume(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const bandwidthBytesPerSecond = readCopyLimit(
        request.bandwidthBytesPerSecond,
        'bandwidth_bytes_per_second',
      )

      const busy = await whyVolumeBusy(term, request.volume)
      const committed = await submit('MigrateVolume', { ...request, bandwidthBytesPerSecond, busy })
      const [summary = '', ...warnings] = committed.outcome.notes ?? []
      return {
        volume: presentCommitted(term, volumes, request.volume, committed),
        operation: operationOf(committed, request),
        summary,
        warnings,
      }
    },

    async addReplica(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('AddReplica', request)
      return {
        volume: presentCommitted(term, volumes, request.volume, committed),
        operation: operationOf(committed, request),
        placementReport: reportOf(committed),
      }
    },

    async removeReplica(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('RemoveReplica', request)
      return { volume: presentCommitted(term, volumes, request.volume, committed) }
    },

    async verifyVolume(request, context) {
      const committed = await authorizeMutation(current, context).submit('VerifyVolume', request)
      return { operation: operationOf(committed, request) }
    },

    async resolveSplitBrain(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('ResolveSplitBrain', request)
      return { volume: presentCommitted(term, volumes, request.volume, committed) }
    },
  }
}

/** Who uses a volume. */
function attachmentHandlers(current: CurrentTerm): ServiceHandlers<typeof VolumeServiceService> {
  return {
    async attachVolume(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const sharedMs = checkDualPrimaryMs(int64.read(request.sharedMs, 'shared_ms'))
      const committed = await submit('AttachVolume', { ...request, sharedMs })
      return { volume: presentCommitted(term, volumes, request.volume, committed) }
    },

    async detachVolume(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('DetachVolume', request)
      return { volume: presentCommitted(term, volumes, request.volume, committed) }
    },
  }
}

function creation({ actor, term }: MutationContext, request: CreateVolumeRequest) {
  const spec = required(volumeSpecCodec).read(request.spec, 'spec')
  const command = createVolumeCommand(term.admission, actor, withDecodedOwner(request), spec)
  const { omitReport, preferredNode } = request
  return {
    ...command,
    ...(omitReport && { isUnreported: true as const }),
    ...(preferredNode && { preferredNode }),
  }
}

/** A dry run begins nothing that could be watched. */
function operationOf({ outcome }: Committed, { dryRun }: { readonly dryRun: boolean }): string {
  return dryRun ? '' : (outcome.operation ?? '')
}
