/** The gRPC handlers of SnapshotService, for volume snapshots. */
import type { SnapshotServiceService } from '@keelson/shared/api'
import { int64 } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  createSnapshotCommand,
  createSnapshotGroupCommand,
  findSnapshot,
  findVolume,
  found,
  operationOfRequest,
  restoreSnapshotCommand,
  snapshots,
  volumes,
} from '../../kinds/index.ts'
import { changing } from '../changing.ts'
import { refuseInUse } from '../in-use.ts'
import { left, resourceHandlers, shown } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'

/** SnapshotService. */
export function snapshotHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof SnapshotServiceService> {
  return {
    ...resourceHandlers(current, snapshots),

    async createSnapshot(request, context) {
      const { actor, term } = changing(current, context)
      const command = createSnapshotCommand(term.admission, actor, request, request.volume)
      const committed = await term.pipeline.submit(command)
      return {
        snapshot: left(term, snapshots, request.name, committed),
        operation: committed.outcome.operation ?? '',
      }
    },

    async createSnapshotGroup(request, context) {
      const { actor, term } = changing(current, context)
      const command = createSnapshotGroupCommand(term.admission, actor, request, request.volumes)
      const committed = await term.pipeline.submit(command)
      const { operation = '', snapshots: names = [] } = committed.outcome
      return {
        snapshots: names.flatMap((name) => left(term, snapshots, name, committed) ?? []),
        operation,
      }
    },

    async restoreSnapshot(request, context) {
      const { actor, term } = changing(current, context)
      const sizeBytes = int64.read(request.sizeBytes, 'size_bytes')
      const command = restoreSnapshotCommand(term.admission, actor, { ...request, sizeBytes })
      const committed = await term.pipeline.submit(command)
      return {
        volume: left(term, volumes, request.volume, committed),
        operation: committed.outcome.operation ?? '',
      }
    },

    async rollbackSnapshot(request, context) {
      const { submit, term } = changing(current, context)
      const { state } = term.pipeline
      const target = findVolume(state, findSnapshot(state, request.snapshot).spec.volume)
      const retried = operationOfRequest(state, `volume/${target.meta.name}`, request.requestId)
      if (!retried && !target.status.rollback) await refuseInUse(term, target)
      const committed = await submit('RollbackSnapshot', request)
      const { name, operation = '' } = committed.outcome
      return {
        volume: left(term, volumes, name, committed),
        operation: request.dryRun ? '' : operation,
      }
    },

    async deleteSnapshot({ dryRun, name }, context) {
      const { submit, term } = changing(current, context)
      const before = found(term.pipeline.state.snapshots.get(name), 'snapshot', name)
      const { record } = await submit('DeleteSnapshot', { name, dryRun })
      return { snapshot: shown(term, snapshots, record('snapshot', name) ?? before) }
    },
  }
}
