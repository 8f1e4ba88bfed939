// Made of the contract by `make gen`.
import type * as model from '../model/index.ts'
import { type Method, PLAIN, type Shape, TIME } from '../web/shape.ts'

export const getReplicationSettings: Method<object, GetReplicationSettingsResponse> = {
  path: '/keelson.v1.ReplicationService/GetReplicationSettings',
  answer: () => GetReplicationSettingsResponseShape,
}

export const updateReplicationSettings: Method<{ readonly heal?: boolean; readonly healAfterMs?: number; readonly healMaximumOfflinePercent?: number; readonly resyncsPerNode?: number; readonly resyncPaused?: boolean; readonly dryRun?: boolean; readonly evacuateFailingDisks?: boolean }, UpdateReplicationSettingsResponse> = {
  path: '/keelson.v1.ReplicationService/UpdateReplicationSettings',
  answer: () => UpdateReplicationSettingsResponseShape,
}

export const listResyncs: Method<object, ListResyncsResponse> = {
  path: '/keelson.v1.ReplicationService/ListResyncs',
  answer: () => ListResyncsResponseShape,
}

export const updateResync: Method<{ readonly volume?: string; readonly paused?: boolean; readonly priority?: number; readonly dryRun?: boolean }, UpdateResyncResponse> = {
  path: '/keelson.v1.ReplicationService/UpdateResync',
  answer: () => UpdateResyncResponseShape,
}

export const getTransitEncryption: Method<object, GetTransitEncryptionResponse> = {
  path: '/keelson.v1.ReplicationService/GetTransitEncryption',
  answer: () => GetTransitEncryptionResponseShape,
}

export const setTransitEncryption: Method<{ readonly enabled?: boolean; readonly dryRun?: boolean }, SetTransitEncryptionResponse> = {
  path: '/keelson.v1.ReplicationService/SetTransitEncryption',
  answer: () => SetTransitEncryptionResponseShape,
}

export const listNodes: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListNodesResponse> = {
  path: '/keelson.v1.NodeService/ListNodes',
  answer: () => ListNodesResponseShape,
}

export const summarizeNodes: Method<{ readonly failureDomain?: string; readonly labelSelector?: string; readonly domains?: readonly string[]; readonly withNodes?: boolean }, SummarizeNodesResponse> = {
  path: '/keelson.v1.NodeService/SummarizeNodes',
  answer: () => SummarizeNodesResponseShape,
}

export const getNode: Method<{ readonly name?: string }, GetNodeResponse> = {
  path: '/keelson.v1.NodeService/GetNode',
  answer: () => GetNodeResponseShape,
}

export const watchNodes: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchNodesResponse> = {
  path: '/keelson.v1.NodeService/WatchNodes',
  answer: () => WatchNodesResponseShape,
}

export const updateNode: Method<{ readonly name?: string; readonly setLabels?: Readonly<Record<string, string>>; readonly removeLabels?: readonly string[]; readonly schedulable?: boolean; readonly dryRun?: boolean; readonly setTaints?: readonly object[]; readonly removeTaints?: readonly string[]; readonly profile?: string; readonly witness?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number }, UpdateNodeResponse> = {
  path: '/keelson.v1.NodeService/UpdateNode',
  answer: () => UpdateNodeResponseShape,
}

export const deleteNode: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly lost?: boolean; readonly acceptDataLoss?: boolean; readonly expectedUid?: string }, DeleteNodeResponse> = {
  path: '/keelson.v1.NodeService/DeleteNode',
  answer: () => DeleteNodeResponseShape,
}

export const getNodeHardware: Method<{ readonly node?: string; readonly sections?: readonly string[] }, GetNodeHardwareResponse> = {
  path: '/keelson.v1.NodeService/GetNodeHardware',
  answer: () => GetNodeHardwareResponseShape,
}

export const getHardwareHistory: Method<{ readonly node?: string; readonly sections?: readonly string[]; readonly since?: number }, GetHardwareHistoryResponse> = {
  path: '/keelson.v1.NodeService/GetHardwareHistory',
  answer: () => GetHardwareHistoryResponseShape,
}

export const getReadings: Method<{ readonly node?: string; readonly nameFilter?: string; readonly periodSeconds?: number }, GetReadingsResponse> = {
  path: '/keelson.v1.NodeService/GetReadings',
  answer: () => GetReadingsResponseShape,
}

export const drainNode: Method<{ readonly name?: string; readonly concurrency?: number; readonly dryRun?: boolean; readonly planId?: string; readonly bandwidthBytesPerSecond?: number; readonly keepReplicas?: boolean; readonly maintenanceSeconds?: number; readonly expectedUid?: string }, DrainNodeResponse> = {
  path: '/keelson.v1.NodeService/DrainNode',
  answer: () => DrainNodeResponseShape,
}

export const reportEviction: Method<{ readonly name?: string; readonly podsLeft?: number; readonly message?: string }, ReportEvictionResponse> = {
  path: '/keelson.v1.NodeService/ReportEviction',
  answer: () => ReportEvictionResponseShape,
}

export const reportPodUse: Method<{ readonly name?: string; readonly podUse?: object }, ReportPodUseResponse> = {
  path: '/keelson.v1.NodeService/ReportPodUse',
  answer: () => ReportPodUseResponseShape,
}

export const restoreNode: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly leaveVms?: boolean; readonly expectedUid?: string }, RestoreNodeResponse> = {
  path: '/keelson.v1.NodeService/RestoreNode',
  answer: () => RestoreNodeResponseShape,
}

export const confirmNodeOff: Method<{ readonly name?: string; readonly reason?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, ConfirmNodeOffResponse> = {
  path: '/keelson.v1.NodeService/ConfirmNodeOff',
  answer: () => ConfirmNodeOffResponseShape,
}

export const checkNodePower: Method<{ readonly name?: string }, CheckNodePowerResponse> = {
  path: '/keelson.v1.NodeService/CheckNodePower',
  answer: () => CheckNodePowerResponseShape,
}

export const setNodePower: Method<{ readonly name?: string; readonly action?: model.NodePowerAction; readonly force?: boolean; readonly dryRun?: boolean; readonly expectedUid?: string }, SetNodePowerResponse> = {
  path: '/keelson.v1.NodeService/SetNodePower',
  answer: () => SetNodePowerResponseShape,
}

export const checkReboot: Method<{ readonly name?: string; readonly moveVms?: boolean }, CheckRebootResponse> = {
  path: '/keelson.v1.NodeService/CheckReboot',
  answer: () => CheckRebootResponseShape,
}

export const planMaintenance: Method<{ readonly names?: readonly string[]; readonly labelSelector?: string; readonly drain?: boolean; readonly maxUnavailable?: number; readonly moveVms?: boolean }, PlanMaintenanceResponse> = {
  path: '/keelson.v1.NodeService/PlanMaintenance',
  answer: () => PlanMaintenanceResponseShape,
}

export const createStoragePool: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly allowUnencrypted?: boolean; readonly adoptUid?: string }, CreateStoragePoolResponse> = {
  path: '/keelson.v1.StoragePoolService/CreateStoragePool',
  answer: () => CreateStoragePoolResponseShape,
}

export const listStoragePools: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly node?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListStoragePoolsResponse> = {
  path: '/keelson.v1.StoragePoolService/ListStoragePools',
  answer: () => ListStoragePoolsResponseShape,
}

export const getStoragePool: Method<{ readonly name?: string; readonly node?: string }, GetStoragePoolResponse> = {
  path: '/keelson.v1.StoragePoolService/GetStoragePool',
  answer: () => GetStoragePoolResponseShape,
}

export const watchStoragePools: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchStoragePoolsResponse> = {
  path: '/keelson.v1.StoragePoolService/WatchStoragePools',
  answer: () => WatchStoragePoolsResponseShape,
}

export const restoreStoragePool: Method<{ readonly name?: string; readonly node?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, RestoreStoragePoolResponse> = {
  path: '/keelson.v1.StoragePoolService/RestoreStoragePool',
  answer: () => RestoreStoragePoolResponseShape,
}

export const setStoragePoolOvercommit: Method<{ readonly name?: string; readonly node?: string; readonly overcommitPercent?: number; readonly dryRun?: boolean; readonly expectedUid?: string }, SetStoragePoolOvercommitResponse> = {
  path: '/keelson.v1.StoragePoolService/SetStoragePoolOvercommit',
  answer: () => SetStoragePoolOvercommitResponseShape,
}

export const revealRecoveryKey: Method<{ readonly name?: string; readonly node?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, RevealRecoveryKeyResponse> = {
  path: '/keelson.v1.StoragePoolService/RevealRecoveryKey',
  answer: () => RevealRecoveryKeyResponseShape,
}

export const unlockStoragePool: Method<{ readonly name?: string; readonly node?: string; readonly dryRun?: boolean; readonly recoveryKey?: string }, UnlockStoragePoolResponse> = {
  path: '/keelson.v1.StoragePoolService/UnlockStoragePool',
  answer: () => UnlockStoragePoolResponseShape,
}

export const deleteStoragePool: Method<{ readonly name?: string; readonly node?: string; readonly dryRun?: boolean; readonly lost?: boolean; readonly acceptDataLoss?: boolean; readonly expectedUid?: string }, DeleteStoragePoolResponse> = {
  path: '/keelson.v1.StoragePoolService/DeleteStoragePool',
  answer: () => DeleteStoragePoolResponseShape,
}

export const createStorageClass: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean }, CreateStorageClassResponse> = {
  path: '/keelson.v1.StorageClassService/CreateStorageClass',
  answer: () => CreateStorageClassResponseShape,
}

export const updateStorageClass: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateStorageClassResponse> = {
  path: '/keelson.v1.StorageClassService/UpdateStorageClass',
  answer: () => UpdateStorageClassResponseShape,
}

export const listStorageClasses: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListStorageClassesResponse> = {
  path: '/keelson.v1.StorageClassService/ListStorageClasses',
  answer: () => ListStorageClassesResponseShape,
}

export const getStorageClass: Method<{ readonly name?: string }, GetStorageClassResponse> = {
  path: '/keelson.v1.StorageClassService/GetStorageClass',
  answer: () => GetStorageClassResponseShape,
}

export const watchStorageClasses: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchStorageClassesResponse> = {
  path: '/keelson.v1.StorageClassService/WatchStorageClasses',
  answer: () => WatchStorageClassesResponseShape,
}

export const deleteStorageClass: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteStorageClassResponse> = {
  path: '/keelson.v1.StorageClassService/DeleteStorageClass',
  answer: () => DeleteStorageClassResponseShape,
}

export const createVolume: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly tenant?: string; readonly kubernetes?: object; readonly omitReport?: boolean; readonly preferredNode?: string }, CreateVolumeResponse> = {
  path: '/keelson.v1.VolumeService/CreateVolume',
  answer: () => CreateVolumeResponseShape,
}

export const batchCreateVolumes: Method<{ readonly requests?: readonly object[] }, BatchCreateVolumesResponse> = {
  path: '/keelson.v1.VolumeService/BatchCreateVolumes',
  answer: () => BatchCreateVolumesResponseShape,
}

export const listVolumes: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly node?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean; readonly hideInternal?: boolean }, ListVolumesResponse> = {
  path: '/keelson.v1.VolumeService/ListVolumes',
  answer: () => ListVolumesResponseShape,
}

export const getVolume: Method<{ readonly name?: string }, GetVolumeResponse> = {
  path: '/keelson.v1.VolumeService/GetVolume',
  answer: () => GetVolumeResponseShape,
}

export const watchVolumes: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly name?: string; readonly includeComputed?: boolean }, WatchVolumesResponse> = {
  path: '/keelson.v1.VolumeService/WatchVolumes',
  answer: () => WatchVolumesResponseShape,
}

export const resizeVolume: Method<{ readonly name?: string; readonly sizeBytes?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number }, ResizeVolumeResponse> = {
  path: '/keelson.v1.VolumeService/ResizeVolume',
  answer: () => ResizeVolumeResponseShape,
}

export const moveReplica: Method<{ readonly volume?: string; readonly fromNode?: string; readonly toNode?: string; readonly toPool?: string; readonly dryRun?: boolean; readonly requireDetached?: boolean; readonly expectedUid?: string; readonly leaveSnapshots?: boolean }, MoveReplicaResponse> = {
  path: '/keelson.v1.VolumeService/MoveReplica',
  answer: () => MoveReplicaResponseShape,
}

export const migrateVolume: Method<{ readonly volume?: string; readonly storageClass?: string; readonly pool?: string; readonly replicas?: number; readonly encrypted?: boolean; readonly nodes?: readonly string[]; readonly bandwidthBytesPerSecond?: number; readonly leaveSnapshots?: boolean; readonly dryRun?: boolean; readonly expectedUid?: string }, MigrateVolumeResponse> = {
  path: '/keelson.v1.VolumeService/MigrateVolume',
  answer: () => MigrateVolumeResponseShape,
}

export const deleteVolume: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteVolumeResponse> = {
  path: '/keelson.v1.VolumeService/DeleteVolume',
  answer: () => DeleteVolumeResponseShape,
}

export const attachVolume: Method<{ readonly volume?: string; readonly node?: string; readonly sharedMs?: number; readonly force?: boolean; readonly dryRun?: boolean; readonly expectedUid?: string }, AttachVolumeResponse> = {
  path: '/keelson.v1.VolumeService/AttachVolume',
  answer: () => AttachVolumeResponseShape,
}

export const detachVolume: Method<{ readonly volume?: string; readonly node?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DetachVolumeResponse> = {
  path: '/keelson.v1.VolumeService/DetachVolume',
  answer: () => DetachVolumeResponseShape,
}

export const addReplica: Method<{ readonly volume?: string; readonly node?: string; readonly pool?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, AddReplicaResponse> = {
  path: '/keelson.v1.VolumeService/AddReplica',
  answer: () => AddReplicaResponseShape,
}

export const removeReplica: Method<{ readonly volume?: string; readonly node?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, RemoveReplicaResponse> = {
  path: '/keelson.v1.VolumeService/RemoveReplica',
  answer: () => RemoveReplicaResponseShape,
}

export const verifyVolume: Method<{ readonly volume?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, VerifyVolumeResponse> = {
  path: '/keelson.v1.VolumeService/VerifyVolume',
  answer: () => VerifyVolumeResponseShape,
}

export const resolveSplitBrain: Method<{ readonly volume?: string; readonly discardNode?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, ResolveSplitBrainResponse> = {
  path: '/keelson.v1.VolumeService/ResolveSplitBrain',
  answer: () => ResolveSplitBrainResponseShape,
}

export const cloneVolume: Method<{ readonly volume?: string; readonly name?: string; readonly sizeBytes?: number; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly storageClass?: string; readonly replicas?: number; readonly tenant?: string; readonly kubernetes?: object; readonly expectedUid?: string }, CloneVolumeResponse> = {
  path: '/keelson.v1.VolumeService/CloneVolume',
  answer: () => CloneVolumeResponseShape,
}

export const listForeignVolumes: Method<object, ListForeignVolumesResponse> = {
  path: '/keelson.v1.VolumeService/ListForeignVolumes',
  answer: () => ListForeignVolumesResponseShape,
}

export const adoptVolume: Method<{ readonly name?: string; readonly source?: string; readonly node?: string; readonly tenant?: string; readonly storageClass?: string; readonly replicas?: number; readonly force?: boolean; readonly dryRun?: boolean }, AdoptVolumeResponse> = {
  path: '/keelson.v1.VolumeService/AdoptVolume',
  answer: () => AdoptVolumeResponseShape,
}

export const deleteForeignVolume: Method<{ readonly source?: string; readonly node?: string; readonly force?: boolean; readonly dryRun?: boolean }, DeleteForeignVolumeResponse> = {
  path: '/keelson.v1.VolumeService/DeleteForeignVolume',
  answer: () => DeleteForeignVolumeResponseShape,
}

export const exportVolume: Method<{ readonly name?: string }, ExportVolumeResponse> = {
  path: '/keelson.v1.VolumeService/ExportVolume',
  answer: () => ExportVolumeResponseShape,
}

export const protectVolume: Method<{ readonly name?: string; readonly enabled?: boolean; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number }, ProtectVolumeResponse> = {
  path: '/keelson.v1.VolumeService/ProtectVolume',
  answer: () => ProtectVolumeResponseShape,
}

export const createSnapshot: Method<{ readonly name?: string; readonly volume?: string; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly expectedSourceUid?: string }, CreateSnapshotResponse> = {
  path: '/keelson.v1.SnapshotService/CreateSnapshot',
  answer: () => CreateSnapshotResponseShape,
}

export const listSnapshots: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly volume?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListSnapshotsResponse> = {
  path: '/keelson.v1.SnapshotService/ListSnapshots',
  answer: () => ListSnapshotsResponseShape,
}

export const getSnapshot: Method<{ readonly name?: string }, GetSnapshotResponse> = {
  path: '/keelson.v1.SnapshotService/GetSnapshot',
  answer: () => GetSnapshotResponseShape,
}

export const watchSnapshots: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchSnapshotsResponse> = {
  path: '/keelson.v1.SnapshotService/WatchSnapshots',
  answer: () => WatchSnapshotsResponseShape,
}

export const restoreSnapshot: Method<{ readonly snapshot?: string; readonly volume?: string; readonly sizeBytes?: number; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly storageClass?: string; readonly replicas?: number; readonly tenant?: string; readonly kubernetes?: object; readonly deletionProtection?: boolean; readonly expectedUid?: string }, RestoreSnapshotResponse> = {
  path: '/keelson.v1.SnapshotService/RestoreSnapshot',
  answer: () => RestoreSnapshotResponseShape,
}

export const deleteSnapshot: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteSnapshotResponse> = {
  path: '/keelson.v1.SnapshotService/DeleteSnapshot',
  answer: () => DeleteSnapshotResponseShape,
}

export const createSnapshotGroup: Method<{ readonly name?: string; readonly volumes?: readonly string[]; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean }, CreateSnapshotGroupResponse> = {
  path: '/keelson.v1.SnapshotService/CreateSnapshotGroup',
  answer: () => CreateSnapshotGroupResponseShape,
}

export const rollbackSnapshot: Method<{ readonly snapshot?: string; readonly dryRun?: boolean; readonly requestId?: string; readonly expectedUid?: string }, RollbackSnapshotResponse> = {
  path: '/keelson.v1.SnapshotService/RollbackSnapshot',
  answer: () => RollbackSnapshotResponseShape,
}

export const listAppKinds: Method<object, ListAppKindsResponse> = {
  path: '/keelson.v1.AppService/ListAppKinds',
  answer: () => ListAppKindsResponseShape,
}

export const getAppKind: Method<{ readonly kind?: string }, GetAppKindResponse> = {
  path: '/keelson.v1.AppService/GetAppKind',
  answer: () => GetAppKindResponseShape,
}

export const listApps: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListAppsResponse> = {
  path: '/keelson.v1.AppService/ListApps',
  answer: () => ListAppsResponseShape,
}

export const getApp: Method<{ readonly kind?: string; readonly namespace?: string; readonly name?: string; readonly withSpec?: boolean }, GetAppResponse> = {
  path: '/keelson.v1.AppService/GetApp',
  answer: () => GetAppResponseShape,
}

export const applyApp: Method<{ readonly kind?: string; readonly namespace?: string; readonly name?: string; readonly spec?: string; readonly expectedGeneration?: number; readonly dryRun?: boolean; readonly expectedUid?: string }, ApplyAppResponse> = {
  path: '/keelson.v1.AppService/ApplyApp',
  answer: () => ApplyAppResponseShape,
}

export const deleteApp: Method<{ readonly kind?: string; readonly namespace?: string; readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteAppResponse> = {
  path: '/keelson.v1.AppService/DeleteApp',
  answer: () => DeleteAppResponseShape,
}

export const getAppSecret: Method<{ readonly kind?: string; readonly namespace?: string; readonly name?: string; readonly secret?: string }, GetAppSecretResponse> = {
  path: '/keelson.v1.AppService/GetAppSecret',
  answer: () => GetAppSecretResponseShape,
}

export const createKubeconfig: Method<{ readonly tenant?: string; readonly validForSeconds?: number; readonly apiServer?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, CreateKubeconfigResponse> = {
  path: '/keelson.v1.AppService/CreateKubeconfig',
  answer: () => CreateKubeconfigResponseShape,
}

export const listBundleComponents: Method<object, ListBundleComponentsResponse> = {
  path: '/keelson.v1.AppService/ListBundleComponents',
  answer: () => ListBundleComponentsResponseShape,
}

export const listAuditEntries: Method<{ readonly afterSequence?: number; readonly beforeSequence?: number; readonly pageSize?: number; readonly actor?: string; readonly tenant?: string; readonly method?: string; readonly target?: string; readonly address?: string; readonly outcome?: model.AuditOutcome; readonly since?: number }, ListAuditEntriesResponse> = {
  path: '/keelson.v1.AuditService/ListAuditEntries',
  answer: () => ListAuditEntriesResponseShape,
}

export const createVirtualMachine: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly tenant?: string; readonly kubernetes?: object; readonly noDefaultNetwork?: boolean; readonly noSavedKeys?: boolean; readonly noDefaultCloudInit?: boolean }, CreateVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/CreateVirtualMachine',
  answer: () => CreateVirtualMachineResponseShape,
}

export const batchCreateVirtualMachines: Method<{ readonly requests?: readonly object[] }, BatchCreateVirtualMachinesResponse> = {
  path: '/keelson.v1.VirtualMachineService/BatchCreateVirtualMachines',
  answer: () => BatchCreateVirtualMachinesResponseShape,
}

export const listVirtualMachines: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly tenant?: string; readonly node?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean; readonly matchDisplayName?: boolean }, ListVirtualMachinesResponse> = {
  path: '/keelson.v1.VirtualMachineService/ListVirtualMachines',
  answer: () => ListVirtualMachinesResponseShape,
}

export const getVirtualMachine: Method<{ readonly name?: string }, GetVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/GetVirtualMachine',
  answer: () => GetVirtualMachineResponseShape,
}

export const watchVirtualMachines: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly name?: string; readonly includeComputed?: boolean }, WatchVirtualMachinesResponse> = {
  path: '/keelson.v1.VirtualMachineService/WatchVirtualMachines',
  answer: () => WatchVirtualMachinesResponseShape,
}

export const updateVirtualMachine: Method<{ readonly name?: string; readonly spec?: object; readonly setLabels?: Readonly<Record<string, string>>; readonly removeLabels?: readonly string[]; readonly expectedResourceVersion?: number; readonly runPolicy?: model.RunPolicy; readonly dryRun?: boolean; readonly kubernetes?: object; readonly graceSeconds?: number; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object; readonly force?: boolean }, UpdateVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/UpdateVirtualMachine',
  answer: () => UpdateVirtualMachineResponseShape,
}

export const powerVirtualMachine: Method<{ readonly name?: string; readonly action?: model.PowerAction; readonly seenStarts?: number; readonly graceSeconds?: number; readonly dryRun?: boolean; readonly expectedUid?: string }, PowerVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/PowerVirtualMachine',
  answer: () => PowerVirtualMachineResponseShape,
}

export const moveVirtualMachine: Method<{ readonly name?: string; readonly toNode?: string; readonly allowRestart?: boolean; readonly dryRun?: boolean; readonly expectedUid?: string; readonly withLocalDisks?: boolean; readonly diskBandwidthBytesPerSecond?: number; readonly leaveSnapshots?: boolean }, MoveVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/MoveVirtualMachine',
  answer: () => MoveVirtualMachineResponseShape,
}

export const deleteVirtualMachine: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly keepVolumes?: boolean; readonly force?: boolean; readonly expectedUid?: string }, DeleteVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/DeleteVirtualMachine',
  answer: () => DeleteVirtualMachineResponseShape,
}

export const rollbackVirtualMachine: Method<{ readonly name?: string; readonly snapshot?: string; readonly restart?: boolean; readonly dryRun?: boolean; readonly requestId?: string; readonly expectedUid?: string; readonly backup?: string }, RollbackVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/RollbackVirtualMachine',
  answer: () => RollbackVirtualMachineResponseShape,
}

export const cloneVirtualMachine: Method<{ readonly virtualMachine?: string; readonly name?: string; readonly snapshot?: string; readonly start?: boolean; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly nodes?: readonly string[]; readonly storageClass?: string; readonly replicas?: number; readonly expectedUid?: string }, CloneVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/CloneVirtualMachine',
  answer: () => CloneVirtualMachineResponseShape,
}

export const importVirtualMachine: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly tenant?: string }, ImportVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/ImportVirtualMachine',
  answer: () => ImportVirtualMachineResponseShape,
}

export const writeImportChunk: Method<{ readonly name?: string; readonly session?: string; readonly disk?: string; readonly chunk?: object }, WriteImportChunkResponse> = {
  path: '/keelson.v1.VirtualMachineService/WriteImportChunk',
  answer: () => WriteImportChunkResponseShape,
}

export const hashImportRange: Method<{ readonly name?: string; readonly session?: string; readonly disk?: string; readonly offsetBytes?: number; readonly lengthBytes?: number }, HashImportRangeResponse> = {
  path: '/keelson.v1.VirtualMachineService/HashImportRange',
  answer: () => HashImportRangeResponseShape,
}

export const planImports: Method<{ readonly imports?: readonly object[]; readonly startEach?: boolean }, PlanImportsResponse> = {
  path: '/keelson.v1.VirtualMachineService/PlanImports',
  answer: () => PlanImportsResponseShape,
}

export const recordImportProgress: Method<{ readonly name?: string; readonly session?: string; readonly disks?: readonly object[]; readonly complete?: boolean }, RecordImportProgressResponse> = {
  path: '/keelson.v1.VirtualMachineService/RecordImportProgress',
  answer: () => RecordImportProgressResponseShape,
}

export const reinstallVirtualMachine: Method<{ readonly name?: string; readonly image?: string; readonly sshKeys?: readonly string[]; readonly userData?: string; readonly loginUser?: string; readonly keepVolume?: boolean; readonly requestId?: string; readonly graceSeconds?: number; readonly dryRun?: boolean; readonly expectedUid?: string }, ReinstallVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/ReinstallVirtualMachine',
  answer: () => ReinstallVirtualMachineResponseShape,
}

export const rescueVirtualMachine: Method<{ readonly name?: string; readonly image?: string; readonly sshKeys?: readonly string[]; readonly userData?: string; readonly loginUser?: string; readonly graceSeconds?: number; readonly dryRun?: boolean; readonly expectedUid?: string }, RescueVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/RescueVirtualMachine',
  answer: () => RescueVirtualMachineResponseShape,
}

export const unrescueVirtualMachine: Method<{ readonly name?: string; readonly graceSeconds?: number; readonly dryRun?: boolean; readonly expectedUid?: string }, UnrescueVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/UnrescueVirtualMachine',
  answer: () => UnrescueVirtualMachineResponseShape,
}

export const resetVirtualMachinePassword: Method<{ readonly name?: string; readonly user?: string; readonly password?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, ResetVirtualMachinePasswordResponse> = {
  path: '/keelson.v1.VirtualMachineService/ResetVirtualMachinePassword',
  answer: () => ResetVirtualMachinePasswordResponseShape,
}

export const protectVirtualMachine: Method<{ readonly name?: string; readonly enabled?: boolean; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number }, ProtectVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/ProtectVirtualMachine',
  answer: () => ProtectVirtualMachineResponseShape,
}

export const reportVirtualMachine: Method<{ readonly name?: string; readonly report?: object; readonly gone?: boolean }, ReportVirtualMachineResponse> = {
  path: '/keelson.v1.VirtualMachineService/ReportVirtualMachine',
  answer: () => ReportVirtualMachineResponseShape,
}

export const getVmEngine: Method<{ readonly virtualMachine?: string }, GetVmEngineResponse> = {
  path: '/keelson.v1.VirtualMachineService/GetVmEngine',
  answer: () => GetVmEngineResponseShape,
}

export const setVmEngine: Method<{ readonly setting?: string; readonly dryRun?: boolean }, SetVmEngineResponse> = {
  path: '/keelson.v1.VirtualMachineService/SetVmEngine',
  answer: () => SetVmEngineResponseShape,
}

export const getVmDefaults: Method<{ readonly tenant?: string }, GetVmDefaultsResponse> = {
  path: '/keelson.v1.VirtualMachineService/GetVmDefaults',
  answer: () => GetVmDefaultsResponseShape,
}

export const setVmDefaults: Method<{ readonly cpuModel?: string; readonly dryRun?: boolean }, SetVmDefaultsResponse> = {
  path: '/keelson.v1.VirtualMachineService/SetVmDefaults',
  answer: () => SetVmDefaultsResponseShape,
}

export const reportKubeVirt: Method<{ readonly installed?: boolean }, ReportKubeVirtResponse> = {
  path: '/keelson.v1.VirtualMachineService/ReportKubeVirt',
  answer: () => ReportKubeVirtResponseShape,
}

export const createBackup: Method<{ readonly name?: string; readonly target?: string; readonly volume?: string; readonly virtualMachine?: string; readonly full?: boolean; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly app?: string; readonly expectedSourceUid?: string }, CreateBackupResponse> = {
  path: '/keelson.v1.BackupService/CreateBackup',
  answer: () => CreateBackupResponseShape,
}

export const listBackups: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly tenant?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListBackupsResponse> = {
  path: '/keelson.v1.BackupService/ListBackups',
  answer: () => ListBackupsResponseShape,
}

export const getBackup: Method<{ readonly name?: string }, GetBackupResponse> = {
  path: '/keelson.v1.BackupService/GetBackup',
  answer: () => GetBackupResponseShape,
}

export const watchBackups: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchBackupsResponse> = {
  path: '/keelson.v1.BackupService/WatchBackups',
  answer: () => WatchBackupsResponseShape,
}

export const restoreBackup: Method<{ readonly backup?: string; readonly name?: string; readonly disk?: string; readonly storageClass?: string; readonly pool?: string; readonly replicas?: number; readonly start?: boolean; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly expectedUid?: string; readonly forVirtualMachine?: string }, RestoreBackupResponse> = {
  path: '/keelson.v1.BackupService/RestoreBackup',
  answer: () => RestoreBackupResponseShape,
}

export const verifyBackup: Method<{ readonly name?: string; readonly expectedUid?: string }, VerifyBackupResponse> = {
  path: '/keelson.v1.BackupService/VerifyBackup',
  answer: () => VerifyBackupResponseShape,
}

export const browseBackup: Method<{ readonly name?: string; readonly expectedUid?: string; readonly filesystem?: string; readonly path?: string; readonly pageToken?: string }, BrowseBackupResponse> = {
  path: '/keelson.v1.BackupService/BrowseBackup',
  answer: () => BrowseBackupResponseShape,
}

export const downloadBackupFile: Method<{ readonly name?: string; readonly expectedUid?: string; readonly filesystem?: string; readonly path?: string }, DownloadBackupFileResponse> = {
  path: '/keelson.v1.BackupService/DownloadBackupFile',
  answer: () => DownloadBackupFileResponseShape,
}

export const assignBackup: Method<{ readonly name?: string; readonly tenant?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, AssignBackupResponse> = {
  path: '/keelson.v1.BackupService/AssignBackup',
  answer: () => AssignBackupResponseShape,
}

export const deleteBackup: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteBackupResponse> = {
  path: '/keelson.v1.BackupService/DeleteBackup',
  answer: () => DeleteBackupResponseShape,
}

export const createBackupTarget: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean }, CreateBackupTargetResponse> = {
  path: '/keelson.v1.BackupTargetService/CreateBackupTarget',
  answer: () => CreateBackupTargetResponseShape,
}

export const updateBackupTarget: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateBackupTargetResponse> = {
  path: '/keelson.v1.BackupTargetService/UpdateBackupTarget',
  answer: () => UpdateBackupTargetResponseShape,
}

export const setBackupTargetSecrets: Method<{ readonly name?: string; readonly recoveryKey?: string; readonly accessKeyId?: string; readonly secretAccessKey?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, SetBackupTargetSecretsResponse> = {
  path: '/keelson.v1.BackupTargetService/SetBackupTargetSecrets',
  answer: () => SetBackupTargetSecretsResponseShape,
}

export const scanBackupTarget: Method<{ readonly name?: string; readonly readData?: boolean; readonly takeOver?: boolean; readonly expectedUid?: string }, ScanBackupTargetResponse> = {
  path: '/keelson.v1.BackupTargetService/ScanBackupTarget',
  answer: () => ScanBackupTargetResponseShape,
}

export const listBackupTargets: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListBackupTargetsResponse> = {
  path: '/keelson.v1.BackupTargetService/ListBackupTargets',
  answer: () => ListBackupTargetsResponseShape,
}

export const getBackupTarget: Method<{ readonly name?: string }, GetBackupTargetResponse> = {
  path: '/keelson.v1.BackupTargetService/GetBackupTarget',
  answer: () => GetBackupTargetResponseShape,
}

export const watchBackupTargets: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchBackupTargetsResponse> = {
  path: '/keelson.v1.BackupTargetService/WatchBackupTargets',
  answer: () => WatchBackupTargetsResponseShape,
}

export const deleteBackupTarget: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteBackupTargetResponse> = {
  path: '/keelson.v1.BackupTargetService/DeleteBackupTarget',
  answer: () => DeleteBackupTargetResponseShape,
}

export const createBridge: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean }, CreateBridgeResponse> = {
  path: '/keelson.v1.BridgeService/CreateBridge',
  answer: () => CreateBridgeResponseShape,
}

export const updateBridge: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateBridgeResponse> = {
  path: '/keelson.v1.BridgeService/UpdateBridge',
  answer: () => UpdateBridgeResponseShape,
}

export const listBridges: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly node?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListBridgesResponse> = {
  path: '/keelson.v1.BridgeService/ListBridges',
  answer: () => ListBridgesResponseShape,
}

export const getBridge: Method<{ readonly name?: string; readonly node?: string }, GetBridgeResponse> = {
  path: '/keelson.v1.BridgeService/GetBridge',
  answer: () => GetBridgeResponseShape,
}

export const watchBridges: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchBridgesResponse> = {
  path: '/keelson.v1.BridgeService/WatchBridges',
  answer: () => WatchBridgesResponseShape,
}

export const deleteBridge: Method<{ readonly name?: string; readonly node?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteBridgeResponse> = {
  path: '/keelson.v1.BridgeService/DeleteBridge',
  answer: () => DeleteBridgeResponseShape,
}

export const createSchedule: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly tenant?: string }, CreateScheduleResponse> = {
  path: '/keelson.v1.ScheduleService/CreateSchedule',
  answer: () => CreateScheduleResponseShape,
}

export const updateSchedule: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateScheduleResponse> = {
  path: '/keelson.v1.ScheduleService/UpdateSchedule',
  answer: () => UpdateScheduleResponseShape,
}

export const listSchedules: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly tenant?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListSchedulesResponse> = {
  path: '/keelson.v1.ScheduleService/ListSchedules',
  answer: () => ListSchedulesResponseShape,
}

export const getSchedule: Method<{ readonly name?: string }, GetScheduleResponse> = {
  path: '/keelson.v1.ScheduleService/GetSchedule',
  answer: () => GetScheduleResponseShape,
}

export const watchSchedules: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchSchedulesResponse> = {
  path: '/keelson.v1.ScheduleService/WatchSchedules',
  answer: () => WatchSchedulesResponseShape,
}

export const runSchedule: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly releaseHeld?: boolean; readonly expectedUid?: string }, RunScheduleResponse> = {
  path: '/keelson.v1.ScheduleService/RunSchedule',
  answer: () => RunScheduleResponseShape,
}

export const listBackupCoverage: Method<{ readonly labelSelector?: string; readonly tenant?: string; readonly atRisk?: boolean; readonly pageSize?: number; readonly pageToken?: string }, ListBackupCoverageResponse> = {
  path: '/keelson.v1.ScheduleService/ListBackupCoverage',
  answer: () => ListBackupCoverageResponseShape,
}

export const deleteSchedule: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteScheduleResponse> = {
  path: '/keelson.v1.ScheduleService/DeleteSchedule',
  answer: () => DeleteScheduleResponseShape,
}

export const getClusterStatus: Method<{ readonly withFailureTolerance?: boolean }, GetClusterStatusResponse> = {
  path: '/keelson.v1.ClusterService/GetClusterStatus',
  answer: () => GetClusterStatusResponseShape,
}

export const forgetCoordinator: Method<{ readonly address?: string; readonly dryRun?: boolean }, ForgetCoordinatorResponse> = {
  path: '/keelson.v1.ClusterService/ForgetCoordinator',
  answer: () => ForgetCoordinatorResponseShape,
}

export const shutDownCluster: Method<{ readonly force?: boolean; readonly dryRun?: boolean; readonly stopsPods?: boolean }, ShutDownClusterResponse> = {
  path: '/keelson.v1.ClusterService/ShutDownCluster',
  answer: () => ShutDownClusterResponseShape,
}

export const startCluster: Method<{ readonly withoutNodes?: readonly string[]; readonly dryRun?: boolean }, StartClusterResponse> = {
  path: '/keelson.v1.ClusterService/StartCluster',
  answer: () => StartClusterResponseShape,
}

export const getDifferences: Method<object, GetDifferencesResponse> = {
  path: '/keelson.v1.ClusterService/GetDifferences',
  answer: () => GetDifferencesResponseShape,
}

export const acceptDifferences: Method<{ readonly offNodes?: readonly string[]; readonly reportId?: string; readonly dryRun?: boolean }, AcceptDifferencesResponse> = {
  path: '/keelson.v1.ClusterService/AcceptDifferences',
  answer: () => AcceptDifferencesResponseShape,
}

export const verifyCluster: Method<object, VerifyClusterResponse> = {
  path: '/keelson.v1.ClusterService/VerifyCluster',
  answer: () => VerifyClusterResponseShape,
}

export const reportViolations: Method<{ readonly violations?: readonly object[] }, ReportViolationsResponse> = {
  path: '/keelson.v1.ClusterService/ReportViolations',
  answer: () => ReportViolationsResponseShape,
}

export const backupCluster: Method<{ readonly includeImages?: boolean }, BackupClusterResponse> = {
  path: '/keelson.v1.ClusterService/BackupCluster',
  answer: () => BackupClusterResponseShape,
}

export const revealArchiveKey: Method<object, RevealArchiveKeyResponse> = {
  path: '/keelson.v1.ClusterService/RevealArchiveKey',
  answer: () => RevealArchiveKeyResponseShape,
}

export const createJoinToken: Method<{ readonly validForSeconds?: number; readonly uses?: number; readonly node?: string; readonly dryRun?: boolean }, CreateJoinTokenResponse> = {
  path: '/keelson.v1.ClusterService/CreateJoinToken',
  answer: () => CreateJoinTokenResponseShape,
}

export const listJoinTokens: Method<object, ListJoinTokensResponse> = {
  path: '/keelson.v1.ClusterService/ListJoinTokens',
  answer: () => ListJoinTokensResponseShape,
}

export const deleteJoinToken: Method<{ readonly id?: string; readonly dryRun?: boolean }, DeleteJoinTokenResponse> = {
  path: '/keelson.v1.ClusterService/DeleteJoinToken',
  answer: () => DeleteJoinTokenResponseShape,
}

export const getCaBundle: Method<object, GetCaBundleResponse> = {
  path: '/keelson.v1.ClusterService/GetCaBundle',
  answer: () => GetCaBundleResponseShape,
}

export const getCaStatus: Method<object, GetCaStatusResponse> = {
  path: '/keelson.v1.ClusterService/GetCaStatus',
  answer: () => GetCaStatusResponseShape,
}

export const rotateCa: Method<{ readonly dryRun?: boolean; readonly archiveSecret?: string }, RotateCaResponse> = {
  path: '/keelson.v1.ClusterService/RotateCa',
  answer: () => RotateCaResponseShape,
}

export const retireCa: Method<{ readonly ignoreNodes?: boolean; readonly ignoreClients?: boolean; readonly dryRun?: boolean }, RetireCaResponse> = {
  path: '/keelson.v1.ClusterService/RetireCa',
  answer: () => RetireCaResponseShape,
}

export const revokeNodeCertificate: Method<{ readonly node?: string; readonly dryRun?: boolean }, RevokeNodeCertificateResponse> = {
  path: '/keelson.v1.ClusterService/RevokeNodeCertificate',
  answer: () => RevokeNodeCertificateResponseShape,
}

export const createUserToken: Method<{ readonly user?: string; readonly role?: model.Role; readonly validForSeconds?: number; readonly tenant?: string; readonly dryRun?: boolean }, CreateUserTokenResponse> = {
  path: '/keelson.v1.ClusterService/CreateUserToken',
  answer: () => CreateUserTokenResponseShape,
}

export const listUserTokens: Method<object, ListUserTokensResponse> = {
  path: '/keelson.v1.ClusterService/ListUserTokens',
  answer: () => ListUserTokensResponseShape,
}

export const deleteUserToken: Method<{ readonly id?: string; readonly dryRun?: boolean }, DeleteUserTokenResponse> = {
  path: '/keelson.v1.ClusterService/DeleteUserToken',
  answer: () => DeleteUserTokenResponseShape,
}

export const getIdentity: Method<object, GetIdentityResponse> = {
  path: '/keelson.v1.ClusterService/GetIdentity',
  answer: () => GetIdentityResponseShape,
}

export const createSignInCode: Method<object, CreateSignInCodeResponse> = {
  path: '/keelson.v1.ClusterService/CreateSignInCode',
  answer: () => CreateSignInCodeResponseShape,
}

export const signIn: Method<{ readonly code?: string; readonly token?: string }, SignInResponse> = {
  path: '/keelson.v1.ClusterService/SignIn',
  answer: () => SignInResponseShape,
}

export const signOut: Method<object, SignOutResponse> = {
  path: '/keelson.v1.ClusterService/SignOut',
  answer: () => SignOutResponseShape,
}

export const watchChanges: Method<object, WatchChangesResponse> = {
  path: '/keelson.v1.ClusterService/WatchChanges',
  answer: () => WatchChangesResponseShape,
}

export const openConsole: Method<{ readonly virtualMachine?: string }, OpenConsoleResponse> = {
  path: '/keelson.v1.ConsoleService/OpenConsole',
  answer: () => OpenConsoleResponseShape,
}

export const openDisplay: Method<{ readonly virtualMachine?: string; readonly dryRun?: boolean }, OpenDisplayResponse> = {
  path: '/keelson.v1.ConsoleService/OpenDisplay',
  answer: () => OpenDisplayResponseShape,
}

export const openSsh: Method<{ readonly virtualMachine?: string }, OpenSshResponse> = {
  path: '/keelson.v1.ConsoleService/OpenSsh',
  answer: () => OpenSshResponseShape,
}

export const writeConsole: Method<{ readonly console?: string; readonly input?: string }, WriteConsoleResponse> = {
  path: '/keelson.v1.ConsoleService/WriteConsole',
  answer: () => WriteConsoleResponseShape,
}

export const captureScreen: Method<{ readonly virtualMachine?: string }, CaptureScreenResponse> = {
  path: '/keelson.v1.ConsoleService/CaptureScreen',
  answer: () => CaptureScreenResponseShape,
}

export const listDisks: Method<{ readonly node?: string; readonly pageSize?: number; readonly pageToken?: string }, ListDisksResponse> = {
  path: '/keelson.v1.DiskService/ListDisks',
  answer: () => ListDisksResponseShape,
}

export const locateDisk: Method<{ readonly node?: string; readonly disk?: string; readonly periodSeconds?: number }, LocateDiskResponse> = {
  path: '/keelson.v1.DiskService/LocateDisk',
  answer: () => LocateDiskResponseShape,
}

export const wipeDisk: Method<{ readonly node?: string; readonly disk?: string; readonly dryRun?: boolean }, WipeDiskResponse> = {
  path: '/keelson.v1.DiskService/WipeDisk',
  answer: () => WipeDiskResponseShape,
}

export const drainDisk: Method<{ readonly node?: string; readonly disk?: string; readonly concurrency?: number; readonly dryRun?: boolean }, DrainDiskResponse> = {
  path: '/keelson.v1.DiskService/DrainDisk',
  answer: () => DrainDiskResponseShape,
}

export const restoreDisk: Method<{ readonly node?: string; readonly disk?: string; readonly dryRun?: boolean }, RestoreDiskResponse> = {
  path: '/keelson.v1.DiskService/RestoreDisk',
  answer: () => RestoreDiskResponseShape,
}

export const adoptDisk: Method<{ readonly node?: string; readonly disk?: string; readonly pool?: string; readonly dryRun?: boolean }, AdoptDiskResponse> = {
  path: '/keelson.v1.DiskService/AdoptDisk',
  answer: () => AdoptDiskResponseShape,
}

export const getDiskTask: Method<{ readonly node?: string; readonly task?: string }, GetDiskTaskResponse> = {
  path: '/keelson.v1.DiskService/GetDiskTask',
  answer: () => GetDiskTaskResponseShape,
}

export const listEvents: Method<{ readonly subject?: string; readonly afterSequence?: number; readonly pageSize?: number; readonly warningsOnly?: boolean; readonly subjects?: readonly string[]; readonly beforeSequence?: number; readonly newestFirst?: boolean; readonly grouped?: boolean }, ListEventsResponse> = {
  path: '/keelson.v1.EventService/ListEvents',
  answer: () => ListEventsResponseShape,
}

export const watchEvents: Method<{ readonly subject?: string; readonly afterSequence?: number; readonly warningsOnly?: boolean; readonly subjects?: readonly string[] }, WatchEventsResponse> = {
  path: '/keelson.v1.EventService/WatchEvents',
  answer: () => WatchEventsResponseShape,
}

export const createFloatingIp: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly tenant?: string; readonly expectedSourceUid?: string }, CreateFloatingIpResponse> = {
  path: '/keelson.v1.FloatingIpService/CreateFloatingIp',
  answer: () => CreateFloatingIpResponseShape,
}

export const updateFloatingIp: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateFloatingIpResponse> = {
  path: '/keelson.v1.FloatingIpService/UpdateFloatingIp',
  answer: () => UpdateFloatingIpResponseShape,
}

export const listFloatingIps: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly tenant?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListFloatingIpsResponse> = {
  path: '/keelson.v1.FloatingIpService/ListFloatingIps',
  answer: () => ListFloatingIpsResponseShape,
}

export const getFloatingIp: Method<{ readonly name?: string }, GetFloatingIpResponse> = {
  path: '/keelson.v1.FloatingIpService/GetFloatingIp',
  answer: () => GetFloatingIpResponseShape,
}

export const watchFloatingIps: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchFloatingIpsResponse> = {
  path: '/keelson.v1.FloatingIpService/WatchFloatingIps',
  answer: () => WatchFloatingIpsResponseShape,
}

export const deleteFloatingIp: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteFloatingIpResponse> = {
  path: '/keelson.v1.FloatingIpService/DeleteFloatingIp',
  answer: () => DeleteFloatingIpResponseShape,
}

export const createHardwareProfile: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean }, CreateHardwareProfileResponse> = {
  path: '/keelson.v1.HardwareProfileService/CreateHardwareProfile',
  answer: () => CreateHardwareProfileResponseShape,
}

export const updateHardwareProfile: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateHardwareProfileResponse> = {
  path: '/keelson.v1.HardwareProfileService/UpdateHardwareProfile',
  answer: () => UpdateHardwareProfileResponseShape,
}

export const listHardwareProfiles: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListHardwareProfilesResponse> = {
  path: '/keelson.v1.HardwareProfileService/ListHardwareProfiles',
  answer: () => ListHardwareProfilesResponseShape,
}

export const getHardwareProfile: Method<{ readonly name?: string }, GetHardwareProfileResponse> = {
  path: '/keelson.v1.HardwareProfileService/GetHardwareProfile',
  answer: () => GetHardwareProfileResponseShape,
}

export const watchHardwareProfiles: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchHardwareProfilesResponse> = {
  path: '/keelson.v1.HardwareProfileService/WatchHardwareProfiles',
  answer: () => WatchHardwareProfilesResponseShape,
}

export const deleteHardwareProfile: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteHardwareProfileResponse> = {
  path: '/keelson.v1.HardwareProfileService/DeleteHardwareProfile',
  answer: () => DeleteHardwareProfileResponseShape,
}

export const createImage: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly tenant?: string; readonly expectedSourceUid?: string }, CreateImageResponse> = {
  path: '/keelson.v1.ImageService/CreateImage',
  answer: () => CreateImageResponseShape,
}

export const updateImage: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateImageResponse> = {
  path: '/keelson.v1.ImageService/UpdateImage',
  answer: () => UpdateImageResponseShape,
}

export const uploadImageFile: Method<{ readonly sha256?: string; readonly sizeBytes?: number; readonly offsetBytes?: number; readonly data?: string; readonly tenant?: string; readonly uploadId?: string }, UploadImageFileResponse> = {
  path: '/keelson.v1.ImageService/UploadImageFile',
  answer: () => UploadImageFileResponseShape,
}

export const listImages: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly tenant?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListImagesResponse> = {
  path: '/keelson.v1.ImageService/ListImages',
  answer: () => ListImagesResponseShape,
}

export const getImage: Method<{ readonly name?: string }, GetImageResponse> = {
  path: '/keelson.v1.ImageService/GetImage',
  answer: () => GetImageResponseShape,
}

export const watchImages: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchImagesResponse> = {
  path: '/keelson.v1.ImageService/WatchImages',
  answer: () => WatchImagesResponseShape,
}

export const deleteImage: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteImageResponse> = {
  path: '/keelson.v1.ImageService/DeleteImage',
  answer: () => DeleteImageResponseShape,
}

export const createSecurityGroup: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly tenant?: string }, CreateSecurityGroupResponse> = {
  path: '/keelson.v1.SecurityGroupService/CreateSecurityGroup',
  answer: () => CreateSecurityGroupResponseShape,
}

export const updateSecurityGroup: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateSecurityGroupResponse> = {
  path: '/keelson.v1.SecurityGroupService/UpdateSecurityGroup',
  answer: () => UpdateSecurityGroupResponseShape,
}

export const listSecurityGroups: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly tenant?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListSecurityGroupsResponse> = {
  path: '/keelson.v1.SecurityGroupService/ListSecurityGroups',
  answer: () => ListSecurityGroupsResponseShape,
}

export const getSecurityGroup: Method<{ readonly name?: string }, GetSecurityGroupResponse> = {
  path: '/keelson.v1.SecurityGroupService/GetSecurityGroup',
  answer: () => GetSecurityGroupResponseShape,
}

export const watchSecurityGroups: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchSecurityGroupsResponse> = {
  path: '/keelson.v1.SecurityGroupService/WatchSecurityGroups',
  answer: () => WatchSecurityGroupsResponseShape,
}

export const deleteSecurityGroup: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteSecurityGroupResponse> = {
  path: '/keelson.v1.SecurityGroupService/DeleteSecurityGroup',
  answer: () => DeleteSecurityGroupResponseShape,
}

export const createLoadBalancer: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly tenant?: string }, CreateLoadBalancerResponse> = {
  path: '/keelson.v1.LoadBalancerService/CreateLoadBalancer',
  answer: () => CreateLoadBalancerResponseShape,
}

export const updateLoadBalancer: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateLoadBalancerResponse> = {
  path: '/keelson.v1.LoadBalancerService/UpdateLoadBalancer',
  answer: () => UpdateLoadBalancerResponseShape,
}

export const listLoadBalancers: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly tenant?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListLoadBalancersResponse> = {
  path: '/keelson.v1.LoadBalancerService/ListLoadBalancers',
  answer: () => ListLoadBalancersResponseShape,
}

export const getLoadBalancer: Method<{ readonly name?: string }, GetLoadBalancerResponse> = {
  path: '/keelson.v1.LoadBalancerService/GetLoadBalancer',
  answer: () => GetLoadBalancerResponseShape,
}

export const watchLoadBalancers: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchLoadBalancersResponse> = {
  path: '/keelson.v1.LoadBalancerService/WatchLoadBalancers',
  answer: () => WatchLoadBalancersResponseShape,
}

export const deleteLoadBalancer: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteLoadBalancerResponse> = {
  path: '/keelson.v1.LoadBalancerService/DeleteLoadBalancer',
  answer: () => DeleteLoadBalancerResponseShape,
}

export const createNetwork: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly tenant?: string }, CreateNetworkResponse> = {
  path: '/keelson.v1.NetworkService/CreateNetwork',
  answer: () => CreateNetworkResponseShape,
}

export const listNetworks: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly tenant?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListNetworksResponse> = {
  path: '/keelson.v1.NetworkService/ListNetworks',
  answer: () => ListNetworksResponseShape,
}

export const getNetwork: Method<{ readonly name?: string }, GetNetworkResponse> = {
  path: '/keelson.v1.NetworkService/GetNetwork',
  answer: () => GetNetworkResponseShape,
}

export const watchNetworks: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchNetworksResponse> = {
  path: '/keelson.v1.NetworkService/WatchNetworks',
  answer: () => WatchNetworksResponseShape,
}

export const updateNetwork: Method<{ readonly name?: string; readonly spec?: object; readonly setLabels?: Readonly<Record<string, string>>; readonly removeLabels?: readonly string[]; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateNetworkResponse> = {
  path: '/keelson.v1.NetworkService/UpdateNetwork',
  answer: () => UpdateNetworkResponseShape,
}

export const setNetworkSecrets: Method<{ readonly name?: string; readonly bgpPassword?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, SetNetworkSecretsResponse> = {
  path: '/keelson.v1.NetworkService/SetNetworkSecrets',
  answer: () => SetNetworkSecretsResponseShape,
}

export const deleteNetwork: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteNetworkResponse> = {
  path: '/keelson.v1.NetworkService/DeleteNetwork',
  answer: () => DeleteNetworkResponseShape,
}

export const listNetworkPorts: Method<{ readonly network?: string; readonly node?: string; readonly pageSize?: number; readonly pageToken?: string }, ListNetworkPortsResponse> = {
  path: '/keelson.v1.NetworkService/ListNetworkPorts',
  answer: () => ListNetworkPortsResponseShape,
}

export const tracePackets: Method<{ readonly from?: string; readonly to?: string; readonly protocol?: model.TrafficProtocol; readonly port?: number }, TracePacketsResponse> = {
  path: '/keelson.v1.NetworkService/TracePackets',
  answer: () => TracePacketsResponseShape,
}

export const createNotificationTarget: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean }, CreateNotificationTargetResponse> = {
  path: '/keelson.v1.NotificationTargetService/CreateNotificationTarget',
  answer: () => CreateNotificationTargetResponseShape,
}

export const updateNotificationTarget: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateNotificationTargetResponse> = {
  path: '/keelson.v1.NotificationTargetService/UpdateNotificationTarget',
  answer: () => UpdateNotificationTargetResponseShape,
}

export const setNotificationTargetSecrets: Method<{ readonly name?: string; readonly signingKey?: string; readonly password?: string; readonly secretPath?: string; readonly dryRun?: boolean; readonly expectedUid?: string; readonly routingKey?: string; readonly accessToken?: string }, SetNotificationTargetSecretsResponse> = {
  path: '/keelson.v1.NotificationTargetService/SetNotificationTargetSecrets',
  answer: () => SetNotificationTargetSecretsResponseShape,
}

export const testNotificationTarget: Method<{ readonly name?: string; readonly expectedUid?: string }, TestNotificationTargetResponse> = {
  path: '/keelson.v1.NotificationTargetService/TestNotificationTarget',
  answer: () => TestNotificationTargetResponseShape,
}

export const listNotificationTargets: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListNotificationTargetsResponse> = {
  path: '/keelson.v1.NotificationTargetService/ListNotificationTargets',
  answer: () => ListNotificationTargetsResponseShape,
}

export const getNotificationTarget: Method<{ readonly name?: string }, GetNotificationTargetResponse> = {
  path: '/keelson.v1.NotificationTargetService/GetNotificationTarget',
  answer: () => GetNotificationTargetResponseShape,
}

export const watchNotificationTargets: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchNotificationTargetsResponse> = {
  path: '/keelson.v1.NotificationTargetService/WatchNotificationTargets',
  answer: () => WatchNotificationTargetsResponseShape,
}

export const deleteNotificationTarget: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteNotificationTargetResponse> = {
  path: '/keelson.v1.NotificationTargetService/DeleteNotificationTarget',
  answer: () => DeleteNotificationTargetResponseShape,
}

export const getOidcSettings: Method<object, GetOidcSettingsResponse> = {
  path: '/keelson.v1.OidcService/GetOidcSettings',
  answer: () => GetOidcSettingsResponseShape,
}

export const setOidcSettings: Method<{ readonly settings?: object; readonly clientSecret?: string; readonly dryRun?: boolean }, SetOidcSettingsResponse> = {
  path: '/keelson.v1.OidcService/SetOidcSettings',
  answer: () => SetOidcSettingsResponseShape,
}

export const deleteOidcSettings: Method<{ readonly dryRun?: boolean }, DeleteOidcSettingsResponse> = {
  path: '/keelson.v1.OidcService/DeleteOidcSettings',
  answer: () => DeleteOidcSettingsResponseShape,
}

export const getSignInOptions: Method<object, GetSignInOptionsResponse> = {
  path: '/keelson.v1.OidcService/GetSignInOptions',
  answer: () => GetSignInOptionsResponseShape,
}

export const beginBrowserSignIn: Method<{ readonly tenant?: string }, BeginBrowserSignInResponse> = {
  path: '/keelson.v1.OidcService/BeginBrowserSignIn',
  answer: () => BeginBrowserSignInResponseShape,
}

export const finishBrowserSignIn: Method<{ readonly flowToken?: string; readonly callbackQuery?: string }, FinishBrowserSignInResponse> = {
  path: '/keelson.v1.OidcService/FinishBrowserSignIn',
  answer: () => FinishBrowserSignInResponseShape,
}

export const beginDeviceSignIn: Method<{ readonly tenant?: string }, BeginDeviceSignInResponse> = {
  path: '/keelson.v1.OidcService/BeginDeviceSignIn',
  answer: () => BeginDeviceSignInResponseShape,
}

export const finishDeviceSignIn: Method<{ readonly flowToken?: string }, FinishDeviceSignInResponse> = {
  path: '/keelson.v1.OidcService/FinishDeviceSignIn',
  answer: () => FinishDeviceSignInResponseShape,
}

export const listOperations: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly subject?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean; readonly hideInternal?: boolean }, ListOperationsResponse> = {
  path: '/keelson.v1.OperationService/ListOperations',
  answer: () => ListOperationsResponseShape,
}

export const getOperation: Method<{ readonly name?: string }, GetOperationResponse> = {
  path: '/keelson.v1.OperationService/GetOperation',
  answer: () => GetOperationResponseShape,
}

export const watchOperations: Method<{ readonly resourceVersion?: number; readonly name?: string; readonly includeComputed?: boolean }, WatchOperationsResponse> = {
  path: '/keelson.v1.OperationService/WatchOperations',
  answer: () => WatchOperationsResponseShape,
}

export const cancelOperation: Method<{ readonly name?: string; readonly dryRun?: boolean }, CancelOperationResponse> = {
  path: '/keelson.v1.OperationService/CancelOperation',
  answer: () => CancelOperationResponseShape,
}

export const explainVolume: Method<{ readonly name?: string; readonly demand?: object; readonly whyNotNode?: string; readonly resourceVersion?: number; readonly full?: boolean }, ExplainVolumeResponse> = {
  path: '/keelson.v1.PlacementService/ExplainVolume',
  answer: () => ExplainVolumeResponseShape,
}

export const explainVirtualMachine: Method<{ readonly name?: string; readonly demand?: object; readonly whyNotNode?: string; readonly resourceVersion?: number; readonly full?: boolean }, ExplainVirtualMachineResponse> = {
  path: '/keelson.v1.PlacementService/ExplainVirtualMachine',
  answer: () => ExplainVirtualMachineResponseShape,
}

export const getCapacity: Method<{ readonly flavors?: readonly object[]; readonly failureDomain?: string; readonly labelSelector?: string }, GetCapacityResponse> = {
  path: '/keelson.v1.PlacementService/GetCapacity',
  answer: () => GetCapacityResponseShape,
}

export const whatIf: Method<{ readonly steps?: readonly object[]; readonly full?: boolean }, WhatIfResponse> = {
  path: '/keelson.v1.PlacementService/WhatIf',
  answer: () => WhatIfResponseShape,
}

export const verifyGuarantees: Method<{ readonly guarantees?: readonly object[]; readonly tenant?: string; readonly full?: boolean }, VerifyGuaranteesResponse> = {
  path: '/keelson.v1.PlacementService/VerifyGuarantees',
  answer: () => VerifyGuaranteesResponseShape,
}

export const planRebalance: Method<{ readonly objective?: model.RebalanceObjective; readonly budgetBytes?: number; readonly maxMoves?: number; readonly labelSelector?: string }, PlanRebalanceResponse> = {
  path: '/keelson.v1.PlacementService/PlanRebalance',
  answer: () => PlanRebalanceResponseShape,
}

export const applyRebalance: Method<{ readonly planId?: string; readonly limits?: object; readonly dryRun?: boolean }, ApplyRebalanceResponse> = {
  path: '/keelson.v1.PlacementService/ApplyRebalance',
  answer: () => ApplyRebalanceResponseShape,
}

export const getRebalance: Method<{ readonly operation?: string }, GetRebalanceResponse> = {
  path: '/keelson.v1.PlacementService/GetRebalance',
  answer: () => GetRebalanceResponseShape,
}

export const pauseRebalance: Method<{ readonly operation?: string; readonly dryRun?: boolean }, PauseRebalanceResponse> = {
  path: '/keelson.v1.PlacementService/PauseRebalance',
  answer: () => PauseRebalanceResponseShape,
}

export const resumeRebalance: Method<{ readonly operation?: string; readonly dryRun?: boolean }, ResumeRebalanceResponse> = {
  path: '/keelson.v1.PlacementService/ResumeRebalance',
  answer: () => ResumeRebalanceResponseShape,
}

export const getPolicy: Method<{ readonly scope?: model.PolicyScope; readonly name?: string; readonly version?: number; readonly effective?: boolean }, GetPolicyResponse> = {
  path: '/keelson.v1.PlacementService/GetPolicy',
  answer: () => GetPolicyResponseShape,
}

export const setPolicy: Method<{ readonly policy?: object; readonly expectedVersion?: number; readonly dryRun?: boolean }, SetPolicyResponse> = {
  path: '/keelson.v1.PlacementService/SetPolicy',
  answer: () => SetPolicyResponseShape,
}

export const updateLabels: Method<{ readonly kind?: string; readonly name?: string; readonly setLabels?: Readonly<Record<string, string>>; readonly removeLabels?: readonly string[]; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string }, UpdateLabelsResponse> = {
  path: '/keelson.v1.ResourceService/UpdateLabels',
  answer: () => UpdateLabelsResponseShape,
}

export const getResourceReadings: Method<{ readonly kind?: string; readonly name?: string; readonly nameFilter?: string; readonly periodSeconds?: number }, GetResourceReadingsResponse> = {
  path: '/keelson.v1.ResourceService/GetResourceReadings',
  answer: () => GetResourceReadingsResponseShape,
}

export const checkSpec: Method<{ readonly kind?: string; readonly name?: string; readonly spec?: object }, CheckSpecResponse> = {
  path: '/keelson.v1.ResourceService/CheckSpec',
  answer: () => CheckSpecResponseShape,
}

export const checkChanges: Method<{ readonly calls?: readonly object[] }, CheckChangesResponse> = {
  path: '/keelson.v1.ResourceService/CheckChanges',
  answer: () => CheckChangesResponseShape,
}

export const createRouter: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly tenant?: string }, CreateRouterResponse> = {
  path: '/keelson.v1.RouterService/CreateRouter',
  answer: () => CreateRouterResponseShape,
}

export const updateRouter: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateRouterResponse> = {
  path: '/keelson.v1.RouterService/UpdateRouter',
  answer: () => UpdateRouterResponseShape,
}

export const listRouters: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly tenant?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListRoutersResponse> = {
  path: '/keelson.v1.RouterService/ListRouters',
  answer: () => ListRoutersResponseShape,
}

export const getRouter: Method<{ readonly name?: string }, GetRouterResponse> = {
  path: '/keelson.v1.RouterService/GetRouter',
  answer: () => GetRouterResponseShape,
}

export const watchRouters: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchRoutersResponse> = {
  path: '/keelson.v1.RouterService/WatchRouters',
  answer: () => WatchRoutersResponseShape,
}

export const deleteRouter: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteRouterResponse> = {
  path: '/keelson.v1.RouterService/DeleteRouter',
  answer: () => DeleteRouterResponseShape,
}

export const getSettings: Method<object, GetSettingsResponse> = {
  path: '/keelson.v1.SettingService/GetSettings',
  answer: () => GetSettingsResponseShape,
}

export const checkSettings: Method<{ readonly values?: Readonly<Record<string, string>> }, CheckSettingsResponse> = {
  path: '/keelson.v1.SettingService/CheckSettings',
  answer: () => CheckSettingsResponseShape,
}

export const updateSettings: Method<{ readonly values?: Readonly<Record<string, string>>; readonly dryRun?: boolean }, UpdateSettingsResponse> = {
  path: '/keelson.v1.SettingService/UpdateSettings',
  answer: () => UpdateSettingsResponseShape,
}

export const createSshKey: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly tenant?: string }, CreateSshKeyResponse> = {
  path: '/keelson.v1.SshKeyService/CreateSshKey',
  answer: () => CreateSshKeyResponseShape,
}

export const updateSshKey: Method<{ readonly name?: string; readonly spec?: object; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object }, UpdateSshKeyResponse> = {
  path: '/keelson.v1.SshKeyService/UpdateSshKey',
  answer: () => UpdateSshKeyResponseShape,
}

export const listSshKeys: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly tenant?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListSshKeysResponse> = {
  path: '/keelson.v1.SshKeyService/ListSshKeys',
  answer: () => ListSshKeysResponseShape,
}

export const getSshKey: Method<{ readonly name?: string }, GetSshKeyResponse> = {
  path: '/keelson.v1.SshKeyService/GetSshKey',
  answer: () => GetSshKeyResponseShape,
}

export const watchSshKeys: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchSshKeysResponse> = {
  path: '/keelson.v1.SshKeyService/WatchSshKeys',
  answer: () => WatchSshKeysResponseShape,
}

export const deleteSshKey: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteSshKeyResponse> = {
  path: '/keelson.v1.SshKeyService/DeleteSshKey',
  answer: () => DeleteSshKeyResponseShape,
}

export const createTenant: Method<{ readonly name?: string; readonly spec?: object; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly kubernetes?: object }, CreateTenantResponse> = {
  path: '/keelson.v1.TenantService/CreateTenant',
  answer: () => CreateTenantResponseShape,
}

export const listTenants: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly ancestor?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListTenantsResponse> = {
  path: '/keelson.v1.TenantService/ListTenants',
  answer: () => ListTenantsResponseShape,
}

export const getTenant: Method<{ readonly name?: string }, GetTenantResponse> = {
  path: '/keelson.v1.TenantService/GetTenant',
  answer: () => GetTenantResponseShape,
}

export const watchTenants: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchTenantsResponse> = {
  path: '/keelson.v1.TenantService/WatchTenants',
  answer: () => WatchTenantsResponseShape,
}

export const updateTenant: Method<{ readonly name?: string; readonly spec?: object; readonly setLabels?: Readonly<Record<string, string>>; readonly removeLabels?: readonly string[]; readonly expectedResourceVersion?: number; readonly dryRun?: boolean; readonly kubernetes?: object; readonly expectedUid?: string; readonly expectedGeneration?: number; readonly updateMask?: string; readonly specPatch?: object; readonly confirm?: boolean }, UpdateTenantResponse> = {
  path: '/keelson.v1.TenantService/UpdateTenant',
  answer: () => UpdateTenantResponseShape,
}

export const deleteTenant: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly force?: boolean; readonly expectedUid?: string; readonly cascade?: boolean; readonly deleteBackups?: boolean }, DeleteTenantResponse> = {
  path: '/keelson.v1.TenantService/DeleteTenant',
  answer: () => DeleteTenantResponseShape,
}

export const suspendTenant: Method<{ readonly name?: string; readonly reason?: string; readonly stopVms?: boolean; readonly dryRun?: boolean; readonly expectedUid?: string }, SuspendTenantResponse> = {
  path: '/keelson.v1.TenantService/SuspendTenant',
  answer: () => SuspendTenantResponseShape,
}

export const resumeTenant: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, ResumeTenantResponse> = {
  path: '/keelson.v1.TenantService/ResumeTenant',
  answer: () => ResumeTenantResponseShape,
}

export const grantQuota: Method<{ readonly tenant?: string; readonly enforced?: object; readonly used?: object }, GrantQuotaResponse> = {
  path: '/keelson.v1.TenantService/GrantQuota',
  answer: () => GrantQuotaResponseShape,
}

export const listTenantUsage: Method<{ readonly tenant?: string; readonly fromDay?: string; readonly toDay?: string; readonly pageSize?: number; readonly pageToken?: string; readonly byApp?: boolean }, ListTenantUsageResponse> = {
  path: '/keelson.v1.TenantService/ListTenantUsage',
  answer: () => ListTenantUsageResponseShape,
}

export const createVmSnapshot: Method<{ readonly name?: string; readonly virtualMachine?: string; readonly labels?: Readonly<Record<string, string>>; readonly dryRun?: boolean; readonly expectedSourceUid?: string }, CreateVmSnapshotResponse> = {
  path: '/keelson.v1.VmSnapshotService/CreateVmSnapshot',
  answer: () => CreateVmSnapshotResponseShape,
}

export const listVmSnapshots: Method<{ readonly labelSelector?: string; readonly nameFilter?: string; readonly pageSize?: number; readonly pageToken?: string; readonly virtualMachine?: string; readonly where?: readonly string[]; readonly orderBy?: string; readonly skip?: number; readonly countTotal?: boolean }, ListVmSnapshotsResponse> = {
  path: '/keelson.v1.VmSnapshotService/ListVmSnapshots',
  answer: () => ListVmSnapshotsResponseShape,
}

export const getVmSnapshot: Method<{ readonly name?: string }, GetVmSnapshotResponse> = {
  path: '/keelson.v1.VmSnapshotService/GetVmSnapshot',
  answer: () => GetVmSnapshotResponseShape,
}

export const watchVmSnapshots: Method<{ readonly labelSelector?: string; readonly resourceVersion?: number; readonly includeComputed?: boolean }, WatchVmSnapshotsResponse> = {
  path: '/keelson.v1.VmSnapshotService/WatchVmSnapshots',
  answer: () => WatchVmSnapshotsResponseShape,
}

export const deleteVmSnapshot: Method<{ readonly name?: string; readonly dryRun?: boolean; readonly expectedUid?: string }, DeleteVmSnapshotResponse> = {
  path: '/keelson.v1.VmSnapshotService/DeleteVmSnapshot',
  answer: () => DeleteVmSnapshotResponseShape,
}

export interface GetReplicationSettingsResponse {
  readonly settings?: model.ReplicationSettings
}

export interface UpdateReplicationSettingsResponse {
  readonly settings?: model.ReplicationSettings
}

export interface ListResyncsResponse {
  readonly resyncs: readonly model.Resync[]
  readonly remainingBytes: number
}

export interface UpdateResyncResponse {
}

export interface GetTransitEncryptionResponse {
  readonly status?: model.TransitEncryption
}

export interface SetTransitEncryptionResponse {
  readonly status?: model.TransitEncryption
}

export interface ListNodesResponse {
  readonly nodes: readonly model.Node[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface SummarizeNodesResponse {
  readonly domains: readonly model.DomainSummary[]
}

export interface GetNodeResponse {
  readonly node?: model.Node
}

export interface WatchNodesResponse {
  readonly type: model.WatchType
  readonly node?: model.Node
  readonly resourceVersion: number
}

export interface UpdateNodeResponse {
  readonly node?: model.Node
}

export interface DeleteNodeResponse {
  readonly lostVolumes: readonly string[]
  readonly degradedVolumes: readonly string[]
}

export interface GetNodeHardwareResponse {
  readonly hardware?: HardwareInventory
  readonly readings?: model.HardwareReadings
}

export interface HardwareInventory {
  readonly node: string
  readonly collectedAt?: number
  readonly sections: readonly HardwareSection[]
}

export interface HardwareSection {
  readonly meta?: model.SectionMeta
  readonly system?: model.SystemFacts
  readonly cpu?: model.CpuFacts
  readonly numa?: model.NumaFacts
  readonly memory?: model.MemoryFacts
  readonly disks?: model.DiskFacts
  readonly nics?: model.NicFacts
  readonly pci?: model.PciFacts
  readonly os?: model.OsFacts
  readonly bmc?: model.BmcFacts
  readonly health?: model.HealthFacts
}

export interface GetHardwareHistoryResponse {
  readonly sections: readonly model.SectionTimeline[]
}

export interface GetReadingsResponse {
  readonly series: readonly model.ReadingSeries[]
  readonly intervalSeconds: number
}

export interface DrainNodeResponse {
  readonly operation: string
  readonly steps: readonly model.DrainStep[]
  readonly blockers: readonly model.DrainBlocker[]
  readonly copyBytes: number
  readonly planId?: string
  readonly expiresAt?: number
  readonly durationMs?: number
  readonly durationAssumed?: boolean
  readonly maintenanceUntil?: number
  readonly deletions?: model.Deletions
}

export interface ReportEvictionResponse {
  readonly waiting: boolean
}

export interface ReportPodUseResponse {
  readonly podMemoryLimitBytes?: number
}

export interface RestoreNodeResponse {
  readonly node?: model.Node
}

export interface ConfirmNodeOffResponse {
  readonly node?: model.Node
  readonly releasedVolumes: readonly string[]
  readonly waitingVolumes: readonly string[]
  readonly virtualMachines: readonly string[]
}

export interface CheckNodePowerResponse {
  readonly node?: model.Node
  readonly connectedFencers: readonly string[]
}

export interface SetNodePowerResponse {
  readonly node?: model.Node
  readonly warnings: readonly string[]
}

export interface CheckRebootResponse {
  readonly safe: boolean
  readonly reasons: readonly string[]
}

export interface PlanMaintenanceResponse {
  readonly steps: readonly model.MaintenanceStep[]
}

export interface CreateStoragePoolResponse {
  readonly storagePool?: model.StoragePool
  readonly diskPlans: readonly model.DiskPlan[]
}

export interface ListStoragePoolsResponse {
  readonly storagePools: readonly model.StoragePool[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetStoragePoolResponse {
  readonly storagePool?: model.StoragePool
}

export interface WatchStoragePoolsResponse {
  readonly type: model.WatchType
  readonly storagePool?: model.StoragePool
  readonly resourceVersion: number
}

export interface RestoreStoragePoolResponse {
  readonly storagePool?: model.StoragePool
}

export interface SetStoragePoolOvercommitResponse {
  readonly storagePool?: model.StoragePool
}

export interface RevealRecoveryKeyResponse {
  readonly storagePool?: model.StoragePool
  readonly recoveryKey: string
}

export interface UnlockStoragePoolResponse {
  readonly storagePool?: model.StoragePool
}

export interface DeleteStoragePoolResponse {
  readonly storagePool?: model.StoragePool
}

export interface CreateStorageClassResponse {
  readonly storageClass?: model.StorageClass
}

export interface UpdateStorageClassResponse {
  readonly storageClass?: model.StorageClass
}

export interface ListStorageClassesResponse {
  readonly storageClasses: readonly model.StorageClass[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetStorageClassResponse {
  readonly storageClass?: model.StorageClass
}

export interface WatchStorageClassesResponse {
  readonly type: model.WatchType
  readonly storageClass?: model.StorageClass
  readonly resourceVersion: number
}

export interface DeleteStorageClassResponse {
  readonly effects?: model.Effects
}

export interface CreateVolumeResponse {
  readonly volume?: model.Volume
  readonly placementReport?: model.PlacementReport
  readonly effects?: model.Effects
}

export interface BatchCreateVolumesResponse {
  readonly results: readonly BatchCreateVolumeResult[]
}

export interface BatchCreateVolumeResult {
  readonly volume?: model.Volume
  readonly code: number
  readonly message: string
}

export interface ListVolumesResponse {
  readonly volumes: readonly model.Volume[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetVolumeResponse {
  readonly volume?: model.Volume
}

export interface WatchVolumesResponse {
  readonly type: model.WatchType
  readonly volume?: model.Volume
  readonly resourceVersion: number
}

export interface ResizeVolumeResponse {
  readonly volume?: model.Volume
  readonly operation: string
  readonly effects?: model.Effects
}

export interface MoveReplicaResponse {
  readonly volume?: model.Volume
  readonly operation: string
  readonly placementReport?: model.PlacementReport
  readonly deletions?: model.Deletions
}

export interface MigrateVolumeResponse {
  readonly volume?: model.Volume
  readonly operation: string
  readonly summary: string
  readonly warnings: readonly string[]
  readonly deletions?: model.Deletions
  readonly effects?: model.Effects
}

export interface DeleteVolumeResponse {
  readonly volume?: model.Volume
  readonly deletions?: model.Deletions
}

export interface AttachVolumeResponse {
  readonly volume?: model.Volume
}

export interface DetachVolumeResponse {
  readonly volume?: model.Volume
}

export interface AddReplicaResponse {
  readonly volume?: model.Volume
  readonly operation: string
  readonly placementReport?: model.PlacementReport
  readonly effects?: model.Effects
}

export interface RemoveReplicaResponse {
  readonly volume?: model.Volume
  readonly deletions?: model.Deletions
}

export interface VerifyVolumeResponse {
  readonly operation: string
}

export interface ResolveSplitBrainResponse {
  readonly volume?: model.Volume
}

export interface CloneVolumeResponse {
  readonly operation: string
  readonly warning?: string
  readonly effects?: model.Effects
}

export interface ListForeignVolumesResponse {
  readonly foreignVolumes: readonly model.ForeignVolume[]
  readonly problems: readonly string[]
}

export interface AdoptVolumeResponse {
  readonly volume?: model.Volume
  readonly operation: string
  readonly copy?: model.ForeignCopy
  readonly effects?: model.Effects
}

export interface DeleteForeignVolumeResponse {
  readonly foreignVolume?: model.ForeignVolume
}

export interface ExportVolumeResponse {
  readonly data: string
  readonly sizeBytes: number
  readonly message: string
}

export interface ProtectVolumeResponse {
  readonly volume?: model.Volume
}

export interface CreateSnapshotResponse {
  readonly snapshot?: model.Snapshot
  readonly operation: string
  readonly effects?: model.Effects
}

export interface ListSnapshotsResponse {
  readonly snapshots: readonly model.Snapshot[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetSnapshotResponse {
  readonly snapshot?: model.Snapshot
}

export interface WatchSnapshotsResponse {
  readonly type: model.WatchType
  readonly snapshot?: model.Snapshot
  readonly resourceVersion: number
}

export interface RestoreSnapshotResponse {
  readonly volume?: model.Volume
  readonly operation: string
  readonly warning?: string
  readonly effects?: model.Effects
}

export interface DeleteSnapshotResponse {
  readonly snapshot?: model.Snapshot
}

export interface CreateSnapshotGroupResponse {
  readonly snapshots: readonly model.Snapshot[]
  readonly operation: string
  readonly effects?: model.Effects
}

export interface RollbackSnapshotResponse {
  readonly volume?: model.Volume
  readonly operation: string
}

export interface ListAppKindsResponse {
  readonly appKinds: readonly model.AppKind[]
}

export interface GetAppKindResponse {
  readonly appKind?: model.AppKind
}

export interface ListAppsResponse {
  readonly apps: readonly model.App[]
  readonly nextPageToken: string
  readonly totalSize?: number
}

export interface GetAppResponse {
  readonly app?: model.App
}

export interface ApplyAppResponse {
  readonly app?: model.App
  readonly warnings: readonly string[]
}

export interface DeleteAppResponse {
  readonly app?: model.App
}

export interface GetAppSecretResponse {
  readonly entries: readonly model.AppSecretEntry[]
}

export interface CreateKubeconfigResponse {
  readonly kubeconfig: string
  readonly expiresAt?: number
}

export interface ListBundleComponentsResponse {
  readonly components: readonly model.BundleComponent[]
}

export interface ListAuditEntriesResponse {
  readonly entries: readonly model.AuditEntry[]
  readonly lastSequence: number
  readonly more: boolean
  readonly expiredSequence: number
}

export interface CreateVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
  readonly placementReport?: model.PlacementReport
  readonly migrationWarning?: string
  readonly loginWarning?: string
  readonly effects?: model.Effects
}

export interface BatchCreateVirtualMachinesResponse {
  readonly results: readonly BatchCreateVirtualMachineResult[]
}

export interface BatchCreateVirtualMachineResult {
  readonly virtualMachine?: model.VirtualMachine
  readonly code: number
  readonly message: string
  readonly placementReport?: model.PlacementReport
  readonly migrationWarning?: string
  readonly loginWarning?: string
}

export interface ListVirtualMachinesResponse {
  readonly virtualMachines: readonly model.VirtualMachine[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
}

export interface WatchVirtualMachinesResponse {
  readonly type: model.WatchType
  readonly virtualMachine?: model.VirtualMachine
  readonly resourceVersion: number
}

export interface UpdateVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
  readonly placementReport?: model.PlacementReport
  readonly warning?: string
  readonly effects?: model.Effects
}

export interface PowerVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
  readonly effects?: model.Effects
}

export interface MoveVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
  readonly operation: string
  readonly placementReport?: model.PlacementReport
  readonly warnings: readonly string[]
  readonly deletions?: model.Deletions
  readonly effects?: model.Effects
}

export interface DeleteVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
  readonly deletedVolumes: readonly string[]
  readonly deletions?: model.Deletions
  readonly effects?: model.Effects
}

export interface RollbackVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
  readonly operation: string
  readonly detachedVolumes: readonly string[]
  readonly overwrittenVolumes: readonly string[]
  readonly effects?: model.Effects
}

export interface CloneVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
  readonly operation: string
  readonly notes: readonly string[]
  readonly effects?: model.Effects
}

export interface ImportVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
  readonly placementReport?: model.PlacementReport
  readonly operation: string
  readonly session: string
  readonly disks: readonly model.ImportProgress[]
  readonly effects?: model.Effects
}

export interface WriteImportChunkResponse {
  readonly written: boolean
  readonly message: string
}

export interface HashImportRangeResponse {
  readonly hashes: readonly string[]
  readonly message: string
}

export interface PlanImportsResponse {
  readonly imports: readonly model.PlannedImport[]
  readonly brokenGuarantee: string
  readonly toFit?: model.AddedNodes
  readonly toKeepReserve?: model.AddedNodes
}

export interface RecordImportProgressResponse {
}

export interface ReinstallVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
  readonly operation: string
  readonly deletedVolumes: readonly string[]
  readonly deletions?: model.Deletions
  readonly effects?: model.Effects
}

export interface RescueVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
  readonly operation: string
  readonly effects?: model.Effects
}

export interface UnrescueVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
  readonly operation: string
  readonly deletions?: model.Deletions
  readonly effects?: model.Effects
}

export interface ResetVirtualMachinePasswordResponse {
}

export interface ProtectVirtualMachineResponse {
  readonly virtualMachine?: model.VirtualMachine
}

export interface ReportVirtualMachineResponse {
}

export interface GetVmEngineResponse {
  readonly status?: model.VmEngineStatus
}

export interface SetVmEngineResponse {
  readonly status?: model.VmEngineStatus
}

export interface GetVmDefaultsResponse {
  readonly cpuModel: string
  readonly defaults?: model.VmDefaults
  readonly subnetDefaults?: boolean
}

export interface SetVmDefaultsResponse {
  readonly cpuModel: string
}

export interface ReportKubeVirtResponse {
}

export interface CreateBackupResponse {
  readonly backup?: model.Backup
  readonly operation: string
  readonly effects?: model.Effects
}

export interface ListBackupsResponse {
  readonly backups: readonly model.Backup[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetBackupResponse {
  readonly backup?: model.Backup
}

export interface WatchBackupsResponse {
  readonly type: model.WatchType
  readonly backup?: model.Backup
  readonly resourceVersion: number
}

export interface RestoreBackupResponse {
  readonly volume?: model.Volume
  readonly virtualMachine?: model.VirtualMachine
  readonly operation: string
  readonly notes: readonly string[]
  readonly app?: string
  readonly effects?: model.Effects
}

export interface VerifyBackupResponse {
  readonly operation: string
}

export interface BrowseBackupResponse {
  readonly operation: string
  readonly isOpen: boolean
  readonly filesystems: readonly model.BackupFilesystem[]
  readonly files: readonly model.BackupFile[]
  readonly nextPageToken: string
  readonly needsFilesystem: boolean
  readonly isDirectory: boolean
}

export interface DownloadBackupFileResponse {
  readonly file?: model.BackupFile
  readonly data: string
  readonly isComplete: boolean
}

export interface AssignBackupResponse {
  readonly backup?: model.Backup
  readonly effects?: model.Effects
}

export interface DeleteBackupResponse {
  readonly backup?: model.Backup
}

export interface CreateBackupTargetResponse {
  readonly backupTarget?: model.BackupTarget
}

export interface UpdateBackupTargetResponse {
  readonly backupTarget?: model.BackupTarget
}

export interface SetBackupTargetSecretsResponse {
  readonly backupTarget?: model.BackupTarget
}

export interface ScanBackupTargetResponse {
  readonly backupTarget?: model.BackupTarget
}

export interface ListBackupTargetsResponse {
  readonly backupTargets: readonly model.BackupTarget[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetBackupTargetResponse {
  readonly backupTarget?: model.BackupTarget
}

export interface WatchBackupTargetsResponse {
  readonly type: model.WatchType
  readonly backupTarget?: model.BackupTarget
  readonly resourceVersion: number
}

export interface DeleteBackupTargetResponse {
  readonly backupTarget?: model.BackupTarget
  readonly effects?: model.Effects
}

export interface CreateBridgeResponse {
  readonly bridge?: model.Bridge
}

export interface UpdateBridgeResponse {
  readonly bridge?: model.Bridge
}

export interface ListBridgesResponse {
  readonly bridges: readonly model.Bridge[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetBridgeResponse {
  readonly bridge?: model.Bridge
}

export interface WatchBridgesResponse {
  readonly type: model.WatchType
  readonly bridge?: model.Bridge
  readonly resourceVersion: number
}

export interface DeleteBridgeResponse {
  readonly bridge?: model.Bridge
}

export interface CreateScheduleResponse {
  readonly schedule?: model.Schedule
  readonly effects?: model.Effects
}

export interface UpdateScheduleResponse {
  readonly schedule?: model.Schedule
}

export interface ListSchedulesResponse {
  readonly schedules: readonly model.Schedule[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetScheduleResponse {
  readonly schedule?: model.Schedule
}

export interface WatchSchedulesResponse {
  readonly type: model.WatchType
  readonly schedule?: model.Schedule
  readonly resourceVersion: number
}

export interface RunScheduleResponse {
  readonly schedule?: model.Schedule
}

export interface ListBackupCoverageResponse {
  readonly sources: readonly model.BackupCoverage[]
  readonly nextPageToken: string
  readonly summary?: model.BackupSummary
}

export interface DeleteScheduleResponse {
  readonly schedule?: model.Schedule
}

export interface GetClusterStatusResponse {
  readonly status?: model.ClusterStatus
}

export interface ForgetCoordinatorResponse {
}

export interface ShutDownClusterResponse {
  readonly vmCount: number
}

export interface StartClusterResponse {
  readonly vms: readonly string[]
}

export interface GetDifferencesResponse {
  readonly report?: model.DifferenceReport
}

export interface AcceptDifferencesResponse {
  readonly report?: model.DifferenceReport
}

export interface VerifyClusterResponse {
  readonly violations: readonly model.Violation[]
  readonly recordsChecked: number
  readonly resourceVersion: number
}

export interface ReportViolationsResponse {
}

export interface BackupClusterResponse {
  readonly data: string
  readonly resourceVersion: number
}

export interface RevealArchiveKeyResponse {
  readonly key: string
}

export interface CreateJoinTokenResponse {
  readonly token: string
  readonly joinToken?: model.JoinToken
}

export interface ListJoinTokensResponse {
  readonly joinTokens: readonly model.JoinToken[]
}

export interface DeleteJoinTokenResponse {
}

export interface GetCaBundleResponse {
  readonly bundlePem: string
}

export interface GetCaStatusResponse {
  readonly status?: model.CaStatus
}

export interface RotateCaResponse {
  readonly status?: model.CaStatus
}

export interface RetireCaResponse {
  readonly status?: model.CaStatus
  readonly joinTokenIds: readonly string[]
}

export interface RevokeNodeCertificateResponse {
}

export interface CreateUserTokenResponse {
  readonly token: string
  readonly userToken?: model.UserToken
}

export interface ListUserTokensResponse {
  readonly userTokens: readonly model.UserToken[]
}

export interface DeleteUserTokenResponse {
}

export interface GetIdentityResponse {
  readonly user: string
  readonly role: model.Role
  readonly tenant?: string
  readonly methods: readonly string[]
  readonly userToken?: model.UserToken
  readonly readOnlyReason?: string
}

export interface CreateSignInCodeResponse {
  readonly code: string
  readonly expiresAt?: number
}

export interface SignInResponse {
  readonly expiresAt?: number
}

export interface SignOutResponse {
}

export interface WatchChangesResponse {
  readonly resourceVersion: number
  readonly kinds: readonly string[]
}

export interface OpenConsoleResponse {
  readonly console: string
  readonly output: string
}

export interface OpenDisplayResponse {
  readonly console: string
  readonly output: string
  readonly migrated: boolean
}

export interface OpenSshResponse {
  readonly console: string
  readonly output: string
}

export interface WriteConsoleResponse {
}

export interface CaptureScreenResponse {
  readonly png: string
}

export interface ListDisksResponse {
  readonly disks: readonly model.Disk[]
  readonly nextPageToken: string
}

export interface LocateDiskResponse {
  readonly task: string
  readonly disk?: model.Disk
}

export interface WipeDiskResponse {
  readonly task: string
  readonly disk?: model.Disk
}

export interface DrainDiskResponse {
  readonly pool: string
  readonly operation: string
  readonly steps: readonly model.DrainStep[]
  readonly blockers: readonly model.DrainBlocker[]
  readonly copyBytes: number
  readonly deletions?: model.Deletions
}

export interface RestoreDiskResponse {
}

export interface AdoptDiskResponse {
  readonly disk?: model.Disk
  readonly action: string
}

export interface GetDiskTaskResponse {
  readonly phase: model.DiskTaskPhase
  readonly message: string
}

export interface ListEventsResponse {
  readonly events: readonly model.Event[]
  readonly lastSequence: number
  readonly firstSequence?: number
}

export interface WatchEventsResponse {
  readonly event?: model.Event
}

export interface CreateFloatingIpResponse {
  readonly floatingIp?: model.FloatingIp
  readonly effects?: model.Effects
}

export interface UpdateFloatingIpResponse {
  readonly floatingIp?: model.FloatingIp
  readonly effects?: model.Effects
}

export interface ListFloatingIpsResponse {
  readonly floatingIps: readonly model.FloatingIp[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetFloatingIpResponse {
  readonly floatingIp?: model.FloatingIp
}

export interface WatchFloatingIpsResponse {
  readonly type: model.WatchType
  readonly floatingIp?: model.FloatingIp
  readonly resourceVersion: number
}

export interface DeleteFloatingIpResponse {
  readonly effects?: model.Effects
}

export interface CreateHardwareProfileResponse {
  readonly hardwareProfile?: HardwareProfile
}

export interface HardwareProfile {
  readonly meta?: model.ObjectMeta
  readonly spec?: object
}

export interface UpdateHardwareProfileResponse {
  readonly hardwareProfile?: HardwareProfile
}

export interface ListHardwareProfilesResponse {
  readonly hardwareProfiles: readonly HardwareProfile[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly library: readonly HardwareProfile[]
  readonly totalSize?: number
}

export interface GetHardwareProfileResponse {
  readonly hardwareProfile?: HardwareProfile
}

export interface WatchHardwareProfilesResponse {
  readonly type: model.WatchType
  readonly hardwareProfile?: HardwareProfile
  readonly resourceVersion: number
}

export interface DeleteHardwareProfileResponse {
}

export interface CreateImageResponse {
  readonly image?: model.Image
  readonly effects?: model.Effects
}

export interface UpdateImageResponse {
  readonly image?: model.Image
}

export interface UploadImageFileResponse {
  readonly receivedBytes: number
  readonly sha256: string
}

export interface ListImagesResponse {
  readonly images: readonly model.Image[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetImageResponse {
  readonly image?: model.Image
}

export interface WatchImagesResponse {
  readonly type: model.WatchType
  readonly image?: model.Image
  readonly resourceVersion: number
}

export interface DeleteImageResponse {
  readonly image?: model.Image
}

export interface CreateSecurityGroupResponse {
  readonly securityGroup?: model.SecurityGroup
  readonly effects?: model.Effects
}

export interface UpdateSecurityGroupResponse {
  readonly securityGroup?: model.SecurityGroup
  readonly effects?: model.Effects
}

export interface ListSecurityGroupsResponse {
  readonly securityGroups: readonly model.SecurityGroup[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetSecurityGroupResponse {
  readonly securityGroup?: model.SecurityGroup
}

export interface WatchSecurityGroupsResponse {
  readonly type: model.WatchType
  readonly securityGroup?: model.SecurityGroup
  readonly resourceVersion: number
}

export interface DeleteSecurityGroupResponse {
  readonly securityGroup?: model.SecurityGroup
  readonly effects?: model.Effects
}

export interface CreateLoadBalancerResponse {
  readonly loadBalancer?: model.LoadBalancer
  readonly effects?: model.Effects
}

export interface UpdateLoadBalancerResponse {
  readonly loadBalancer?: model.LoadBalancer
  readonly effects?: model.Effects
}

export interface ListLoadBalancersResponse {
  readonly loadBalancers: readonly model.LoadBalancer[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetLoadBalancerResponse {
  readonly loadBalancer?: model.LoadBalancer
}

export interface WatchLoadBalancersResponse {
  readonly type: model.WatchType
  readonly loadBalancer?: model.LoadBalancer
  readonly resourceVersion: number
}

export interface DeleteLoadBalancerResponse {
  readonly loadBalancer?: model.LoadBalancer
  readonly effects?: model.Effects
}

export interface CreateNetworkResponse {
  readonly network?: model.Network
  readonly effects?: model.Effects
}

export interface ListNetworksResponse {
  readonly networks: readonly model.Network[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetNetworkResponse {
  readonly network?: model.Network
}

export interface WatchNetworksResponse {
  readonly type: model.WatchType
  readonly network?: model.Network
  readonly resourceVersion: number
}

export interface UpdateNetworkResponse {
  readonly network?: model.Network
  readonly effects?: model.Effects
}

export interface SetNetworkSecretsResponse {
  readonly network?: model.Network
}

export interface DeleteNetworkResponse {
  readonly network?: model.Network
}

export interface ListNetworkPortsResponse {
  readonly ports: readonly model.NetworkPort[]
  readonly nextPageToken: string
  readonly resourceVersion: number
}

export interface TracePacketsResponse {
  readonly arrives: boolean
  readonly steps: readonly model.TraceStep[]
}

export interface CreateNotificationTargetResponse {
  readonly notificationTarget?: model.NotificationTarget
}

export interface UpdateNotificationTargetResponse {
  readonly notificationTarget?: model.NotificationTarget
}

export interface SetNotificationTargetSecretsResponse {
  readonly notificationTarget?: model.NotificationTarget
}

export interface TestNotificationTargetResponse {
  readonly notificationTarget?: model.NotificationTarget
}

export interface ListNotificationTargetsResponse {
  readonly notificationTargets: readonly model.NotificationTarget[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetNotificationTargetResponse {
  readonly notificationTarget?: model.NotificationTarget
}

export interface WatchNotificationTargetsResponse {
  readonly type: model.WatchType
  readonly notificationTarget?: model.NotificationTarget
  readonly resourceVersion: number
}

export interface DeleteNotificationTargetResponse {
  readonly notificationTarget?: model.NotificationTarget
}

export interface GetOidcSettingsResponse {
  readonly settings?: model.OidcSettings
  readonly hasClientSecret: boolean
  readonly sessions: number
}

export interface SetOidcSettingsResponse {
  readonly settings?: model.OidcSettings
  readonly endedSessions: number
}

export interface DeleteOidcSettingsResponse {
  readonly endedSessions: number
}

export interface GetSignInOptionsResponse {
  readonly oidc: boolean
}

export interface BeginBrowserSignInResponse {
  readonly authorizationUrl: string
  readonly flowToken: string
}

export interface FinishBrowserSignInResponse {
  readonly userToken?: model.UserToken
}

export interface BeginDeviceSignInResponse {
  readonly verificationUrl: string
  readonly userCode: string
  readonly flowToken: string
  readonly intervalSeconds: number
  readonly validForSeconds: number
}

export interface FinishDeviceSignInResponse {
  readonly token: string
  readonly userToken?: model.UserToken
  readonly slowDown: boolean
  readonly groups: readonly model.OidcGroup[]
}

export interface ListOperationsResponse {
  readonly operations: readonly model.Operation[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetOperationResponse {
  readonly operation?: model.Operation
}

export interface WatchOperationsResponse {
  readonly type: model.WatchType
  readonly operation?: model.Operation
  readonly resourceVersion: number
}

export interface CancelOperationResponse {
  readonly operation?: model.Operation
  readonly deletions?: model.Deletions
}

export interface ExplainVolumeResponse {
  readonly report?: model.PlacementReport
  readonly whyNot?: model.WhyNot
}

export interface ExplainVirtualMachineResponse {
  readonly report?: model.PlacementReport
  readonly whyNot?: model.WhyNot
}

export interface GetCapacityResponse {
  readonly flavors: readonly model.FlavorCapacity[]
  readonly resourceVersion: number
}

export interface WhatIfResponse {
  readonly results: readonly model.WhatIfResult[]
  readonly resourceVersion: number
}

export interface VerifyGuaranteesResponse {
  readonly allHold: boolean
  readonly checks: readonly model.GuaranteeCheck[]
  readonly resourceVersion: number
}

export interface PlanRebalanceResponse {
  readonly plan?: model.RebalancePlan
}

export interface ApplyRebalanceResponse {
  readonly rebalance?: model.Rebalance
  readonly deletions?: model.Deletions
}

export interface GetRebalanceResponse {
  readonly rebalance?: model.Rebalance
}

export interface PauseRebalanceResponse {
  readonly rebalance?: model.Rebalance
}

export interface ResumeRebalanceResponse {
  readonly rebalance?: model.Rebalance
}

export interface GetPolicyResponse {
  readonly policy?: model.PlacementPolicy
}

export interface SetPolicyResponse {
  readonly policy?: model.PlacementPolicy
  readonly brokenGuarantees: readonly model.GuaranteeCheck[]
}

export interface UpdateLabelsResponse {
  readonly labels: Readonly<Record<string, string>>
  readonly resourceVersion: number
  readonly effects?: model.Effects
}

export interface GetResourceReadingsResponse {
  readonly series: readonly model.ReadingSeries[]
  readonly intervalSeconds: number
}

export interface CheckSpecResponse {
  readonly spec?: object
}

export interface CheckChangesResponse {
  readonly refusals: readonly RefusedCall[]
  readonly effects?: model.Effects
}

export interface RefusedCall {
  readonly index: number
  readonly code: number
  readonly error: string
  readonly details: readonly string[]
  readonly reason: string
  readonly placementReport?: model.PlacementReport
  readonly tentative: boolean
}

export interface CreateRouterResponse {
  readonly router?: model.Router
  readonly effects?: model.Effects
}

export interface UpdateRouterResponse {
  readonly router?: model.Router
  readonly effects?: model.Effects
}

export interface ListRoutersResponse {
  readonly routers: readonly model.Router[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetRouterResponse {
  readonly router?: model.Router
}

export interface WatchRoutersResponse {
  readonly type: model.WatchType
  readonly router?: model.Router
  readonly resourceVersion: number
}

export interface DeleteRouterResponse {
  readonly router?: model.Router
  readonly effects?: model.Effects
}

export interface GetSettingsResponse {
  readonly settings: readonly model.Setting[]
  readonly tenantEgress?: model.TenantEgress
}

export interface CheckSettingsResponse {
  readonly settings: readonly model.Setting[]
}

export interface UpdateSettingsResponse {
  readonly settings: readonly model.Setting[]
}

export interface CreateSshKeyResponse {
  readonly sshKey?: model.SshKey
  readonly effects?: model.Effects
}

export interface UpdateSshKeyResponse {
  readonly sshKey?: model.SshKey
}

export interface ListSshKeysResponse {
  readonly sshKeys: readonly model.SshKey[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetSshKeyResponse {
  readonly sshKey?: model.SshKey
}

export interface WatchSshKeysResponse {
  readonly type: model.WatchType
  readonly sshKey?: model.SshKey
  readonly resourceVersion: number
}

export interface DeleteSshKeyResponse {
  readonly sshKey?: model.SshKey
}

export interface CreateTenantResponse {
  readonly tenant?: model.Tenant
  readonly effects?: model.Effects
}

export interface ListTenantsResponse {
  readonly tenants: readonly model.Tenant[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetTenantResponse {
  readonly tenant?: model.Tenant
}

export interface WatchTenantsResponse {
  readonly type: model.WatchType
  readonly tenant?: model.Tenant
  readonly resourceVersion: number
}

export interface UpdateTenantResponse {
  readonly tenant?: model.Tenant
  readonly effects?: model.Effects
}

export interface DeleteTenantResponse {
  readonly tenant?: model.Tenant
  readonly operation: string
  readonly deletionPlan?: model.TenantDeletionPlan
}

export interface SuspendTenantResponse {
  readonly tenant?: model.Tenant
  readonly unaffectedVms: readonly string[]
  readonly effects?: model.Effects
}

export interface ResumeTenantResponse {
  readonly tenant?: model.Tenant
}

export interface GrantQuotaResponse {
  readonly limits?: model.TenantResources
}

export interface ListTenantUsageResponse {
  readonly usage: readonly model.TenantUsage[]
  readonly nextPageToken: string
}

export interface CreateVmSnapshotResponse {
  readonly vmSnapshot?: model.VmSnapshot
  readonly operation: string
  readonly effects?: model.Effects
}

export interface ListVmSnapshotsResponse {
  readonly vmSnapshots: readonly model.VmSnapshot[]
  readonly nextPageToken: string
  readonly resourceVersion: number
  readonly totalSize?: number
}

export interface GetVmSnapshotResponse {
  readonly vmSnapshot?: model.VmSnapshot
}

export interface WatchVmSnapshotsResponse {
  readonly type: model.WatchType
  readonly vmSnapshot?: model.VmSnapshot
  readonly resourceVersion: number
}

export interface DeleteVmSnapshotResponse {
  readonly vmSnapshot?: model.VmSnapshot
}

const GetReplicationSettingsResponseShape: Shape = {
  settings: { maybe: () => ReplicationSettingsShape },
}

const ReplicationSettingsShape: Shape = {
  heal: false,
  healAfterMs: 0,
  healMaximumOfflinePercent: 0,
  resyncsPerNode: 0,
  resyncPaused: false,
  evacuateFailingDisks: false,
}

const UpdateReplicationSettingsResponseShape: Shape = {
  settings: { maybe: () => ReplicationSettingsShape },
}

const ListResyncsResponseShape: Shape = {
  resyncs: [() => ResyncShape],
  remainingBytes: 0,
}

const ResyncShape: Shape = {
  volume: '',
  toNode: '',
  fromNode: '',
  state: { after: 'RESYNC_STATE_' },
  remainingBytes: 0,
  rateBytes: 0,
  expectedAt: { maybe: TIME },
  priority: 0,
}

const UpdateResyncResponseShape: Shape = {
}

const GetTransitEncryptionResponseShape: Shape = {
  status: { maybe: () => TransitEncryptionShape },
}

const TransitEncryptionShape: Shape = {
  phase: { after: 'TRANSIT_ENCRYPTION_PHASE_' },
  nodes: [() => NodeTransitEncryptionShape],
}

const NodeTransitEncryptionShape: Shape = {
  node: '',
  address: '',
  publicKey: '',
  encrypted: false,
  problem: '',
}

const SetTransitEncryptionResponseShape: Shape = {
  status: { maybe: () => TransitEncryptionShape },
}

const ListNodesResponseShape: Shape = {
  nodes: [() => NodeShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const NodeShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => NodeSpecShape,
  status: () => NodeStatusShape,
}

const ObjectMetaShape: Shape = {
  name: '',
  uid: '',
  tenant: { maybe: '' },
  labels: { mapOf: '' },
  generation: 0,
  resourceVersion: 0,
  createdAt: TIME,
  deletionRequestedAt: { maybe: TIME },
  kubernetes: { maybe: () => KubernetesObjectShape },
  qualifiedName: { maybe: '' },
}

const KubernetesObjectShape: Shape = {
  kind: '',
  namespace: '',
  name: '',
  uid: '',
  manifest: { maybe: '' },
}

const NodeSpecShape: Shape = {
  schedulable: false,
  profile: '',
  taints: { maybe: [() => TaintShape] },
  witness: { maybe: false },
}

const TaintShape: Shape = {
  key: '',
  value: '',
  effect: '',
}

const NodeStatusShape: Shape = {
  phase: { after: 'NODE_PHASE_' },
  conditions: [() => ConditionShape],
  capacity: { maybe: () => NodeResourcesShape },
  allocatable: { maybe: () => NodeResourcesShape },
  agentVersion: '',
  address: '',
  lastSeenAt: { maybe: TIME },
  desiredGeneration: 0,
  appliedGeneration: 0,
  capabilities: [''],
  os: '',
  simulated: false,
  bootId: '',
  replication: { maybe: () => NodeReplicationShape },
  offlineSince: { maybe: TIME },
  confirmedOff: { maybe: () => OffConfirmationShape },
  podUse: { maybe: () => PodUseShape },
  transferAddress: { maybe: '' },
  power: { maybe: () => NodePowerShape },
  maintenanceUntil: { maybe: TIME },
  displacedVmUids: { maybe: [''] },
  hypervisor: { maybe: () => NodeHypervisorShape },
}

const ConditionShape: Shape = {
  type: '',
  status: { after: 'CONDITION_STATUS_' },
  reason: '',
  message: '',
  lastTransitionAt: TIME,
}

const NodeResourcesShape: Shape = {
  cpuMillis: 0,
  memoryBytes: 0,
  storageBytes: 0,
}

const NodeReplicationShape: Shape = {
  address: '',
  moduleVersion: '',
  toolsVersion: '',
  maximumReplicas: 0,
  quorum: false,
  limits: [''],
}

const OffConfirmationShape: Shape = {
  confirmedAt: TIME,
  actor: '',
  reason: '',
  offlineSince: TIME,
}

const PodUseShape: Shape = {
  cpuMillis: 0,
  memoryBytes: 0,
}

const NodePowerShape: Shape = {
  state: { after: 'NODE_POWER_STATE_' },
  bmcAddress: '',
  fencers: [''],
  automatic: false,
  problem: '',
  notFencedReason: '',
  poweredOnAt: { maybe: TIME },
}

const NodeHypervisorShape: Shape = {
  accelerator: '',
  problem: '',
  cpuModels: [''],
  cpuFeatures: [''],
}

const SummarizeNodesResponseShape: Shape = {
  domains: [() => DomainSummaryShape],
}

const DomainSummaryShape: Shape = {
  domain: '',
  nodeCount: 0,
  offlineCount: 0,
  troubledCount: 0,
  use: () => NodeUseShape,
  powerWatts: { maybe: 0 },
  nodes: [() => NodeSummaryShape],
}

const NodeUseShape: Shape = {
  memory: 0,
  cpu: 0,
  poolWritten: 0,
  poolPromised: 0,
  memoryBytes: 0,
  poolBytes: 0,
  promisableBytes: 0,
}

const NodeSummaryShape: Shape = {
  name: '',
  phase: { after: 'NODE_PHASE_' },
  schedulable: false,
  trouble: '',
  message: '',
  use: () => NodeUseShape,
  machineCount: 0,
  replicaCount: 0,
  wearPercent: { maybe: 0 },
  inletCelsius: { maybe: 0 },
  powerWatts: { maybe: 0 },
  bays: [() => BaySummaryShape],
  inMaintenance: { maybe: false },
}

const BaySummaryShape: Shape = {
  slot: '',
  failing: false,
}

const GetNodeResponseShape: Shape = {
  node: { maybe: () => NodeShape },
}

const WatchNodesResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  node: { maybe: () => NodeShape },
  resourceVersion: 0,
}

const UpdateNodeResponseShape: Shape = {
  node: { maybe: () => NodeShape },
}

const DeleteNodeResponseShape: Shape = {
  lostVolumes: [''],
  degradedVolumes: [''],
}

const GetNodeHardwareResponseShape: Shape = {
  hardware: { maybe: () => HardwareInventoryShape },
  readings: { maybe: () => HardwareReadingsShape },
}

const HardwareInventoryShape: Shape = {
  node: '',
  collectedAt: { maybe: TIME },
  sections: [() => HardwareSectionShape],
}

const HardwareSectionShape: Shape = {
  meta: { maybe: () => SectionMetaShape },
  system: { maybe: () => SystemFactsShape },
  cpu: { maybe: () => CpuFactsShape },
  numa: { maybe: () => NumaFactsShape },
  memory: { maybe: () => MemoryFactsShape },
  disks: { maybe: () => DiskFactsShape },
  nics: { maybe: () => NicFactsShape },
  pci: { maybe: () => PciFactsShape },
  os: { maybe: () => OsFactsShape },
  bmc: { maybe: () => BmcFactsShape },
  health: { maybe: () => HealthFactsShape },
}

const SectionMetaShape: Shape = {
  name: '',
  sha256: '',
  collectMs: 0,
  status: { after: 'SECTION_STATUS_', inCapitals: true },
  gaps: [() => GapShape],
  collectedAt: TIME,
}

const GapShape: Shape = {
  path: '',
  reason: '',
}

const SystemFactsShape: Shape = {
  vendor: { maybe: '' },
  product: { maybe: '' },
  version: { maybe: '' },
  sku: { maybe: '' },
  family: { maybe: '' },
  serial: { maybe: '' },
  uuid: { maybe: '' },
  bios: { maybe: () => BiosShape },
  board: { maybe: () => BoardShape },
  chassis: { maybe: () => ChassisShape },
  bootMode: { maybe: { after: 'BOOT_MODE_', inCapitals: true } },
  secureBoot: { maybe: false },
  tpmVersion: { maybe: '' },
  lockdown: { maybe: '' },
  hypervisor: { maybe: '' },
}

const BiosShape: Shape = {
  vendor: { maybe: '' },
  version: { maybe: '' },
  date: { maybe: '' },
}

const BoardShape: Shape = {
  vendor: { maybe: '' },
  name: { maybe: '' },
  version: { maybe: '' },
  serial: { maybe: '' },
  assetTag: { maybe: '' },
}

const ChassisShape: Shape = {
  vendor: { maybe: '' },
  type: { maybe: '' },
  serial: { maybe: '' },
  assetTag: { maybe: '' },
}

const CpuFactsShape: Shape = {
  architecture: { maybe: '' },
  sockets: 0,
  cores: 0,
  threads: 0,
  packages: [() => CpuPackageShape],
  cpus: [() => CpuThreadShape],
  caches: [() => CpuCacheShape],
  flags: [''],
  vulnerabilities: { mapOf: '' },
  smt: { maybe: '' },
  physicalAddressBits: { maybe: 0 },
  virtualAddressBits: { maybe: 0 },
}

const CpuPackageShape: Shape = {
  id: 0,
  vendor: { maybe: '' },
  modelName: { maybe: '' },
  family: { maybe: 0 },
  model: { maybe: 0 },
  stepping: { maybe: 0 },
  microcode: { maybe: '' },
  cores: 0,
  threads: 0,
  baseKhz: { maybe: 0 },
  maxKhz: { maybe: 0 },
}

const CpuThreadShape: Shape = {
  id: 0,
  online: false,
  package: { maybe: 0 },
  die: { maybe: 0 },
  core: { maybe: 0 },
  numaNode: { maybe: 0 },
  isolated: false,
  tickless: false,
  governor: { maybe: '' },
}

const CpuCacheShape: Shape = {
  level: 0,
  kind: { after: 'CPU_CACHE_KIND_', inCapitals: true },
  sizeBytes: { maybe: 0 },
  sharedCpus: '',
}

const NumaFactsShape: Shape = {
  nodes: [() => NumaNodeShape],
}

const NumaNodeShape: Shape = {
  id: 0,
  cpus: '',
  memoryBytes: { maybe: 0 },
  distances: [0],
  hugePages: [() => HugePagesShape],
}

const HugePagesShape: Shape = {
  pageBytes: 0,
  total: 0,
}

const MemoryFactsShape: Shape = {
  totalBytes: { maybe: 0 },
  installedBytes: { maybe: 0 },
  persistentBytes: { maybe: 0 },
  slots: { maybe: 0 },
  errorCorrection: { maybe: '' },
  dimms: [() => DimmShape],
  emptySlots: [''],
  hugePages: [() => HugePagesShape],
}

const DimmShape: Shape = {
  locator: '',
  bank: { maybe: '' },
  sizeBytes: { maybe: 0 },
  type: { maybe: '' },
  formFactor: { maybe: '' },
  ecc: { maybe: false },
  speedMts: { maybe: 0 },
  configuredMts: { maybe: 0 },
  manufacturer: { maybe: '' },
  partNumber: { maybe: '' },
  serial: { maybe: '' },
  rank: { maybe: 0 },
  persistentBytes: { maybe: 0 },
}

const DiskFactsShape: Shape = {
  disks: [() => PhysicalDiskShape],
  controllerDisks: { maybe: [() => ControllerDiskShape] },
}

const PhysicalDiskShape: Shape = {
  uid: '',
  identity: { after: 'DISK_IDENTITY_', inCapitals: true },
  kernelName: '',
  paths: [() => DiskPathShape],
  links: [''],
  vendor: { maybe: '' },
  model: { maybe: '' },
  serial: { maybe: '' },
  wwid: { maybe: '' },
  firmware: { maybe: '' },
  transport: { maybe: { after: 'DISK_TRANSPORT_', inCapitals: true } },
  sizeBytes: { maybe: 0 },
  logicalBlockBytes: { maybe: 0 },
  physicalBlockBytes: { maybe: 0 },
  optimalIoBytes: { maybe: 0 },
  rotational: { maybe: false },
  rpm: { maybe: 0 },
  discard: { maybe: false },
  volatileWriteCache: { maybe: false },
  zoning: { maybe: { after: 'DISK_ZONING_', inCapitals: true } },
  removable: { maybe: false },
  readOnly: { maybe: false },
  numaNode: { maybe: 0 },
  bay: { maybe: () => DiskBayShape },
  raid: { maybe: () => RaidVolumeShape },
  namespaceId: { maybe: 0 },
  partitions: [() => DiskPartitionShape],
  holders: [() => DiskHolderShape],
  usage: { maybe: { after: 'DISK_USAGE_', inCapitals: true } },
  signature: '',
  mountPoint: { maybe: '' },
}

const DiskPathShape: Shape = {
  kernelName: '',
  deviceNumber: { maybe: '' },
  pciAddress: { maybe: '' },
  scsiAddress: { maybe: '' },
  state: { maybe: '' },
}

const DiskBayShape: Shape = {
  enclosure: '',
  slot: '',
  locatable: { maybe: false },
}

const RaidVolumeShape: Shape = {
  driver: { maybe: '' },
  level: { maybe: '' },
}

const DiskPartitionShape: Shape = {
  number: 0,
  kernelName: '',
  startBytes: { maybe: 0 },
  sizeBytes: { maybe: 0 },
  type: { maybe: '' },
  uuid: { maybe: '' },
  label: { maybe: '' },
  content: { maybe: '' },
  mountPoint: { maybe: '' },
  holders: [() => DiskHolderShape],
}

const DiskHolderShape: Shape = {
  kind: { after: 'DISK_HOLDER_KIND_', inCapitals: true },
  name: '',
}

const ControllerDiskShape: Shape = {
  uid: '',
  controller: { maybe: '' },
  device: '',
  vendor: { maybe: '' },
  model: { maybe: '' },
  serial: { maybe: '' },
  firmware: { maybe: '' },
  sizeBytes: { maybe: 0 },
}

const NicFactsShape: Shape = {
  links: [() => NetworkLinkShape],
}

const NetworkLinkShape: Shape = {
  name: '',
  kind: { after: 'LINK_KIND_', inCapitals: true },
  mac: { maybe: '' },
  permanentMac: { maybe: '' },
  mtu: { maybe: 0 },
  adminUp: { maybe: false },
  carrier: { maybe: false },
  operstate: { maybe: '' },
  speedMbps: { maybe: 0 },
  duplex: { maybe: { after: 'LINK_DUPLEX_', inCapitals: true } },
  pciAddress: { maybe: '' },
  numaNode: { maybe: 0 },
  driver: { maybe: '' },
  driverVersion: { maybe: '' },
  firmware: { maybe: '' },
  vendorId: { maybe: '' },
  deviceId: { maybe: '' },
  portName: { maybe: '' },
  master: { maybe: '' },
  bond: { maybe: () => LinkBondShape },
  bridge: { maybe: () => LinkBridgeShape },
  vlan: { maybe: () => LinkVlanShape },
  ovs: { maybe: () => LinkOvsPortShape },
  sriov: { maybe: () => LinkSriovShape },
  physicalFunction: { maybe: '' },
  neighbour: { maybe: () => LinkNeighbourShape },
  ipAddresses: { maybe: [''] },
  ipSubnets: { maybe: [''] },
}

const LinkBondShape: Shape = {
  mode: { maybe: '' },
  slaves: [''],
  activeSlave: { maybe: '' },
  partnerMac: { maybe: '' },
  lacpRate: { maybe: '' },
  transmitHashPolicy: { maybe: '' },
  minLinks: { maybe: 0 },
}

const LinkBridgeShape: Shape = {
  ports: [''],
  spanningTree: { maybe: false },
  vlanFiltering: { maybe: false },
}

const LinkVlanShape: Shape = {
  id: 0,
  parent: { maybe: '' },
}

const LinkOvsPortShape: Shape = {
  bridge: { maybe: '' },
  port: { maybe: '' },
  tag: { maybe: 0 },
}

const LinkSriovShape: Shape = {
  totalFunctions: 0,
  enabledFunctions: { maybe: 0 },
}

const LinkNeighbourShape: Shape = {
  chassisId: '',
  systemName: { maybe: '' },
  portId: '',
  portDescription: { maybe: '' },
  vlanId: { maybe: 0 },
  maxFrameBytes: { maybe: 0 },
}

const PciFactsShape: Shape = {
  devices: [() => PciDeviceShape],
  iommu: { maybe: false },
  gpus: [() => GpuShape],
}

const PciDeviceShape: Shape = {
  address: '',
  class: { maybe: '' },
  vendorId: { maybe: '' },
  deviceId: { maybe: '' },
  subsystemVendorId: { maybe: '' },
  subsystemDeviceId: { maybe: '' },
  revision: { maybe: '' },
  driver: { maybe: '' },
  iommuGroup: { maybe: 0 },
  numaNode: { maybe: 0 },
  slot: { maybe: '' },
  linkGts: { maybe: 0 },
  linkWidth: { maybe: 0 },
  maxLinkGts: { maybe: 0 },
  maxLinkWidth: { maybe: 0 },
  sriovTotalFunctions: { maybe: 0 },
  sriovEnabledFunctions: { maybe: 0 },
  physicalFunction: { maybe: '' },
}

const GpuShape: Shape = {
  pciAddress: '',
  vendor: { maybe: '' },
  model: { maybe: '' },
  memoryBytes: { maybe: 0 },
  driverVersion: { maybe: '' },
}

const OsFactsShape: Shape = {
  hostname: { maybe: '' },
  distribution: { maybe: '' },
  distributionVersion: { maybe: '' },
  prettyName: { maybe: '' },
  kernelRelease: { maybe: '' },
  commandLine: { maybe: '' },
  bootId: { maybe: '' },
  machineId: { maybe: '' },
  taints: [''],
  modules: [() => KernelModuleShape],
  kvmDevice: { maybe: false },
  kvmNested: { maybe: false },
  clock: { maybe: () => ClockFactsShape },
  watchdogs: [''],
}

const KernelModuleShape: Shape = {
  name: '',
  state: { maybe: { after: 'KERNEL_MODULE_STATE_', inCapitals: true } },
  version: { maybe: '' },
}

const ClockFactsShape: Shape = {
  source: { maybe: '' },
  service: { maybe: '' },
  synchronized: { maybe: false },
}

const BmcFactsShape: Shape = {
  present: false,
  address: { maybe: '' },
  addressSource: { maybe: '' },
  mac: { maybe: '' },
  vlanId: { maybe: 0 },
  firmware: { maybe: '' },
  vendor: { maybe: '' },
  product: { maybe: '' },
  ipmiVersion: { maybe: '' },
}

const HealthFactsShape: Shape = {
  disks: [() => PartHealthShape],
  memoryModules: [() => PartHealthShape],
  links: [() => PartHealthShape],
  pciDevices: [() => PartHealthShape],
  bmc: { maybe: () => PartHealthShape },
}

const PartHealthShape: Shape = {
  id: '',
  verdict: { after: 'HEALTH_VERDICT_', inCapitals: true },
  reasons: [() => HealthReasonShape],
}

const HealthReasonShape: Shape = {
  code: '',
  message: '',
}

const HardwareReadingsShape: Shape = {
  node: '',
  collectedAt: TIME,
  memory: { maybe: () => MemoryReadingShape },
  load: { maybe: () => LoadReadingShape },
  uptimeSeconds: { maybe: 0 },
  clock: { maybe: () => ClockReadingShape },
  numa: [() => NumaReadingShape],
  links: [() => LinkReadingShape],
  gaps: [() => GapShape],
  disks: [() => DiskReadingShape],
  memoryModules: [() => MemoryModuleReadingShape],
  bmc: { maybe: () => BmcReadingShape },
  ports: { maybe: () => PortReadingsShape },
  machines: { maybe: () => MachineReadingsShape },
}

const MemoryReadingShape: Shape = {
  totalBytes: { maybe: 0 },
  freeBytes: { maybe: 0 },
  availableBytes: { maybe: 0 },
  swapTotalBytes: { maybe: 0 },
  swapFreeBytes: { maybe: 0 },
}

const LoadReadingShape: Shape = {
  oneMinute: 0,
  fiveMinutes: 0,
  fifteenMinutes: 0,
  cpuBusySeconds: { maybe: 0 },
}

const ClockReadingShape: Shape = {
  synchronized: { maybe: false },
  offsetUs: { maybe: 0 },
  lastSyncAt: { maybe: TIME },
}

const NumaReadingShape: Shape = {
  id: 0,
  freeBytes: { maybe: 0 },
  hugePages: [() => FreeHugePagesShape],
}

const FreeHugePagesShape: Shape = {
  pageBytes: 0,
  free: 0,
}

const LinkReadingShape: Shape = {
  name: '',
  carrierChanges: 0,
  receivedBytes: { maybe: 0 },
  sentBytes: { maybe: 0 },
}

const DiskReadingShape: Shape = {
  uid: '',
  collectedAt: TIME,
  temperatureCelsius: { maybe: 0 },
  powerOnHours: { maybe: 0 },
  wearUsedPercent: { maybe: 0 },
  sparePercent: { maybe: 0 },
  mediaErrors: { maybe: 0 },
  reallocatedSectors: { maybe: 0 },
  pendingSectors: { maybe: 0 },
  crcErrors: { maybe: 0 },
  unsafeShutdowns: { maybe: 0 },
  bytesWritten: { maybe: 0 },
}

const MemoryModuleReadingShape: Shape = {
  id: '',
  correctableErrors: 0,
  uncorrectableErrors: 0,
}

const BmcReadingShape: Shape = {
  collectedAt: TIME,
  sensors: [() => BmcSensorShape],
  eventLogUsedPercent: { maybe: 0 },
}

const BmcSensorShape: Shape = {
  name: '',
  value: 0,
  unit: '',
  part: { maybe: '' },
}

const PortReadingsShape: Shape = {
  collectedAt: TIME,
  ports: [() => PortReadingShape],
}

const PortReadingShape: Shape = {
  id: '',
  receivedBytes: 0,
  sentBytes: 0,
  receivedPackets: 0,
  sentPackets: 0,
  receivedDrops: 0,
  sentDrops: 0,
  receivedErrors: 0,
  sentErrors: 0,
  rates: { maybe: () => PortRatesShape },
}

const PortRatesShape: Shape = {
  receivedBytesPerSecond: 0,
  sentBytesPerSecond: 0,
}

const MachineReadingsShape: Shape = {
  collectedAt: TIME,
  machines: [() => MachineReadingShape],
  foreignMachines: { maybe: '' },
}

const MachineReadingShape: Shape = {
  uid: '',
  cpuSeconds: 0,
  memoryBytes: 0,
  guestMemoryBytes: { maybe: 0 },
  diskReadBytes: 0,
  diskWrittenBytes: 0,
  diskReads: 0,
  diskWrites: 0,
  receivedBytes: 0,
  sentBytes: 0,
  rates: { maybe: () => MachineRatesShape },
}

const MachineRatesShape: Shape = {
  cpus: 0,
  diskReadBytesPerSecond: 0,
  diskWrittenBytesPerSecond: 0,
  diskReadsPerSecond: 0,
  diskWritesPerSecond: 0,
  receivedBytesPerSecond: 0,
  sentBytesPerSecond: 0,
}

const GetHardwareHistoryResponseShape: Shape = {
  sections: [() => SectionTimelineShape],
}

const SectionTimelineShape: Shape = {
  section: '',
  since: TIME,
  parts: { mapOf: '' },
  changes: [() => PartChangeShape],
}

const PartChangeShape: Shape = {
  part: '',
  before: '',
  after: '',
  lastSeenAt: TIME,
  firstSeenAt: TIME,
}

const GetReadingsResponseShape: Shape = {
  series: [() => ReadingSeriesShape],
  intervalSeconds: 0,
}

const ReadingSeriesShape: Shape = {
  name: '',
  points: [() => ReadingPointShape],
}

const ReadingPointShape: Shape = {
  time: TIME,
  value: 0,
}

const DrainNodeResponseShape: Shape = {
  operation: '',
  steps: [() => DrainStepShape],
  blockers: [() => DrainBlockerShape],
  copyBytes: 0,
  planId: { maybe: '' },
  expiresAt: { maybe: TIME },
  durationMs: { maybe: 0 },
  durationAssumed: { maybe: false },
  maintenanceUntil: { maybe: TIME },
  deletions: { maybe: () => DeletionsShape },
}

const DrainStepShape: Shape = {
  subject: '',
  toNode: '',
  copyBytes: 0,
  warning: { maybe: '' },
}

const DrainBlockerShape: Shape = {
  subject: '',
  reason: '',
}

const DeletionsShape: Shape = {
  volumes: [''],
  snapshots: [''],
}

const ReportEvictionResponseShape: Shape = {
  waiting: false,
}

const ReportPodUseResponseShape: Shape = {
  podMemoryLimitBytes: { maybe: 0 },
}

const RestoreNodeResponseShape: Shape = {
  node: { maybe: () => NodeShape },
}

const ConfirmNodeOffResponseShape: Shape = {
  node: { maybe: () => NodeShape },
  releasedVolumes: [''],
  waitingVolumes: [''],
  virtualMachines: [''],
}

const CheckNodePowerResponseShape: Shape = {
  node: { maybe: () => NodeShape },
  connectedFencers: [''],
}

const SetNodePowerResponseShape: Shape = {
  node: { maybe: () => NodeShape },
  warnings: [''],
}

const CheckRebootResponseShape: Shape = {
  safe: false,
  reasons: [''],
}

const PlanMaintenanceResponseShape: Shape = {
  steps: [() => MaintenanceStepShape],
}

const MaintenanceStepShape: Shape = {
  nodes: [''],
  reasons: [''],
  exposedVolumes: [''],
  copyBytes: 0,
  durationMs: { maybe: 0 },
}

const CreateStoragePoolResponseShape: Shape = {
  storagePool: { maybe: () => StoragePoolShape },
  diskPlans: [() => DiskPlanShape],
}

const StoragePoolShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => StoragePoolSpecShape,
  status: () => StoragePoolStatusShape,
}

const StoragePoolSpecShape: Shape = {
  node: '',
  kind: { after: 'STORAGE_POOL_KIND_', inCapitals: true },
  path: '',
  overcommitPercent: 0,
  disks: { maybe: [''] },
  wipe: { maybe: false },
  cordoned: { maybe: false },
  encryption: { maybe: () => PoolEncryptionShape },
}

const PoolEncryptionShape: Shape = {
  tpm: false,
  tang: [() => TangServerShape],
}

const TangServerShape: Shape = {
  url: '',
  thumbprint: '',
}

const StoragePoolStatusShape: Shape = {
  phase: { after: 'STORAGE_POOL_PHASE_' },
  conditions: [() => ConditionShape],
  totalBytes: 0,
  freeBytes: 0,
  promisedBytes: 0,
  replicaCount: 0,
  reflink: false,
  foreignFiles: [''],
  metadataTotalBytes: { maybe: 0 },
  metadataFreeBytes: { maybe: 0 },
  closed: { maybe: '' },
  unzeroed: { maybe: false },
  earlierSpace: { maybe: [() => SpaceSampleShape] },
  availableBytes: { maybe: 0 },
  recoveryKeyShownAt: { maybe: TIME },
  wearPercent: { maybe: 0 },
  nodeOffline: { maybe: false },
  overcommitChosen: { maybe: false },
  sectorBytes: { maybe: 0 },
}

const SpaceSampleShape: Shape = {
  time: TIME,
  freeBytes: 0,
}

const DiskPlanShape: Shape = {
  disk: '',
  description: '',
  sizeBytes: 0,
  action: '',
  problem: '',
}

const ListStoragePoolsResponseShape: Shape = {
  storagePools: [() => StoragePoolShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetStoragePoolResponseShape: Shape = {
  storagePool: { maybe: () => StoragePoolShape },
}

const WatchStoragePoolsResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  storagePool: { maybe: () => StoragePoolShape },
  resourceVersion: 0,
}

const RestoreStoragePoolResponseShape: Shape = {
  storagePool: { maybe: () => StoragePoolShape },
}

const SetStoragePoolOvercommitResponseShape: Shape = {
  storagePool: { maybe: () => StoragePoolShape },
}

const RevealRecoveryKeyResponseShape: Shape = {
  storagePool: { maybe: () => StoragePoolShape },
  recoveryKey: '',
}

const UnlockStoragePoolResponseShape: Shape = {
  storagePool: { maybe: () => StoragePoolShape },
}

const DeleteStoragePoolResponseShape: Shape = {
  storagePool: { maybe: () => StoragePoolShape },
}

const CreateStorageClassResponseShape: Shape = {
  storageClass: { maybe: () => StorageClassShape },
}

const StorageClassShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => StorageClassSpecShape,
}

const StorageClassSpecShape: Shape = {
  replicas: 0,
  pool: '',
  poolKinds: [{ after: 'STORAGE_POOL_KIND_', inCapitals: true }],
  poolSelector: '',
  failureDomain: '',
  failureDomainMode: { after: 'FAILURE_DOMAIN_MODE_', unset: 'PreferDifferent' },
  replication: { maybe: () => ReplicationPolicyShape },
  filesystem: { maybe: '' },
  vmDiskLimits: { maybe: () => DiskLimitsShape },
  encrypted: { maybe: false },
  access: { maybe: { after: 'VOLUME_ACCESS_' } },
}

const ReplicationPolicyShape: Shape = {
  always: { maybe: false },
  protocol: { maybe: { after: 'REPLICATION_PROTOCOL_' } },
  quorum: { maybe: { after: 'QUORUM_MODE_' } },
  onNoQuorum: { maybe: { after: 'NO_QUORUM_POLICY_', called: { NO_QUORUM_POLICY_SUSPEND_IO: 'SuspendIO', NO_QUORUM_POLICY_IO_ERROR: 'IOError' } } },
  options: { maybe: { mapOf: '' } },
  tieBreakerMode: { maybe: { after: 'TIE_BREAKER_MODE_', unset: 'Auto' } },
}

const DiskLimitsShape: Shape = {
  iops: 0,
  bytesPerSecond: 0,
}

const UpdateStorageClassResponseShape: Shape = {
  storageClass: { maybe: () => StorageClassShape },
}

const ListStorageClassesResponseShape: Shape = {
  storageClasses: [() => StorageClassShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetStorageClassResponseShape: Shape = {
  storageClass: { maybe: () => StorageClassShape },
}

const WatchStorageClassesResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  storageClass: { maybe: () => StorageClassShape },
  resourceVersion: 0,
}

const DeleteStorageClassResponseShape: Shape = {
  effects: { maybe: () => EffectsShape },
}

const EffectsShape: Shape = {
  items: [() => EffectShape],
}

const EffectShape: Shape = {
  subject: '',
  message: '',
  finding: '',
}

const CreateVolumeResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
  placementReport: { maybe: () => PlacementReportShape },
  effects: { maybe: () => EffectsShape },
}

const VolumeShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => VolumeSpecShape,
  status: () => VolumeStatusShape,
}

const VolumeSpecShape: Shape = {
  sizeBytes: 0,
  storageClass: '',
  pool: '',
  replicas: 0,
  nodes: [''],
  sourceSnapshot: '',
  rules: { maybe: () => PlacementRulesShape },
  replicaRules: { maybe: [() => ReplicaRuleShape] },
  tieBreakerMode: { maybe: { after: 'TIE_BREAKER_MODE_', unset: 'Auto' } },
  image: { maybe: '' },
  deletionProtection: { maybe: false },
  encrypted: { maybe: false },
}

const PlacementRulesShape: Shape = {
  nodeSelector: '',
  nodes: [''],
  excludedNodes: [''],
  tolerations: [() => TolerationShape],
  affinities: [() => AffinityRuleShape],
  groups: [() => GroupRuleShape],
  pinned: false,
}

const TolerationShape: Shape = {
  key: '',
  value: { maybe: '' },
  effect: { maybe: '' },
}

const AffinityRuleShape: Shape = {
  target: { after: 'AFFINITY_TARGET_' },
  names: [''],
  labelSelector: '',
  relation: { after: 'RULE_RELATION_' },
  failureDomain: '',
  strength: { after: 'RULE_STRENGTH_', unset: 'Required' },
  weight: 1,
}

const GroupRuleShape: Shape = {
  name: '',
  relation: { after: 'RULE_RELATION_' },
  failureDomain: '',
  strength: { after: 'RULE_STRENGTH_', unset: 'Required' },
  maximumPerDomain: { from: 'maxPerDomain', as: 1 },
}

const ReplicaRuleShape: Shape = {
  failureDomain: '',
  mode: { after: 'FAILURE_DOMAIN_MODE_', unset: 'PreferDifferent' },
  maximumPerDomain: { from: 'maxPerDomain', as: 1 },
}

const VolumeStatusShape: Shape = {
  phase: { after: 'VOLUME_PHASE_' },
  conditions: [() => ConditionShape],
  replicas: [() => ReplicaShape],
  actualSizeBytes: 0,
  move: { maybe: () => ReplicaMoveShape },
  attachments: { maybe: [() => AttachmentShape] },
  initialized: { maybe: false },
  contentUid: { maybe: '' },
  rollback: { maybe: () => VolumeRollbackShape },
  verification: { maybe: () => VolumeVerificationShape },
  discardingNode: { maybe: '' },
  resyncPaused: { maybe: false },
  resyncPriority: { maybe: 0 },
  filesystem: { maybe: '' },
  resyncWaitingNodes: { maybe: [''] },
  soleCopies: { maybe: [() => SoleCopyShape] },
  retiredNodes: { maybe: [''] },
}

const ReplicaShape: Shape = {
  node: '',
  pool: '',
  role: { after: 'REPLICA_ROLE_' },
  phase: { after: 'REPLICA_PHASE_' },
  devicePath: '',
  kernelDevice: '',
  allocatedBytes: 0,
  sizeBytes: 0,
  message: '',
  drbdNodeId: { maybe: 0 },
  drbdMinor: { maybe: 0 },
  drbdPort: { maybe: 0 },
  reportedAt: { maybe: TIME },
  replication: { maybe: () => ReplicationStateShape },
}

const ReplicationStateShape: Shape = {
  role: '',
  disk: '',
  suspended: [''],
  quorum: { maybe: false },
  peers: [() => PeerStateShape],
}

const PeerStateShape: Shape = {
  node: '',
  connection: '',
  role: '',
  disk: '',
  replication: '',
  outOfSyncBytes: 0,
}

const ReplicaMoveShape: Shape = {
  fromNode: '',
  toNode: '',
  operation: '',
  offline: { maybe: false },
}

const AttachmentShape: Shape = {
  node: '',
  attachedAt: TIME,
  expiresAt: { maybe: TIME },
  overridesQuorum: { maybe: false },
}

const VolumeRollbackShape: Shape = {
  snapshot: '',
  operation: '',
  leavingUid: { maybe: '' },
}

const VolumeVerificationShape: Shape = {
  operation: '',
  startedAt: TIME,
  finishedAt: { maybe: TIME },
  outOfSyncBytes: 0,
  comparedNodes: [''],
}

const SoleCopyShape: Shape = {
  node: '',
  grantedAt: TIME,
  stage: { after: 'SOLE_COPY_STAGE_' },
  remote: { maybe: false },
}

const PlacementReportShape: Shape = {
  subject: '',
  placeable: false,
  summary: '',
  replicasRequested: 0,
  nodes: [() => NodeVerdictShape],
  funnel: [() => FunnelStepShape],
  closestMiss: '',
  suggestedFix: '',
  resourceVersion: 0,
  parts: { maybe: [() => PlacementReportShape] },
  groups: { maybe: [() => VerdictGroupShape] },
}

const NodeVerdictShape: Shape = {
  node: '',
  pool: '',
  chosen: false,
  rejectedBy: '',
  reason: '',
  scores: [() => ScorePartShape],
  totalScore: 0,
  neededBytes: { maybe: 0 },
  availableBytes: { maybe: 0 },
}

const ScorePartShape: Shape = {
  name: '',
  value: 0,
  weight: 0,
}

const FunnelStepShape: Shape = {
  filter: '',
  remaining: 0,
}

const VerdictGroupShape: Shape = {
  filter: '',
  count: 0,
  example: '',
  nodes: [''],
}

const BatchCreateVolumesResponseShape: Shape = {
  results: [() => BatchCreateVolumeResultShape],
}

const BatchCreateVolumeResultShape: Shape = {
  volume: { maybe: () => VolumeShape },
  code: 0,
  message: '',
}

const ListVolumesResponseShape: Shape = {
  volumes: [() => VolumeShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetVolumeResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
}

const WatchVolumesResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  volume: { maybe: () => VolumeShape },
  resourceVersion: 0,
}

const ResizeVolumeResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
  operation: '',
  effects: { maybe: () => EffectsShape },
}

const MoveReplicaResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
  operation: '',
  placementReport: { maybe: () => PlacementReportShape },
  deletions: { maybe: () => DeletionsShape },
}

const MigrateVolumeResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
  operation: '',
  summary: '',
  warnings: [''],
  deletions: { maybe: () => DeletionsShape },
  effects: { maybe: () => EffectsShape },
}

const DeleteVolumeResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
  deletions: { maybe: () => DeletionsShape },
}

const AttachVolumeResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
}

const DetachVolumeResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
}

const AddReplicaResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
  operation: '',
  placementReport: { maybe: () => PlacementReportShape },
  effects: { maybe: () => EffectsShape },
}

const RemoveReplicaResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
  deletions: { maybe: () => DeletionsShape },
}

const VerifyVolumeResponseShape: Shape = {
  operation: '',
}

const ResolveSplitBrainResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
}

const CloneVolumeResponseShape: Shape = {
  operation: '',
  warning: { maybe: '' },
  effects: { maybe: () => EffectsShape },
}

const ListForeignVolumesResponseShape: Shape = {
  foreignVolumes: [() => ForeignVolumeShape],
  problems: [''],
}

const ForeignVolumeShape: Shape = {
  uid: '',
  name: '',
  copies: [() => ForeignCopyShape],
  doubt: '',
  adoptedAs: '',
  formerVolume: '',
}

const ForeignCopyShape: Shape = {
  node: '',
  pool: '',
  sizeBytes: 0,
  allocatedBytes: 0,
  age: { after: 'COPY_AGE_' },
  generation: '',
  snapshots: 0,
  holder: '',
}

const AdoptVolumeResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
  operation: '',
  copy: { maybe: () => ForeignCopyShape },
  effects: { maybe: () => EffectsShape },
}

const DeleteForeignVolumeResponseShape: Shape = {
  foreignVolume: { maybe: () => ForeignVolumeShape },
}

const ExportVolumeResponseShape: Shape = {
  data: '',
  sizeBytes: 0,
  message: '',
}

const ProtectVolumeResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
}

const CreateSnapshotResponseShape: Shape = {
  snapshot: { maybe: () => SnapshotShape },
  operation: '',
  effects: { maybe: () => EffectsShape },
}

const SnapshotShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => SnapshotSpecShape,
  status: () => SnapshotStatusShape,
}

const SnapshotSpecShape: Shape = {
  volume: '',
}

const SnapshotStatusShape: Shape = {
  phase: { after: 'SNAPSHOT_PHASE_' },
  conditions: [() => ConditionShape],
  replicas: [() => SnapshotReplicaShape],
  sizeBytes: 0,
  moment: { maybe: () => SnapshotMomentShape },
  contentUid: { maybe: '' },
  vmSnapshot: { maybe: '' },
}

const SnapshotReplicaShape: Shape = {
  node: '',
  pool: '',
  phase: { after: 'SNAPSHOT_PHASE_' },
  method: { maybe: { after: 'SNAPSHOT_METHOD_' } },
  allocatedBytes: 0,
  copiedBytes: 0,
  message: '',
  transferOperation: { maybe: '' },
}

const SnapshotMomentShape: Shape = {
  uid: '',
  stage: { after: 'SNAPSHOT_STAGE_' },
  snapshots: [''],
  heldMs: { mapOf: 0 },
  confirmedNodes: { maybe: [''] },
  replicasEqual: { maybe: false },
  pausedNode: { maybe: '' },
}

const ListSnapshotsResponseShape: Shape = {
  snapshots: [() => SnapshotShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetSnapshotResponseShape: Shape = {
  snapshot: { maybe: () => SnapshotShape },
}

const WatchSnapshotsResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  snapshot: { maybe: () => SnapshotShape },
  resourceVersion: 0,
}

const RestoreSnapshotResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
  operation: '',
  warning: { maybe: '' },
  effects: { maybe: () => EffectsShape },
}

const DeleteSnapshotResponseShape: Shape = {
  snapshot: { maybe: () => SnapshotShape },
}

const CreateSnapshotGroupResponseShape: Shape = {
  snapshots: [() => SnapshotShape],
  operation: '',
  effects: { maybe: () => EffectsShape },
}

const RollbackSnapshotResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
  operation: '',
}

const ListAppKindsResponseShape: Shape = {
  appKinds: [() => AppKindShape],
}

const AppKindShape: Shape = {
  kind: '',
  description: '',
  forTenants: false,
  schema: '',
  example: '',
}

const GetAppKindResponseShape: Shape = {
  appKind: { maybe: () => AppKindShape },
}

const ListAppsResponseShape: Shape = {
  apps: [() => AppShape],
  nextPageToken: '',
  totalSize: { maybe: 0 },
}

const AppShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: '',
  status: () => AppStatusShape,
}

const AppStatusShape: Shape = {
  phase: { after: 'APP_PHASE_' },
  conditions: [() => ConditionShape],
  version: '',
  storage: '',
  lastBackupAt: { maybe: TIME },
  endpoints: [''],
  secrets: [''],
  objects: [() => KubernetesObjectShape],
  testStatus: { maybe: '' },
  archive: { maybe: '' },
  recoverableSince: { maybe: TIME },
}

const GetAppResponseShape: Shape = {
  app: { maybe: () => AppShape },
}

const ApplyAppResponseShape: Shape = {
  app: { maybe: () => AppShape },
  warnings: [''],
}

const DeleteAppResponseShape: Shape = {
  app: { maybe: () => AppShape },
}

const GetAppSecretResponseShape: Shape = {
  entries: [() => AppSecretEntryShape],
}

const AppSecretEntryShape: Shape = {
  key: '',
  value: '',
}

const CreateKubeconfigResponseShape: Shape = {
  kubeconfig: '',
  expiresAt: { maybe: TIME },
}

const ListBundleComponentsResponseShape: Shape = {
  components: [() => BundleComponentShape],
}

const BundleComponentShape: Shape = {
  name: '',
  namespace: '',
  version: '',
  state: { after: 'COMPONENT_STATE_' },
  message: '',
}

const ListAuditEntriesResponseShape: Shape = {
  entries: [() => AuditEntryShape],
  lastSequence: 0,
  more: false,
  expiredSequence: 0,
}

const AuditEntryShape: Shape = {
  sequence: 0,
  time: TIME,
  actor: '',
  role: '',
  tenant: '',
  tokenId: '',
  address: '',
  method: '',
  target: '',
  parameters: '',
  outcome: { after: 'AUDIT_OUTCOME_' },
  code: '',
  count: { maybe: 0 },
}

const CreateVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  placementReport: { maybe: () => PlacementReportShape },
  migrationWarning: { maybe: '' },
  loginWarning: { maybe: '' },
  effects: { maybe: () => EffectsShape },
}

const VirtualMachineShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => VirtualMachineSpecShape,
  status: () => VirtualMachineStatusShape,
}

const VirtualMachineSpecShape: Shape = {
  runPolicy: { after: 'RUN_POLICY_', unset: 'Always' },
  compute: () => ComputeDemandShape,
  rules: () => PlacementRulesShape,
  disks: [() => VirtualMachineDiskShape],
  interfaces: [() => VirtualMachineInterfaceShape],
  volumeLocality: { after: 'VOLUME_LOCALITY_', unset: 'Preferred' },
  evictionPolicy: { after: 'EVICTION_POLICY_', unset: 'Migrate' },
  priority: 0,
  cloudInit: { maybe: () => CloudInitShape },
  deletionProtection: { maybe: false },
  displayName: { maybe: '' },
  description: { maybe: '' },
  smbiosUuid: { maybe: '' },
  startOrder: { maybe: () => VirtualMachineStartOrderShape },
}

const ComputeDemandShape: Shape = {
  vcpus: 0,
  cpuPolicy: { after: 'CPU_POLICY_', unset: 'Shared' },
  isolateEmulatorThread: false,
  memoryBytes: 0,
  hugepageSizeBytes: 0,
  numaPolicy: { after: 'NUMA_POLICY_', unset: 'Any' },
  devices: [() => DeviceDemandShape],
  cpuModel: 'host-model',
  cpuFeatures: [''],
  architecture: 'amd64',
  tpm: false,
  confidentialMode: { maybe: { after: 'CONFIDENTIAL_MODE_', inCapitals: true } },
  headless: false,
  firmware: { maybe: { after: 'FIRMWARE_' } },
  guestOs: { maybe: { after: 'GUEST_OS_', unset: 'Generic' } },
}

const DeviceDemandShape: Shape = {
  resource: '',
  pciId: '',
  count: 1,
}

const VirtualMachineDiskShape: Shape = {
  name: '',
  source: { oneOf: { volume: '', newVolume: () => NewVolumeShape } },
  bus: { after: 'DISK_BUS_', unset: 'Virtio' },
  readOnly: false,
  sectorSizeBytes: { maybe: 0 },
}

const NewVolumeShape: Shape = {
  name: '',
  spec: () => VolumeSpecShape,
  keep: false,
}

const VirtualMachineInterfaceShape: Shape = {
  name: '',
  network: '',
  macAddress: '',
  ipAddresses: [''],
  reservedBitsPerSecond: { maybe: 0 },
  model: { maybe: { after: 'INTERFACE_MODEL_', unset: 'Virtio' } },
  limitBitsPerSecond: { maybe: 0 },
}

const CloudInitShape: Shape = {
  sshKeys: [''],
  userData: '',
  loginUser: { maybe: '' },
  installGuestAgent: { maybe: false },
}

const VirtualMachineStartOrderShape: Shape = {
  order: 0,
  waitForGuestAgent: false,
  delaySeconds: 0,
  timeoutSeconds: 0,
}

const VirtualMachineStatusShape: Shape = {
  phase: { after: 'VIRTUAL_MACHINE_PHASE_' },
  conditions: [() => ConditionShape],
  node: '',
  targetNode: '',
  reserved: { maybe: () => HostReservationShape },
  targetReserved: { maybe: () => HostReservationShape },
  disks: [() => VirtualMachineDiskStatusShape],
  interfaces: [() => VirtualMachineInterfaceStatusShape],
  startedAt: { maybe: TIME },
  standbyNode: '',
  lastNode: { maybe: '' },
  engine: { maybe: () => EngineReportShape },
  starts: { maybe: 0 },
  poweredOn: { maybe: false },
  failover: { maybe: () => FailoverVerdictShape },
  rollback: { maybe: () => VirtualMachineRollbackShape },
  sourceUid: { maybe: '' },
  machineType: { maybe: '' },
  rescue: { maybe: () => VirtualMachineRescueShape },
  reinstalls: { maybe: 0 },
  closedReason: { maybe: '' },
}

const HostReservationShape: Shape = {
  cpuMillis: 0,
  memoryBytes: 0,
  overheadBytes: 0,
  hugepageBytes: 0,
  hugepageSizeBytes: 0,
  numaNodes: [() => NumaReservationShape],
  devices: [() => DeviceReservationShape],
  heldCompute: { maybe: () => ComputeDemandShape },
}

const NumaReservationShape: Shape = {
  numaNode: 0,
  cpuIds: [0],
  memoryBytes: 0,
}

const DeviceReservationShape: Shape = {
  demandIndex: 0,
  pciAddress: '',
}

const VirtualMachineDiskStatusShape: Shape = {
  name: '',
  volume: '',
  local: false,
  message: '',
}

const VirtualMachineInterfaceStatusShape: Shape = {
  name: '',
  network: '',
  macAddress: '',
  ipAddresses: [''],
  observedIpAddresses: [''],
  message: '',
  portKey: { maybe: 0 },
  outside: { maybe: false },
}

const EngineReportShape: Shape = {
  name: '',
  phase: { after: 'VIRTUAL_MACHINE_PHASE_' },
  node: '',
  message: '',
  startedAt: { maybe: TIME },
  addresses: [() => GuestAddressesShape],
  observedGeneration: { maybe: 0 },
}

const GuestAddressesShape: Shape = {
  interface: '',
  ipAddresses: [''],
}

const FailoverVerdictShape: Shape = {
  automatic: false,
  reason: '',
  message: '',
}

const VirtualMachineRollbackShape: Shape = {
  snapshot: '',
  operation: '',
  restoring: false,
  runPolicy: { after: 'RUN_POLICY_', unset: 'Always' },
  poweredOn: false,
  backup: { maybe: '' },
  snapshotOperation: { maybe: '' },
  restoreOperation: { maybe: '' },
  failure: { maybe: '' },
}

const VirtualMachineRescueShape: Shape = {
  image: '',
  volume: '',
  instanceId: '',
  cloudInit: () => CloudInitShape,
  wasStopped: false,
}

const BatchCreateVirtualMachinesResponseShape: Shape = {
  results: [() => BatchCreateVirtualMachineResultShape],
}

const BatchCreateVirtualMachineResultShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  code: 0,
  message: '',
  placementReport: { maybe: () => PlacementReportShape },
  migrationWarning: { maybe: '' },
  loginWarning: { maybe: '' },
}

const ListVirtualMachinesResponseShape: Shape = {
  virtualMachines: [() => VirtualMachineShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
}

const WatchVirtualMachinesResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  virtualMachine: { maybe: () => VirtualMachineShape },
  resourceVersion: 0,
}

const UpdateVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  placementReport: { maybe: () => PlacementReportShape },
  warning: { maybe: '' },
  effects: { maybe: () => EffectsShape },
}

const PowerVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  effects: { maybe: () => EffectsShape },
}

const MoveVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  operation: '',
  placementReport: { maybe: () => PlacementReportShape },
  warnings: [''],
  deletions: { maybe: () => DeletionsShape },
  effects: { maybe: () => EffectsShape },
}

const DeleteVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  deletedVolumes: [''],
  deletions: { maybe: () => DeletionsShape },
  effects: { maybe: () => EffectsShape },
}

const RollbackVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  operation: '',
  detachedVolumes: [''],
  overwrittenVolumes: [''],
  effects: { maybe: () => EffectsShape },
}

const CloneVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  operation: '',
  notes: [''],
  effects: { maybe: () => EffectsShape },
}

const ImportVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  placementReport: { maybe: () => PlacementReportShape },
  operation: '',
  session: '',
  disks: [() => ImportProgressShape],
  effects: { maybe: () => EffectsShape },
}

const ImportProgressShape: Shape = {
  disk: '',
  copiedBytes: 0,
  checksum: '',
}

const WriteImportChunkResponseShape: Shape = {
  written: false,
  message: '',
}

const HashImportRangeResponseShape: Shape = {
  hashes: [''],
  message: '',
}

const PlanImportsResponseShape: Shape = {
  imports: [() => PlannedImportShape],
  brokenGuarantee: '',
  toFit: { maybe: () => AddedNodesShape },
  toKeepReserve: { maybe: () => AddedNodesShape },
}

const PlannedImportShape: Shape = {
  name: '',
  node: '',
  problem: '',
  runsOut: '',
}

const AddedNodesShape: Shape = {
  like: [''],
}

const RecordImportProgressResponseShape: Shape = {
}

const ReinstallVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  operation: '',
  deletedVolumes: [''],
  deletions: { maybe: () => DeletionsShape },
  effects: { maybe: () => EffectsShape },
}

const RescueVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  operation: '',
  effects: { maybe: () => EffectsShape },
}

const UnrescueVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
  operation: '',
  deletions: { maybe: () => DeletionsShape },
  effects: { maybe: () => EffectsShape },
}

const ResetVirtualMachinePasswordResponseShape: Shape = {
}

const ProtectVirtualMachineResponseShape: Shape = {
  virtualMachine: { maybe: () => VirtualMachineShape },
}

const ReportVirtualMachineResponseShape: Shape = {
}

const GetVmEngineResponseShape: Shape = {
  status: { maybe: () => VmEngineStatusShape },
}

const VmEngineStatusShape: Shape = {
  setting: '',
  kubevirtInstalled: false,
  engine: '',
}

const SetVmEngineResponseShape: Shape = {
  status: { maybe: () => VmEngineStatusShape },
}

const GetVmDefaultsResponseShape: Shape = {
  cpuModel: '',
  defaults: { maybe: () => VmDefaultsShape },
  subnetDefaults: { maybe: false },
}

const VmDefaultsShape: Shape = {
  vcpus: 0,
  memoryBytes: 0,
  diskBytes: 0,
  storageClass: '',
  network: '',
  cloudInit: false,
  sshKeys: [''],
  replicas: { maybe: 0 },
}

const SetVmDefaultsResponseShape: Shape = {
  cpuModel: '',
}

const ReportKubeVirtResponseShape: Shape = {
}

const CreateBackupResponseShape: Shape = {
  backup: { maybe: () => BackupShape },
  operation: '',
  effects: { maybe: () => EffectsShape },
}

const BackupShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => BackupSpecShape,
  status: () => BackupStatusShape,
}

const BackupSpecShape: Shape = {
  target: '',
  volume: '',
  virtualMachine: '',
  full: false,
  app: { maybe: '' },
}

const BackupStatusShape: Shape = {
  phase: { after: 'BACKUP_PHASE_' },
  message: '',
  sourceUid: '',
  disks: [() => BackupDiskShape],
  completedAt: { maybe: TIME },
  verifiedAt: { maybe: TIME },
  restoredAt: { maybe: TIME },
  damaged: false,
  sourceDeletedAt: { maybe: TIME },
  orderedAt: { maybe: TIME },
  formerTenant: { maybe: '' },
  formerTenantUid: { maybe: '' },
  lacksData: { maybe: false },
}

const BackupDiskShape: Shape = {
  name: '',
  volume: '',
  sizeBytes: 0,
  node: '',
  layers: 0,
  layerBytes: 0,
}

const ListBackupsResponseShape: Shape = {
  backups: [() => BackupShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetBackupResponseShape: Shape = {
  backup: { maybe: () => BackupShape },
}

const WatchBackupsResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  backup: { maybe: () => BackupShape },
  resourceVersion: 0,
}

const RestoreBackupResponseShape: Shape = {
  volume: { maybe: () => VolumeShape },
  virtualMachine: { maybe: () => VirtualMachineShape },
  operation: '',
  notes: [''],
  app: { maybe: '' },
  effects: { maybe: () => EffectsShape },
}

const VerifyBackupResponseShape: Shape = {
  operation: '',
}

const BrowseBackupResponseShape: Shape = {
  operation: '',
  isOpen: false,
  filesystems: [() => BackupFilesystemShape],
  files: [() => BackupFileShape],
  nextPageToken: '',
  needsFilesystem: false,
  isDirectory: false,
}

const BackupFilesystemShape: Shape = {
  name: '',
  disk: '',
  type: '',
  mountPoint: '',
  isReadable: false,
}

const BackupFileShape: Shape = {
  name: '',
  type: { after: 'BACKUP_FILE_TYPE_' },
  sizeBytes: 0,
  modifiedAt: TIME,
  mode: 0,
  ownerUid: 0,
  ownerGid: 0,
  linkTarget: '',
}

const DownloadBackupFileResponseShape: Shape = {
  file: { maybe: () => BackupFileShape },
  data: '',
  isComplete: false,
}

const AssignBackupResponseShape: Shape = {
  backup: { maybe: () => BackupShape },
  effects: { maybe: () => EffectsShape },
}

const DeleteBackupResponseShape: Shape = {
  backup: { maybe: () => BackupShape },
}

const CreateBackupTargetResponseShape: Shape = {
  backupTarget: { maybe: () => BackupTargetShape },
}

const BackupTargetShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => BackupTargetSpecShape,
  status: () => BackupTargetStatusShape,
}

const BackupTargetSpecShape: Shape = {
  location: '',
  region: '',
  bandwidthBytesPerSecond: 0,
  maxJobsPerNode: 0,
  readOnly: false,
}

const BackupTargetStatusShape: Shape = {
  phase: { after: 'BACKUP_TARGET_PHASE_' },
  message: '',
  scanning: false,
  scannedAt: { maybe: TIME },
  writeError: { maybe: '' },
  otherWriter: { maybe: '' },
  fullyReadAt: { maybe: TIME },
  localTo: { maybe: '' },
}

const UpdateBackupTargetResponseShape: Shape = {
  backupTarget: { maybe: () => BackupTargetShape },
}

const SetBackupTargetSecretsResponseShape: Shape = {
  backupTarget: { maybe: () => BackupTargetShape },
}

const ScanBackupTargetResponseShape: Shape = {
  backupTarget: { maybe: () => BackupTargetShape },
}

const ListBackupTargetsResponseShape: Shape = {
  backupTargets: [() => BackupTargetShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetBackupTargetResponseShape: Shape = {
  backupTarget: { maybe: () => BackupTargetShape },
}

const WatchBackupTargetsResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  backupTarget: { maybe: () => BackupTargetShape },
  resourceVersion: 0,
}

const DeleteBackupTargetResponseShape: Shape = {
  backupTarget: { maybe: () => BackupTargetShape },
  effects: { maybe: () => EffectsShape },
}

const CreateBridgeResponseShape: Shape = {
  bridge: { maybe: () => BridgeShape },
}

const BridgeShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => BridgeSpecShape,
  status: () => BridgeStatusShape,
}

const BridgeSpecShape: Shape = {
  node: '',
  ports: [''],
  datapath: { after: 'BRIDGE_DATAPATH_', unset: 'System' },
  bonds: { maybe: [() => BridgeBondShape] },
  accessVlans: { maybe: { mapOf: 0 } },
  mtuBytes: { maybe: 0 },
  trial: { maybe: false },
}

const BridgeBondShape: Shape = {
  name: '',
  links: [''],
  mode: { after: 'BOND_MODE_', unset: 'ActiveBackup' },
  lacp: { after: 'LACP_MODE_', unset: 'Off' },
}

const BridgeStatusShape: Shape = {
  phase: { after: 'BRIDGE_PHASE_' },
  message: '',
  noCarrier: { maybe: false },
  noDefaultRoute: { maybe: false },
}

const UpdateBridgeResponseShape: Shape = {
  bridge: { maybe: () => BridgeShape },
}

const ListBridgesResponseShape: Shape = {
  bridges: [() => BridgeShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetBridgeResponseShape: Shape = {
  bridge: { maybe: () => BridgeShape },
}

const WatchBridgesResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  bridge: { maybe: () => BridgeShape },
  resourceVersion: 0,
}

const DeleteBridgeResponseShape: Shape = {
  bridge: { maybe: () => BridgeShape },
}

const CreateScheduleResponseShape: Shape = {
  schedule: { maybe: () => ScheduleShape },
  effects: { maybe: () => EffectsShape },
}

const ScheduleShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => ScheduleSpecShape,
  status: () => ScheduleStatusShape,
}

const ScheduleSpecShape: Shape = {
  action: { after: 'SCHEDULE_ACTION_', unset: 'Backup' },
  cron: '',
  timeZone: '',
  sources: { after: 'SCHEDULE_SOURCES_', unset: 'All' },
  selector: '',
  sourceTenants: [''],
  target: '',
  keepLast: 0,
  keepDaily: 0,
  keepWeekly: 0,
  keepMonthly: 0,
  suspended: false,
  keepDeletedDays: { maybe: 0 },
}

const ScheduleStatusShape: Shape = {
  nextRunAt: { maybe: TIME },
  currentRun: { maybe: () => ScheduleRunShape },
  lastRun: { maybe: () => ScheduleRunShape },
  lastSuccessAt: { maybe: TIME },
  sourceCount: 0,
  expiredCount: 0,
  heldCount: { maybe: 0 },
}

const ScheduleRunShape: Shape = {
  sequence: 0,
  startedAt: TIME,
  finishedAt: { maybe: TIME },
  succeeded: 0,
  failed: 0,
  skipped: 0,
  failures: [() => ScheduleFailureShape],
}

const ScheduleFailureShape: Shape = {
  subject: '',
  message: '',
  retryAt: { maybe: TIME },
}

const UpdateScheduleResponseShape: Shape = {
  schedule: { maybe: () => ScheduleShape },
}

const ListSchedulesResponseShape: Shape = {
  schedules: [() => ScheduleShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetScheduleResponseShape: Shape = {
  schedule: { maybe: () => ScheduleShape },
}

const WatchSchedulesResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  schedule: { maybe: () => ScheduleShape },
  resourceVersion: 0,
}

const RunScheduleResponseShape: Shape = {
  schedule: { maybe: () => ScheduleShape },
}

const ListBackupCoverageResponseShape: Shape = {
  sources: [() => BackupCoverageShape],
  nextPageToken: '',
  summary: { maybe: () => BackupSummaryShape },
}

const BackupCoverageShape: Shape = {
  subject: '',
  tenant: '',
  backupCount: 0,
  lastBackupAt: { maybe: TIME },
  lastRestoreAt: { maybe: TIME },
  scheduled: false,
  overdue: false,
  unavailableCount: { maybe: 0 },
  lastFullReadAt: { maybe: TIME },
  specOnly: { maybe: false },
}

const BackupSummaryShape: Shape = {
  sources: 0,
  missing: 0,
  overdue: 0,
  untested: 0,
  lastBackupAt: { maybe: TIME },
  lastRestoreAt: { maybe: TIME },
}

const DeleteScheduleResponseShape: Shape = {
  schedule: { maybe: () => ScheduleShape },
}

const GetClusterStatusResponseShape: Shape = {
  status: { maybe: () => ClusterStatusShape },
}

const ClusterStatusShape: Shape = {
  clusterId: '',
  version: '',
  storeEngine: '',
  revision: 0,
  storeSizeBytes: 0,
  servingSince: TIME,
  startMs: 0,
  counts: { mapOf: 0 },
  caExpiresAt: TIME,
  lastBackupAt: { maybe: TIME },
  controllers: [() => ControllerStatusShape],
  storeMembers: [() => StoreMemberShape],
  leader: '',
  coordinators: [() => CoordinatorMemberShape],
  recordForm: 0,
  findings: { maybe: [() => FindingShape] },
  backups: { maybe: () => BackupSummaryShape },
  missingCoordinators: { maybe: [() => CoordinatorMemberShape] },
  failureTolerance: { maybe: () => FailureToleranceShape },
  shutdown: { maybe: () => ClusterShutdownShape },
  archive: { maybe: () => ArchiveStatusShape },
}

const ControllerStatusShape: Shape = {
  name: '',
  passes: 0,
  lastStartedAt: { maybe: TIME },
  lastDurationMs: 0,
  lastError: '',
}

const StoreMemberShape: Shape = {
  endpoint: '',
  version: '',
  leader: false,
  sizeBytes: 0,
  problem: '',
  node: { maybe: '' },
  quotaBytes: { maybe: 0 },
}

const CoordinatorMemberShape: Shape = {
  address: '',
  version: '',
  revision: 0,
  recordForm: 0,
  node: { maybe: '' },
}

const FindingShape: Shape = {
  reason: '',
  urgency: { after: 'URGENCY_' },
  summary: '',
  effect: '',
  subjects: [''],
  count: 0,
  since: { maybe: TIME },
  command: '',
  causedBy: { maybe: '' },
}

const FailureToleranceShape: Shape = {
  data: () => ToleranceShape,
  vms: () => ToleranceShape,
  controlPlane: () => ToleranceShape,
  kubernetes: { maybe: () => ToleranceShape },
  gateways: { maybe: () => ToleranceShape },
  apps: { maybe: () => ToleranceShape },
  commonCauses: { maybe: () => ToleranceShape },
}

const ToleranceShape: Shape = {
  outcome: { after: 'FAILURE_OUTCOME_' },
  gaps: [() => ToleranceGapShape],
}

const ToleranceGapShape: Shape = {
  reason: '',
  problem: '',
  remedy: '',
  subjects: [''],
  count: 0,
}

const ClusterShutdownShape: Shape = {
  requestedAt: TIME,
  pending: [''],
}

const ArchiveStatusShape: Shape = {
  recoverable: false,
  problem: '',
  keepers: [() => ArchiveKeeperShape],
}

const ArchiveKeeperShape: Shape = {
  node: '',
  phase: { after: 'ARCHIVE_KEEPER_PHASE_' },
  sizeBytes: 0,
  message: '',
}

const ForgetCoordinatorResponseShape: Shape = {
}

const ShutDownClusterResponseShape: Shape = {
  vmCount: 0,
}

const StartClusterResponseShape: Shape = {
  vms: [''],
}

const GetDifferencesResponseShape: Shape = {
  report: { maybe: () => DifferenceReportShape },
}

const DifferenceReportShape: Shape = {
  id: '',
  onHold: false,
  aheadNodes: [''],
  missingNodes: [''],
  differences: [() => StateDifferenceShape],
}

const StateDifferenceShape: Shape = {
  subject: '',
  found: '',
  outcome: '',
}

const AcceptDifferencesResponseShape: Shape = {
  report: { maybe: () => DifferenceReportShape },
}

const VerifyClusterResponseShape: Shape = {
  violations: [() => ViolationShape],
  recordsChecked: 0,
  resourceVersion: 0,
}

const ViolationShape: Shape = {
  rule: '',
  subject: '',
  message: '',
}

const ReportViolationsResponseShape: Shape = {
}

const BackupClusterResponseShape: Shape = {
  data: '',
  resourceVersion: 0,
}

const RevealArchiveKeyResponseShape: Shape = {
  key: '',
}

const CreateJoinTokenResponseShape: Shape = {
  token: '',
  joinToken: { maybe: () => JoinTokenShape },
}

const JoinTokenShape: Shape = {
  id: '',
  expiresAt: TIME,
  usesLeft: { maybe: 0 },
  node: '',
}

const ListJoinTokensResponseShape: Shape = {
  joinTokens: [() => JoinTokenShape],
}

const DeleteJoinTokenResponseShape: Shape = {
}

const GetCaBundleResponseShape: Shape = {
  bundlePem: '',
}

const GetCaStatusResponseShape: Shape = {
  status: { maybe: () => CaStatusShape },
}

const CaStatusShape: Shape = {
  stage: { after: 'CA_STAGE_' },
  current: () => CaCertificateShape,
  next: { maybe: () => CaCertificateShape },
  pendingNodes: [() => CaPendingNodeShape],
  pendingClients: [() => CaPendingClientShape],
  needsBackup: false,
  revokedNodes: [''],
}

const CaCertificateShape: Shape = {
  fingerprint: '',
  expiresAt: TIME,
}

const CaPendingNodeShape: Shape = {
  name: '',
  reason: '',
  progressing: false,
  online: false,
}

const CaPendingClientShape: Shape = {
  tokenId: '',
  user: '',
  reason: '',
}

const RotateCaResponseShape: Shape = {
  status: { maybe: () => CaStatusShape },
}

const RetireCaResponseShape: Shape = {
  status: { maybe: () => CaStatusShape },
  joinTokenIds: [''],
}

const RevokeNodeCertificateResponseShape: Shape = {
}

const CreateUserTokenResponseShape: Shape = {
  token: '',
  userToken: { maybe: () => UserTokenShape },
}

const UserTokenShape: Shape = {
  id: '',
  user: '',
  role: { after: 'ROLE_', called: { ROLE_ADMIN: 'admin', ROLE_VIEWER: 'viewer', ROLE_KUBERNETES: 'kubernetes', ROLE_FENCER: 'fencer', ROLE_OPERATOR: 'operator' } },
  createdAt: TIME,
  expiresAt: { maybe: TIME },
  tenant: { maybe: '' },
  parentId: { maybe: '' },
  oidcSubject: { maybe: '' },
}

const ListUserTokensResponseShape: Shape = {
  userTokens: [() => UserTokenShape],
}

const DeleteUserTokenResponseShape: Shape = {
}

const GetIdentityResponseShape: Shape = {
  user: '',
  role: { after: 'ROLE_', called: { ROLE_ADMIN: 'admin', ROLE_VIEWER: 'viewer', ROLE_KUBERNETES: 'kubernetes', ROLE_FENCER: 'fencer', ROLE_OPERATOR: 'operator' } },
  tenant: { maybe: '' },
  methods: [''],
  userToken: { maybe: () => UserTokenShape },
  readOnlyReason: { maybe: '' },
}

const CreateSignInCodeResponseShape: Shape = {
  code: '',
  expiresAt: { maybe: TIME },
}

const SignInResponseShape: Shape = {
  expiresAt: { maybe: TIME },
}

const SignOutResponseShape: Shape = {
}

const WatchChangesResponseShape: Shape = {
  resourceVersion: 0,
  kinds: [''],
}

const OpenConsoleResponseShape: Shape = {
  console: '',
  output: '',
}

const OpenDisplayResponseShape: Shape = {
  console: '',
  output: '',
  migrated: false,
}

const OpenSshResponseShape: Shape = {
  console: '',
  output: '',
}

const WriteConsoleResponseShape: Shape = {
}

const CaptureScreenResponseShape: Shape = {
  png: '',
}

const ListDisksResponseShape: Shape = {
  disks: [() => DiskShape],
  nextPageToken: '',
}

const DiskShape: Shape = {
  node: '',
  disk: () => PhysicalDiskShape,
  health: { maybe: () => PartHealthShape },
  reading: { maybe: () => DiskReadingShape },
  pool: '',
  pullBlockers: [''],
  locateUntil: { maybe: TIME },
  poolClosed: { maybe: '' },
}

const LocateDiskResponseShape: Shape = {
  task: '',
  disk: { maybe: () => DiskShape },
}

const WipeDiskResponseShape: Shape = {
  task: '',
  disk: { maybe: () => DiskShape },
}

const DrainDiskResponseShape: Shape = {
  pool: '',
  operation: '',
  steps: [() => DrainStepShape],
  blockers: [() => DrainBlockerShape],
  copyBytes: 0,
  deletions: { maybe: () => DeletionsShape },
}

const RestoreDiskResponseShape: Shape = {
}

const AdoptDiskResponseShape: Shape = {
  disk: { maybe: () => DiskShape },
  action: '',
}

const GetDiskTaskResponseShape: Shape = {
  phase: { after: 'DISK_TASK_PHASE_' },
  message: '',
}

const ListEventsResponseShape: Shape = {
  events: [() => EventShape],
  lastSequence: 0,
  firstSequence: { maybe: 0 },
}

const EventShape: Shape = {
  sequence: 0,
  time: TIME,
  type: { after: 'EVENT_TYPE_' },
  reason: '',
  subject: '',
  message: '',
  actor: '',
  count: { maybe: 0 },
  firstTime: { maybe: TIME },
}

const WatchEventsResponseShape: Shape = {
  event: { maybe: () => EventShape },
}

const CreateFloatingIpResponseShape: Shape = {
  floatingIp: { maybe: () => FloatingIpShape },
  effects: { maybe: () => EffectsShape },
}

const FloatingIpShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => FloatingIpSpecShape,
  status: () => FloatingIpStatusShape,
}

const FloatingIpSpecShape: Shape = {
  network: '',
  address: '',
  virtualMachine: '',
  internalNetwork: { maybe: '' },
}

const FloatingIpStatusShape: Shape = {
  address: '',
  phase: { after: 'FLOATING_IP_PHASE_' },
  message: '',
  internalAddress: '',
  internalNetwork: { maybe: '' },
}

const UpdateFloatingIpResponseShape: Shape = {
  floatingIp: { maybe: () => FloatingIpShape },
  effects: { maybe: () => EffectsShape },
}

const ListFloatingIpsResponseShape: Shape = {
  floatingIps: [() => FloatingIpShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetFloatingIpResponseShape: Shape = {
  floatingIp: { maybe: () => FloatingIpShape },
}

const WatchFloatingIpsResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  floatingIp: { maybe: () => FloatingIpShape },
  resourceVersion: 0,
}

const DeleteFloatingIpResponseShape: Shape = {
  effects: { maybe: () => EffectsShape },
}

const CreateHardwareProfileResponseShape: Shape = {
  hardwareProfile: { maybe: () => HardwareProfileShape },
}

const HardwareProfileShape: Shape = {
  meta: { maybe: () => ObjectMetaShape },
  spec: { maybe: PLAIN },
}

const UpdateHardwareProfileResponseShape: Shape = {
  hardwareProfile: { maybe: () => HardwareProfileShape },
}

const ListHardwareProfilesResponseShape: Shape = {
  hardwareProfiles: [() => HardwareProfileShape],
  nextPageToken: '',
  resourceVersion: 0,
  library: [() => HardwareProfileShape],
  totalSize: { maybe: 0 },
}

const GetHardwareProfileResponseShape: Shape = {
  hardwareProfile: { maybe: () => HardwareProfileShape },
}

const WatchHardwareProfilesResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  hardwareProfile: { maybe: () => HardwareProfileShape },
  resourceVersion: 0,
}

const DeleteHardwareProfileResponseShape: Shape = {
}

const CreateImageResponseShape: Shape = {
  image: { maybe: () => ImageShape },
  effects: { maybe: () => EffectsShape },
}

const ImageShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => ImageSpecShape,
  status: () => ImageStatusShape,
}

const ImageSpecShape: Shape = {
  url: '',
  sha256: '',
  sha512: '',
  maxSizeBytes: { maybe: 0 },
  volume: { maybe: '' },
  private: { maybe: false },
  catalog: { maybe: '' },
}

const ImageStatusShape: Shape = {
  phase: { after: 'IMAGE_PHASE_' },
  message: '',
  sizeBytes: 0,
  format: '',
  node: '',
  copies: [() => ImageCopyShape],
  compression: { maybe: '' },
  fileBytes: { maybe: 0 },
  quotaBytes: { maybe: 0 },
  sha256: { maybe: '' },
}

const ImageCopyShape: Shape = {
  volume: '',
  written: false,
  message: '',
}

const UpdateImageResponseShape: Shape = {
  image: { maybe: () => ImageShape },
}

const UploadImageFileResponseShape: Shape = {
  receivedBytes: 0,
  sha256: '',
}

const ListImagesResponseShape: Shape = {
  images: [() => ImageShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetImageResponseShape: Shape = {
  image: { maybe: () => ImageShape },
}

const WatchImagesResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  image: { maybe: () => ImageShape },
  resourceVersion: 0,
}

const DeleteImageResponseShape: Shape = {
  image: { maybe: () => ImageShape },
}

const CreateSecurityGroupResponseShape: Shape = {
  securityGroup: { maybe: () => SecurityGroupShape },
  effects: { maybe: () => EffectsShape },
}

const SecurityGroupShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => SecurityGroupSpecShape,
  status: () => SecurityGroupStatusShape,
}

const SecurityGroupSpecShape: Shape = {
  machineSelector: '',
  rules: [() => SecurityRuleShape],
}

const SecurityRuleShape: Shape = {
  direction: { after: 'TRAFFIC_DIRECTION_', unset: 'Ingress' },
  protocol: { after: 'TRAFFIC_PROTOCOL_', unset: 'Any' },
  fromPort: 0,
  toPort: 0,
  cidrs: [''],
  groups: [''],
}

const SecurityGroupStatusShape: Shape = {
  machineCount: 0,
}

const UpdateSecurityGroupResponseShape: Shape = {
  securityGroup: { maybe: () => SecurityGroupShape },
  effects: { maybe: () => EffectsShape },
}

const ListSecurityGroupsResponseShape: Shape = {
  securityGroups: [() => SecurityGroupShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetSecurityGroupResponseShape: Shape = {
  securityGroup: { maybe: () => SecurityGroupShape },
}

const WatchSecurityGroupsResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  securityGroup: { maybe: () => SecurityGroupShape },
  resourceVersion: 0,
}

const DeleteSecurityGroupResponseShape: Shape = {
  securityGroup: { maybe: () => SecurityGroupShape },
  effects: { maybe: () => EffectsShape },
}

const CreateLoadBalancerResponseShape: Shape = {
  loadBalancer: { maybe: () => LoadBalancerShape },
  effects: { maybe: () => EffectsShape },
}

const LoadBalancerShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => LoadBalancerSpecShape,
  status: () => LoadBalancerStatusShape,
}

const LoadBalancerSpecShape: Shape = {
  router: '',
  network: '',
  address: '',
  machineSelector: '',
  ports: [() => LoadBalancerPortShape],
  unchecked: false,
  ipv6: { maybe: false },
}

const LoadBalancerPortShape: Shape = {
  protocol: { after: 'TRAFFIC_PROTOCOL_', unset: 'Any' },
  port: 0,
  targetPort: 0,
}

const LoadBalancerStatusShape: Shape = {
  address: '',
  machines: [() => LoadBalancerMachineShape],
}

const LoadBalancerMachineShape: Shape = {
  name: '',
  address: '',
  message: '',
}

const UpdateLoadBalancerResponseShape: Shape = {
  loadBalancer: { maybe: () => LoadBalancerShape },
  effects: { maybe: () => EffectsShape },
}

const ListLoadBalancersResponseShape: Shape = {
  loadBalancers: [() => LoadBalancerShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetLoadBalancerResponseShape: Shape = {
  loadBalancer: { maybe: () => LoadBalancerShape },
}

const WatchLoadBalancersResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  loadBalancer: { maybe: () => LoadBalancerShape },
  resourceVersion: 0,
}

const DeleteLoadBalancerResponseShape: Shape = {
  loadBalancer: { maybe: () => LoadBalancerShape },
  effects: { maybe: () => EffectsShape },
}

const CreateNetworkResponseShape: Shape = {
  network: { maybe: () => NetworkShape },
  effects: { maybe: () => EffectsShape },
}

const NetworkShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => NetworkSpecShape,
  status: () => NetworkStatusShape,
}

const NetworkSpecShape: Shape = {
  kind: { after: 'NETWORK_KIND_', unset: 'Geneve' },
  vni: 0,
  vlanId: 0,
  physicalNetwork: '',
  bridgeMappings: [() => BridgeMappingShape],
  subnets: [() => SubnetShape],
  mtuBytes: 0,
  allowSpoofing: false,
  isolatePorts: false,
  sharedWithChildren: false,
  domain: { maybe: '' },
  metadata: { maybe: false },
  shareNames: { maybe: false },
  routedRanges: { maybe: [''] },
  bgp: { maybe: () => BgpSettingsShape },
  ipv6From: { maybe: '' },
  slaac: { maybe: false },
  routersOnly: { maybe: false },
}

const BridgeMappingShape: Shape = {
  nodeSelector: '',
  bridge: '',
}

const SubnetShape: Shape = {
  cidr: '',
  gateway: '',
  excludedRanges: [''],
  dhcp: { maybe: () => DhcpOptionsShape },
}

const DhcpOptionsShape: Shape = {
  leaseSeconds: 0,
  dnsServers: [''],
  searchDomains: [''],
  ntpServers: [''],
  routes: [() => RouteShape],
}

const RouteShape: Shape = {
  destination: '',
  nextHop: '',
}

const BgpSettingsShape: Shape = {
  asn: 0,
  peers: [() => BgpPeerShape],
  nodeSelector: '',
  bfd: false,
  multihop: false,
}

const BgpPeerShape: Shape = {
  address: '',
  asn: 0,
}

const NetworkStatusShape: Shape = {
  phase: { after: 'NETWORK_PHASE_' },
  conditions: [() => ConditionShape],
  vni: 0,
  vlanId: 0,
  mtuBytes: 0,
  nodes: [() => NetworkNodeShape],
  reachableNodeCount: 0,
  portCount: 0,
  subnets: [() => SubnetUsageShape],
  routedRanges: { maybe: [() => SubnetUsageShape] },
  bgpSpeakers: { maybe: [() => BgpSpeakerShape] },
  hasBgpPassword: { maybe: false },
}

const NetworkNodeShape: Shape = {
  node: '',
  bridge: '',
  ready: false,
  message: '',
}

const SubnetUsageShape: Shape = {
  cidr: '',
  totalAddresses: 0,
  usedAddresses: 0,
}

const BgpSpeakerShape: Shape = {
  node: '',
  announcing: false,
  message: '',
  addresses: { maybe: [''] },
}

const ListNetworksResponseShape: Shape = {
  networks: [() => NetworkShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetNetworkResponseShape: Shape = {
  network: { maybe: () => NetworkShape },
}

const WatchNetworksResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  network: { maybe: () => NetworkShape },
  resourceVersion: 0,
}

const UpdateNetworkResponseShape: Shape = {
  network: { maybe: () => NetworkShape },
  effects: { maybe: () => EffectsShape },
}

const SetNetworkSecretsResponseShape: Shape = {
  network: { maybe: () => NetworkShape },
}

const DeleteNetworkResponseShape: Shape = {
  network: { maybe: () => NetworkShape },
}

const ListNetworkPortsResponseShape: Shape = {
  ports: [() => NetworkPortShape],
  nextPageToken: '',
  resourceVersion: 0,
}

const NetworkPortShape: Shape = {
  virtualMachine: '',
  interface: '',
  node: '',
  macAddress: '',
  ipAddresses: [''],
  id: { maybe: '' },
  reading: { maybe: () => PortReadingShape },
}

const TracePacketsResponseShape: Shape = {
  arrives: false,
  steps: [() => TraceStepShape],
}

const TraceStepShape: Shape = {
  subject: '',
  passes: false,
  message: '',
}

const CreateNotificationTargetResponseShape: Shape = {
  notificationTarget: { maybe: () => NotificationTargetShape },
}

const NotificationTargetShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => NotificationTargetSpecShape,
  status: () => NotificationTargetStatusShape,
}

const NotificationTargetSpecShape: Shape = {
  url: '',
  sender: '',
  recipients: [''],
  username: '',
  plaintext: false,
  urgentOnly: false,
  groupSeconds: 0,
  heartbeatSeconds: 0,
  format: { maybe: { after: 'NOTIFICATION_FORMAT_', unset: 'Generic' } },
}

const NotificationTargetStatusShape: Shape = {
  deliveredAt: { maybe: TIME },
  error: '',
  queued: 0,
  dropped: 0,
  signed: false,
  retryAt: { maybe: TIME },
}

const UpdateNotificationTargetResponseShape: Shape = {
  notificationTarget: { maybe: () => NotificationTargetShape },
}

const SetNotificationTargetSecretsResponseShape: Shape = {
  notificationTarget: { maybe: () => NotificationTargetShape },
}

const TestNotificationTargetResponseShape: Shape = {
  notificationTarget: { maybe: () => NotificationTargetShape },
}

const ListNotificationTargetsResponseShape: Shape = {
  notificationTargets: [() => NotificationTargetShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetNotificationTargetResponseShape: Shape = {
  notificationTarget: { maybe: () => NotificationTargetShape },
}

const WatchNotificationTargetsResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  notificationTarget: { maybe: () => NotificationTargetShape },
  resourceVersion: 0,
}

const DeleteNotificationTargetResponseShape: Shape = {
  notificationTarget: { maybe: () => NotificationTargetShape },
}

const GetOidcSettingsResponseShape: Shape = {
  settings: { maybe: () => OidcSettingsShape },
  hasClientSecret: false,
  sessions: 0,
}

const OidcSettingsShape: Shape = {
  issuer: '',
  clientId: '',
  issuerCaPem: '',
  scopes: [''],
  usernameClaim: '',
  groupsClaim: '',
  groups: [() => OidcGroupShape],
  sessionSeconds: 0,
}

const OidcGroupShape: Shape = {
  name: '',
  role: { after: 'ROLE_', called: { ROLE_ADMIN: 'admin', ROLE_VIEWER: 'viewer', ROLE_KUBERNETES: 'kubernetes', ROLE_FENCER: 'fencer', ROLE_OPERATOR: 'operator' } },
  tenant: '',
}

const SetOidcSettingsResponseShape: Shape = {
  settings: { maybe: () => OidcSettingsShape },
  endedSessions: 0,
}

const DeleteOidcSettingsResponseShape: Shape = {
  endedSessions: 0,
}

const GetSignInOptionsResponseShape: Shape = {
  oidc: false,
}

const BeginBrowserSignInResponseShape: Shape = {
  authorizationUrl: '',
  flowToken: '',
}

const FinishBrowserSignInResponseShape: Shape = {
  userToken: { maybe: () => UserTokenShape },
}

const BeginDeviceSignInResponseShape: Shape = {
  verificationUrl: '',
  userCode: '',
  flowToken: '',
  intervalSeconds: 0,
  validForSeconds: 0,
}

const FinishDeviceSignInResponseShape: Shape = {
  token: '',
  userToken: { maybe: () => UserTokenShape },
  slowDown: false,
  groups: [() => OidcGroupShape],
}

const ListOperationsResponseShape: Shape = {
  operations: [() => OperationShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const OperationShape: Shape = {
  meta: () => ObjectMetaShape,
  kind: { after: 'OPERATION_KIND_' },
  subject: '',
  phase: { after: 'OPERATION_PHASE_' },
  progressPercent: 0,
  message: '',
  finishedAt: { maybe: TIME },
  waiting: { maybe: () => OperationWaitShape },
  startedBy: { maybe: '' },
}

const OperationWaitShape: Shape = {
  reason: '',
  node: '',
  since: TIME,
  remedy: '',
  stalled: false,
}

const GetOperationResponseShape: Shape = {
  operation: { maybe: () => OperationShape },
}

const WatchOperationsResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  operation: { maybe: () => OperationShape },
  resourceVersion: 0,
}

const CancelOperationResponseShape: Shape = {
  operation: { maybe: () => OperationShape },
  deletions: { maybe: () => DeletionsShape },
}

const ExplainVolumeResponseShape: Shape = {
  report: { maybe: () => PlacementReportShape },
  whyNot: { maybe: () => WhyNotShape },
}

const WhyNotShape: Shape = {
  verdict: () => NodeVerdictShape,
  filters: [() => FilterResultShape],
  summary: '',
}

const FilterResultShape: Shape = {
  filter: '',
  passed: false,
  reason: '',
}

const ExplainVirtualMachineResponseShape: Shape = {
  report: { maybe: () => PlacementReportShape },
  whyNot: { maybe: () => WhyNotShape },
}

const GetCapacityResponseShape: Shape = {
  flavors: [() => FlavorCapacityShape],
  resourceVersion: 0,
}

const FlavorCapacityShape: Shape = {
  flavor: '',
  now: () => CapacityCountShape,
  withNodeLoss: () => CapacityCountShape,
  withDomainLoss: () => CapacityCountShape,
  domains: [() => DomainCapacityShape],
}

const CapacityCountShape: Shape = {
  count: 0,
  upperBound: 0,
  bindingResource: '',
  summary: '',
}

const DomainCapacityShape: Shape = {
  domain: '',
  capacity: () => CapacityCountShape,
}

const WhatIfResponseShape: Shape = {
  results: [() => WhatIfResultShape],
  resourceVersion: 0,
}

const WhatIfResultShape: Shape = {
  summary: '',
  impacts: [() => ImpactShape],
  impactCounts: [() => ImpactCountShape],
  shortages: [() => ShortageShape],
  moves: [() => MoveShape],
  moveCount: 0,
  copiedBytes: 0,
  brokenGuarantees: [() => GuaranteeCheckShape],
  report: { maybe: () => PlacementReportShape },
  forecast: { maybe: () => ToleranceShape },
}

const ImpactShape: Shape = {
  subject: '',
  kind: { after: 'IMPACT_KIND_' },
  reason: '',
}

const ImpactCountShape: Shape = {
  kind: { after: 'IMPACT_KIND_' },
  count: 0,
}

const ShortageShape: Shape = {
  resource: '',
  where: '',
  missing: 0,
}

const MoveShape: Shape = {
  number: 0,
  kind: { after: 'MOVE_KIND_' },
  subject: '',
  fromNode: '',
  fromPool: '',
  toNode: '',
  toPool: '',
  copiedBytes: 0,
  gain: 0,
  reason: '',
  after: [0],
}

const GuaranteeCheckShape: Shape = {
  guarantee: () => GuaranteeShape,
  domains: [''],
  holds: false,
  summary: '',
  breaks: [() => ImpactShape],
  breakCount: 0,
  shortages: [() => ShortageShape],
  manualFailoverCount: { maybe: 0 },
  unprotectedCount: { maybe: 0 },
  unreplicatedCount: { maybe: 0 },
  forecast: { maybe: () => ToleranceShape },
}

const GuaranteeShape: Shape = {
  failureDomain: '',
  losses: 1,
  mode: { after: 'GUARANTEE_MODE_', unset: 'Off' },
}

const VerifyGuaranteesResponseShape: Shape = {
  allHold: false,
  checks: [() => GuaranteeCheckShape],
  resourceVersion: 0,
}

const PlanRebalanceResponseShape: Shape = {
  plan: { maybe: () => RebalancePlanShape },
}

const RebalancePlanShape: Shape = {
  id: '',
  objective: { after: 'REBALANCE_OBJECTIVE_', unset: 'Spread' },
  moves: [() => MoveShape],
  copiedBytes: 0,
  imbalanceBefore: 0,
  imbalanceAfter: 0,
  summary: '',
  resourceVersion: 0,
  expiresAt: { maybe: TIME },
}

const ApplyRebalanceResponseShape: Shape = {
  rebalance: { maybe: () => RebalanceShape },
  deletions: { maybe: () => DeletionsShape },
}

const RebalanceShape: Shape = {
  operation: '',
  plan: () => RebalancePlanShape,
  phase: { after: 'REBALANCE_PHASE_' },
  limits: () => RebalanceLimitsShape,
  moves: [() => MoveStatusShape],
}

const RebalanceLimitsShape: Shape = {
  movesPerNode: 0,
  movesPerDomain: 0,
  failureDomain: '',
  bandwidthBytesPerSecond: 0,
  windows: [() => BandwidthWindowShape],
}

const BandwidthWindowShape: Shape = {
  startMinute: 0,
  endMinute: 0,
  bandwidthBytesPerSecond: 0,
}

const MoveStatusShape: Shape = {
  number: 0,
  phase: { after: 'MOVE_PHASE_' },
  copiedBytes: 0,
  message: '',
}

const GetRebalanceResponseShape: Shape = {
  rebalance: { maybe: () => RebalanceShape },
}

const PauseRebalanceResponseShape: Shape = {
  rebalance: { maybe: () => RebalanceShape },
}

const ResumeRebalanceResponseShape: Shape = {
  rebalance: { maybe: () => RebalanceShape },
}

const GetPolicyResponseShape: Shape = {
  policy: { maybe: () => PlacementPolicyShape },
}

const PlacementPolicyShape: Shape = {
  scope: { after: 'POLICY_SCOPE_', unset: 'Cluster' },
  name: '',
  version: 0,
  updatedAt: { maybe: TIME },
  weights: { mapOf: 0 },
  guarantees: [() => GuaranteeShape],
  cpuOvercommitPercent: { maybe: 0 },
  minFreeDataPercent: { maybe: 0 },
  minFreeMetadataPercent: { maybe: 0 },
  maxWearPercent: { maybe: 0 },
  missingLabelAction: { maybe: { after: 'MISSING_LABEL_ACTION_' } },
  rebalanceLimits: { maybe: () => RebalanceLimitsShape },
}

const SetPolicyResponseShape: Shape = {
  policy: { maybe: () => PlacementPolicyShape },
  brokenGuarantees: [() => GuaranteeCheckShape],
}

const UpdateLabelsResponseShape: Shape = {
  labels: { mapOf: '' },
  resourceVersion: 0,
  effects: { maybe: () => EffectsShape },
}

const GetResourceReadingsResponseShape: Shape = {
  series: [() => ReadingSeriesShape],
  intervalSeconds: 0,
}

const CheckSpecResponseShape: Shape = {
  spec: { maybe: PLAIN },
}

const CheckChangesResponseShape: Shape = {
  refusals: [() => RefusedCallShape],
  effects: { maybe: () => EffectsShape },
}

const RefusedCallShape: Shape = {
  index: 0,
  code: 0,
  error: '',
  details: [''],
  reason: '',
  placementReport: { maybe: () => PlacementReportShape },
  tentative: false,
}

const CreateRouterResponseShape: Shape = {
  router: { maybe: () => RouterShape },
  effects: { maybe: () => EffectsShape },
}

const RouterShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => RouterSpecShape,
  status: () => RouterStatusShape,
}

const RouterSpecShape: Shape = {
  networks: [''],
  exit: { maybe: () => RouterExitShape },
  peers: { maybe: [''] },
  routes: { maybe: [() => StaticRouteShape] },
}

const RouterExitShape: Shape = {
  network: '',
  keepSources: false,
  floatingAddresses: [() => FloatingAddressShape],
}

const FloatingAddressShape: Shape = {
  virtualMachine: '',
  address: '',
}

const StaticRouteShape: Shape = {
  destination: '',
  virtualMachine: '',
}

const RouterStatusShape: Shape = {
  phase: { after: 'NETWORK_PHASE_' },
  message: '',
  exitNode: '',
  exitAddress: '',
  floatingAddresses: [() => FloatingAddressShape],
  connectedPeers: { maybe: [''] },
  exitIpv6Address: { maybe: '' },
  upstreamRoutes: { maybe: [() => RouteShape] },
  usesBgp: { maybe: false },
}

const UpdateRouterResponseShape: Shape = {
  router: { maybe: () => RouterShape },
  effects: { maybe: () => EffectsShape },
}

const ListRoutersResponseShape: Shape = {
  routers: [() => RouterShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetRouterResponseShape: Shape = {
  router: { maybe: () => RouterShape },
}

const WatchRoutersResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  router: { maybe: () => RouterShape },
  resourceVersion: 0,
}

const DeleteRouterResponseShape: Shape = {
  router: { maybe: () => RouterShape },
  effects: { maybe: () => EffectsShape },
}

const GetSettingsResponseShape: Shape = {
  settings: [() => SettingShape],
  tenantEgress: { maybe: () => TenantEgressShape },
}

const SettingShape: Shape = {
  name: '',
  value: '',
  defaultValue: '',
  description: '',
  accepts: '',
  choices: [''],
}

const TenantEgressShape: Shape = {
  blocked: [''],
  allowed: [() => AllowedDestinationShape],
}

const AllowedDestinationShape: Shape = {
  cidr: '',
  port: 0,
}

const CheckSettingsResponseShape: Shape = {
  settings: [() => SettingShape],
}

const UpdateSettingsResponseShape: Shape = {
  settings: [() => SettingShape],
}

const CreateSshKeyResponseShape: Shape = {
  sshKey: { maybe: () => SshKeyShape },
  effects: { maybe: () => EffectsShape },
}

const SshKeyShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => SshKeySpecShape,
  status: () => SshKeyStatusShape,
}

const SshKeySpecShape: Shape = {
  publicKey: '',
}

const SshKeyStatusShape: Shape = {
  fingerprint: '',
}

const UpdateSshKeyResponseShape: Shape = {
  sshKey: { maybe: () => SshKeyShape },
}

const ListSshKeysResponseShape: Shape = {
  sshKeys: [() => SshKeyShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetSshKeyResponseShape: Shape = {
  sshKey: { maybe: () => SshKeyShape },
}

const WatchSshKeysResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  sshKey: { maybe: () => SshKeyShape },
  resourceVersion: 0,
}

const DeleteSshKeyResponseShape: Shape = {
  sshKey: { maybe: () => SshKeyShape },
}

const CreateTenantResponseShape: Shape = {
  tenant: { maybe: () => TenantShape },
  effects: { maybe: () => EffectsShape },
}

const TenantShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => TenantSpecShape,
  status: () => TenantStatusShape,
}

const TenantSpecShape: Shape = {
  parent: '',
  quota: () => TenantResourcesShape,
  isolationLevel: { maybe: { after: 'ISOLATION_LEVEL_' } },
  nodeSelector: '',
  allowedStorageClasses: [''],
  maxPriority: { maybe: 0 },
  interfaceLimitBitsPerSecond: { maybe: 0 },
}

const TenantResourcesShape: Shape = {
  cpuMillis: { maybe: 0 },
  memoryBytes: { maybe: 0 },
  storageBytes: { maybe: 0 },
  classStorageBytes: { mapOf: 0 },
  snapshotBytes: { maybe: 0 },
  virtualMachines: { maybe: 0 },
  volumes: { maybe: 0 },
  snapshots: { maybe: 0 },
  networks: { maybe: 0 },
  devices: { mapOf: 0 },
  extended: { mapOf: 0 },
  outsideAddresses: { maybe: 0 },
  backupBytes: { maybe: 0 },
  routedPrefixes: { maybe: 0 },
}

const TenantStatusShape: Shape = {
  phase: { after: 'TENANT_PHASE_' },
  conditions: [() => ConditionShape],
  ancestors: [''],
  used: () => TenantResourcesShape,
  usedInTree: () => TenantResourcesShape,
  reservedForChildren: () => TenantResourcesShape,
  available: () => TenantResourcesShape,
  isolationLevel: { after: 'ISOLATION_LEVEL_' },
  childCount: 0,
  kubernetesGrant: { maybe: () => KubernetesGrantShape },
  heldBack: { maybe: () => HeldBackShape },
  suspension: { maybe: () => TenantSuspensionShape },
}

const KubernetesGrantShape: Shape = {
  granted: () => TenantResourcesShape,
  used: () => TenantResourcesShape,
}

const HeldBackShape: Shape = {
  amounts: () => TenantResourcesShape,
  until: TIME,
}

const TenantSuspensionShape: Shape = {
  tenant: '',
  since: TIME,
  reason: '',
  stopVms: false,
}

const ListTenantsResponseShape: Shape = {
  tenants: [() => TenantShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetTenantResponseShape: Shape = {
  tenant: { maybe: () => TenantShape },
}

const WatchTenantsResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  tenant: { maybe: () => TenantShape },
  resourceVersion: 0,
}

const UpdateTenantResponseShape: Shape = {
  tenant: { maybe: () => TenantShape },
  effects: { maybe: () => EffectsShape },
}

const DeleteTenantResponseShape: Shape = {
  tenant: { maybe: () => TenantShape },
  operation: '',
  deletionPlan: { maybe: () => TenantDeletionPlanShape },
}

const TenantDeletionPlanShape: Shape = {
  resources: [''],
  resourceCount: 0,
  keptBackupCount: 0,
}

const SuspendTenantResponseShape: Shape = {
  tenant: { maybe: () => TenantShape },
  unaffectedVms: [''],
  effects: { maybe: () => EffectsShape },
}

const ResumeTenantResponseShape: Shape = {
  tenant: { maybe: () => TenantShape },
}

const GrantQuotaResponseShape: Shape = {
  limits: { maybe: () => TenantResourcesShape },
}

const ListTenantUsageResponseShape: Shape = {
  usage: [() => TenantUsageShape],
  nextPageToken: '',
}

const TenantUsageShape: Shape = {
  tenant: '',
  day: '',
  cpuHours: 0,
  memoryGibHours: 0,
  storageGibHours: { mapOf: 0 },
  snapshotGibHours: 0,
  deviceHours: { mapOf: 0 },
  externalAddressHours: { maybe: 0 },
  backupGibHours: { maybe: 0 },
  sentBytes: { maybe: 0 },
  receivedBytes: { maybe: 0 },
  externalSentBytes: { maybe: 0 },
  externalReceivedBytes: { maybe: 0 },
  app: { maybe: '' },
}

const CreateVmSnapshotResponseShape: Shape = {
  vmSnapshot: { maybe: () => VmSnapshotShape },
  operation: '',
  effects: { maybe: () => EffectsShape },
}

const VmSnapshotShape: Shape = {
  meta: () => ObjectMetaShape,
  spec: () => VmSnapshotSpecShape,
  status: () => VmSnapshotStatusShape,
}

const VmSnapshotSpecShape: Shape = {
  virtualMachine: '',
}

const VmSnapshotStatusShape: Shape = {
  phase: { after: 'SNAPSHOT_PHASE_' },
  message: '',
  disks: [() => VmSnapshotDiskShape],
  sizeBytes: 0,
  vmUid: '',
  vmSpec: () => VirtualMachineSpecShape,
  machineType: { maybe: '' },
}

const VmSnapshotDiskShape: Shape = {
  name: '',
  volume: '',
  snapshot: '',
}

const ListVmSnapshotsResponseShape: Shape = {
  vmSnapshots: [() => VmSnapshotShape],
  nextPageToken: '',
  resourceVersion: 0,
  totalSize: { maybe: 0 },
}

const GetVmSnapshotResponseShape: Shape = {
  vmSnapshot: { maybe: () => VmSnapshotShape },
}

const WatchVmSnapshotsResponseShape: Shape = {
  type: { after: 'WATCH_TYPE_' },
  vmSnapshot: { maybe: () => VmSnapshotShape },
  resourceVersion: 0,
}

const DeleteVmSnapshotResponseShape: Shape = {
  vmSnapshot: { maybe: () => VmSnapshotShape },
}
