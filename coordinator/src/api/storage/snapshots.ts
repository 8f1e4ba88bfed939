/** The gRPC handlers of SnapshotService, for volume snapshots. */
import type { SnapshotServiceService } from '@keelson/shared/api'
import { int64 } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  createSnapshotCommand,
  createSnapshotGroupCommand,
  findSnapshot,
  findVolume,
  operationOfRequest,
  requireFound,
  restoreSnapshotCommand,
  snapshots,
  volumes,
} from '../../kinds/index.ts'
import { withDecodedOwner } from '../kubernetes-owner.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted, presentRecord, resourceHandlers } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'
import { refuseInUse } from '../volume-in-use.ts'

/** SnapshotService. */
export function snapshotHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof SnapshotServiceService> {
  return {
    ...resourceHandlers(current, snapshots),

    async createSnapshot(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const command = createSnapshotCommand(term.admission, actor, request, request.volume)
      const committed = await term.pipeline.submit(command)
      return {
        snapshot: presentCommitted(term, snapshots, request.name, committed),
        operation: committed.outcome.operation ?? '',
      }
    },

    async createSnapshotGroup(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const command = createSnapshotGroupCommand(term.admission, actor, request, request.volumes)
      const committed = await term.pipeline.submit(command)
      const { operation = '', snapshots: names = [] } = committed.outcome
      return {
        snapshots: names.flatMap(
          (name) => presentCommitted(term, snapshots, name, committed) ?? [],
        ),
        operation,
      }
    },

    async restoreSnapshot(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const sizeBytes = int64.read(request.sizeBytes, 'size_bytes')
      const command = restoreSnapshotCommand(term.admission, actor, {
        ...withDecodedOwner(request),
        sizeBytes,
      })

      const committed = await term.pipeline.submit(command)
      return {
        volume: presentCommitted(term, volumes, request.volume, committed),
        operation: committed.outcome.operation ?? '',
        warning: committed.outcome.notes?.join('; ') || undefined,
      }
    },

    async rollbackSnapshot(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { state } = term.pipeline
      const target = findVolume(state, findSnapshot(state, request.snapshot).spec.volume)
      const retried = operationOfRequest(state, `volume/${target.meta.name}`, request.requestId)
      if (!retried && !target.status.rollback) await refuseInUse(term, target)

      const committed = await submit('RollbackSnapshot', request)
      const { name, operation = '' } = committed.outcome
      return {
        volume: presentCommitted(term, volumes, name, committed),
        operation: request.dryRun ? '' : operation,
      }
    },

    async deleteSnapshot({ dryRun, name }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const before = requireFound(term.pipeline.state.snapshots.get(name), 'snapshot', name)
      const { record } = await submit('DeleteSnapshot', { name, dryRun })
      return { snapshot: presentRecord(term, snapshots, record('snapshot', name) ?? before) }
    },
  }
}
