/**
 * The gRPC handlers of ReplicationService: replication settings, DRBD resyncs and encryption in
 * transit.
 */
import type { ReplicationServiceService } from '@keelson/shared/api'
import {
  int64,
  optional,
  replicationSettingsCodec,
  resyncCodec,
  transitEncryptionCodec,
} from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import {
  replicationSettings,
  SETTINGS,
  transitEncryptionStatus,
  updateReplicationSettingsCommand,
} from '../../kinds/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm } from '../term.ts'

/** ReplicationService. */
export function replicationHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof ReplicationServiceService> {
  return {
    async getReplicationSettings(_request, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      const settings = replicationSettingsCodec.write(replicationSettings(pipeline.state))
      await pipeline.settled()
      return { settings }
    },

    async updateReplicationSettings({ dryRun, healAfterMs, ...others }, context) {
      const { actor, term } = authorizeMutation(current, context)
      const change = { ...others, healAfterMs: optional(int64).read(healAfterMs, 'heal_after_ms') }
      const command = updateReplicationSettingsCommand(term.admission, actor, {
        dryRun,
        settings: change,
      })

      const { record } = await term.pipeline.submit(command)
      const settings = record('settings', 'replication') ?? replicationSettings(term.pipeline.state)
      return { settings: replicationSettingsCodec.write(settings) }
    },

    async getTransitEncryption(_request, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      const status = transitEncryptionCodec.write(transitEncryptionStatus(pipeline.state))
      await pipeline.settled()
      return { status }
    },

    async setTransitEncryption({ dryRun, enabled }, context) {
      const { submit, term } = authorizeMutation(current, context)
      if (enabled === undefined) throw new KeelsonError('INVALID_ARGUMENT', 'enabled is required')

      const values = { [SETTINGS.transitEncryption.name]: enabled }
      const { record } = await submit('UpdateSettings', { dryRun, values })
      const status = transitEncryptionStatus(term.pipeline.state)
      const phase = record('cluster', 'info')?.transitEncryption ?? status.phase
      return { status: transitEncryptionCodec.write({ ...status, phase }) }
    },

    async listResyncs(_request, context) {
      requireReadAccess(context)
      const { controllers, pipeline } = current(context)
      const resyncs = controllers.resyncs()
      await pipeline.settled()

      const remainingBytes = resyncs.reduce((sum, copy) => sum + copy.remainingBytes, 0)
      return { resyncs: resyncs.map(resyncCodec.write), remainingBytes: BigInt(remainingBytes) }
    },

    async updateResync({ dryRun, paused, priority, volume }, context) {
      await authorizeMutation(current, context).submit('UpdateResync', {
        volume,
        paused,
        priority,
        dryRun,
      })

      return {}
    },
  }
}
