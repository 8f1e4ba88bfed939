// Made of keelson/v1/operation.proto by `make gen`.
import type * as model from '../model/operation.ts'
import type * as pb from '../keelson/v1/operation.ts'
import * as to from '../../codec/record.ts'
import { objectMetaCodec } from './common.ts'

export const operationKindCodec = to.oneOf<pb.OperationKind, model.OperationKind>({ 1: 'SnapshotCreate', 2: 'SnapshotRestore', 3: 'VolumeResize', 4: 'VolumeMove', 5: 'Rebalance', 6: 'ReplicaAdd', 7: 'VolumeVerify', 8: 'VolumeRollback', 9: 'VolumeClone', 10: 'NodeDrain', 11: 'PoolDrain', 12: 'VirtualMachineMove', 15: 'VolumeMigration', 20: 'BackupCreate', 21: 'BackupVerify', 22: 'BackupRestore', 23: 'BackupBrowse', 30: 'VirtualMachineRollback', 31: 'VirtualMachineClone', 60: 'VirtualMachineReinstall', 61: 'VirtualMachineRescue', 32: 'VolumeExport', 33: 'DiskWipe', 40: 'TenantDelete', 38: 'VirtualMachineImport' })

export const operationPhaseCodec = to.oneOf<pb.OperationPhase, model.OperationPhase>({ 1: 'Running', 2: 'Succeeded', 3: 'Failed', 4: 'Cancelled' })

export const operationWaitCodec = to.record<pb.OperationWait, model.OperationWait>({
  reason: to.text,
  node: to.text,
  since: to.time,
  remedy: to.text,
  stalled: to.bool,
})

export const operationCodec = to.record<pb.Operation, model.Operation>({
  meta: to.required(objectMetaCodec),
  kind: operationKindCodec,
  subject: to.text,
  phase: operationPhaseCodec,
  progressPercent: to.number,
  message: to.text,
  finishedAt: to.optional(to.time),
  waiting: to.optional(operationWaitCodec),
  startedBy: to.optional(to.text),
})
