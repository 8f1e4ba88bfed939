// Made of keelson/v1/backup_target.proto by `make gen`.
import type * as model from '../model/backup_target.ts'
import type * as pb from '../keelson/v1/backup_target.ts'
import * as to from '../../codec/record.ts'
import { objectMetaCodec } from './common.ts'

export const backupTargetPhaseCodec = to.oneOf<pb.BackupTargetPhase, model.BackupTargetPhase>({ 1: 'Pending', 2: 'Ready', 3: 'Failed' })

export const backupTargetSpecCodec = to.record<pb.BackupTargetSpec, model.BackupTargetSpec>({
  location: to.text,
  region: to.text,
  bandwidthBytesPerSecond: to.int64,
  maxJobsPerNode: to.number,
  readOnly: to.bool,
})

export const backupTargetStatusCodec = to.record<pb.BackupTargetStatus, model.BackupTargetStatus>({
  phase: backupTargetPhaseCodec,
  message: to.text,
  scanning: to.bool,
  scannedAt: to.optional(to.time),
  writeError: to.optional(to.text),
  otherWriter: to.optional(to.text),
  fullyReadAt: to.optional(to.time),
  localTo: to.optional(to.text),
})

export const backupTargetCodec = to.record<pb.BackupTarget, model.BackupTarget>({
  meta: to.required(objectMetaCodec),
  spec: to.required(backupTargetSpecCodec),
  status: to.required(backupTargetStatusCodec),
})
