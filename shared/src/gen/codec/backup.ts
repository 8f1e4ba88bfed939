// Made of keelson/v1/backup.proto by `make gen`.
import type * as model from '../model/backup.ts'
import type * as pb from '../keelson/v1/backup.ts'
import * as to from '../../codec/record.ts'
import { objectMetaCodec } from './common.ts'

export const backupPhaseCodec = to.oneOf<pb.BackupPhase, model.BackupPhase>({ 1: 'Pending', 2: 'Running', 3: 'Ready', 4: 'Failed', 5: 'Deleting' })

export const backupFileTypeCodec = to.oneOf<pb.BackupFileType, model.BackupFileType>({ 1: 'File', 2: 'Directory', 3: 'Link', 4: 'Other' })

export const backupSpecCodec = to.record<pb.BackupSpec, model.BackupSpec>({
  target: to.text,
  volume: to.text,
  virtualMachine: to.text,
  full: to.bool,
  app: to.optional(to.text),
})

export const backupDiskCodec = to.record<pb.BackupDisk, model.BackupDisk>({
  name: to.text,
  volume: to.text,
  sizeBytes: to.int64,
  node: to.text,
  layers: to.number,
  layerBytes: to.int64,
})

export const backupStatusCodec = to.record<pb.BackupStatus, model.BackupStatus>({
  phase: backupPhaseCodec,
  message: to.text,
  sourceUid: to.text,
  disks: to.list(backupDiskCodec),
  completedAt: to.optional(to.time),
  verifiedAt: to.optional(to.time),
  restoredAt: to.optional(to.time),
  damaged: to.bool,
  sourceDeletedAt: to.optional(to.time),
  orderedAt: to.optional(to.time),
  formerTenant: to.optional(to.text),
  formerTenantUid: to.optional(to.text),
  lacksData: to.optional(to.bool),
})

export const backupCodec = to.record<pb.Backup, model.Backup>({
  meta: to.required(objectMetaCodec),
  spec: to.required(backupSpecCodec),
  status: to.required(backupStatusCodec),
})

export const backupFilesystemCodec = to.record<pb.BackupFilesystem, model.BackupFilesystem>({
  name: to.text,
  disk: to.text,
  type: to.text,
  mountPoint: to.text,
  isReadable: to.bool,
})

export const backupFileCodec = to.record<pb.BackupFile, model.BackupFile>({
  name: to.text,
  type: backupFileTypeCodec,
  sizeBytes: to.int64,
  modifiedAt: to.time,
  mode: to.number,
  ownerUid: to.number,
  ownerGid: to.number,
  linkTarget: to.text,
})
