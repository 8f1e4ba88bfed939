// Made of keelson/v1/vm_snapshot.proto by `make gen`.
import type * as model from '../model/vm_snapshot.ts'
import type * as pb from '../keelson/v1/vm_snapshot.ts'
import * as to from '../../codec/record.ts'
import { snapshotPhaseCodec } from './snapshot.ts'
import { virtualMachineSpecCodec } from './virtual_machine.ts'
import { objectMetaCodec } from './common.ts'

export const vmSnapshotSpecCodec = to.record<pb.VmSnapshotSpec, model.VmSnapshotSpec>({
  virtualMachine: to.text,
})

export const vmSnapshotDiskCodec = to.record<pb.VmSnapshotDisk, model.VmSnapshotDisk>({
  name: to.text,
  volume: to.text,
  snapshot: to.text,
})

export const vmSnapshotStatusCodec = to.record<pb.VmSnapshotStatus, model.VmSnapshotStatus>({
  phase: snapshotPhaseCodec,
  message: to.text,
  disks: to.list(vmSnapshotDiskCodec),
  sizeBytes: to.int64,
  vmUid: to.text,
  vmSpec: to.required(virtualMachineSpecCodec),
  machineType: to.optional(to.text),
})

export const vmSnapshotCodec = to.record<pb.VmSnapshot, model.VmSnapshot>({
  meta: to.required(objectMetaCodec),
  spec: to.required(vmSnapshotSpecCodec),
  status: to.required(vmSnapshotStatusCodec),
})
