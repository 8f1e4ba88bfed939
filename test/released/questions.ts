/**
 * A request for every call there is, about the cluster of `make-cluster`, as JSON of proto3. They
 * are asked in this order; one that needs what an earlier answer has is a function of the answers
 * so far. What can be tried is tried only.
 */

/** An answer as JSON; of a stream its messages up to the first bookmark. */
// biome-ignore lint/suspicious/noExplicitAny: whatever a version answers.
export type Answer = any
/** Answers by call. */
export type Answers = Readonly<Record<string, Answer>>

const dryRun = true
const size = (gibibytes: number) => String(gibibytes * 2 ** 30)
const domains = [{ failureDomain: 'rack', losses: 1, mode: 'GUARANTEE_MODE_WARN' }]
const machine = { compute: { vcpus: 2, memoryBytes: size(4) } }
const flavor = { name: 'small', virtualMachine: machine }
const disk = { node: 'sim-a-01', disk: 'sdb' }
const operation = (kind: string) => (answers: Answers) =>
  answers.ListOperations.operations.find((one: Answer) => one.kind === kind).meta.name

const hostOf = (volume: string) => (answers: Answers) =>
  answers.ListVolumes.volumes.find((one: Answer) => one.meta.name === volume).status.replicas[0]
    .node

/** Requests by call. */
export const QUESTIONS: Readonly<Record<string, object | ((answers: Answers) => object)>> = {
  GetClusterStatus: {},
  VerifyCluster: {},
  ListNodes: {},
  GetNode: { name: 'sim-a-01' },
  WatchNodes: {},
  GetNodeHardware: { node: 'sim-a-01' },
  GetHardwareHistory: { node: 'sim-a-01' },
  GetReadings: { node: 'sim-a-01' },
  ListDisks: {},
  ListEvents: { pageSize: 1_000 },
  WatchEvents: { afterSequence: '1' },
  ListHardwareProfiles: {},
  GetHardwareProfile: { name: 'generic-x86' },
  WatchHardwareProfiles: {},
  ListBridges: {},
  WatchBridges: {},
  ListOperations: {},
  GetOperation: (answers) => ({ name: operation('OPERATION_KIND_REBALANCE')(answers) }),
  WatchOperations: {},
  GetReplicationSettings: {},
  ListResyncs: {},
  ListStoragePools: {},
  GetStoragePool: { name: 'fast', node: 'sim-a-01' },
  WatchStoragePools: {},
  ListImages: {},
  WatchImages: {},
  ListStorageClasses: {},
  GetStorageClass: { name: 'gold' },
  WatchStorageClasses: {},
  ListVolumes: {},
  GetVolume: { name: 'pair' },
  WatchVolumes: {},
  ListSnapshots: {},
  GetSnapshot: { name: 'monday' },
  WatchSnapshots: {},
  ListVirtualMachines: {},
  GetVirtualMachine: { name: 'web' },
  WatchVirtualMachines: {},
  GetPolicy: { scope: 'POLICY_SCOPE_CLUSTER' },
  GetRebalance: (answers) => ({ operation: operation('OPERATION_KIND_REBALANCE')(answers) }),
  ListJoinTokens: {},
  ListUserTokens: {},
  BackupCluster: {},
  ListAppKinds: {},
  GetAppKind: { kind: 'Postgres' },
  ListApps: {},
  GetApp: { kind: 'Postgres', namespace: 'tenant-shop', name: 'db' },
  ApplyApp: { kind: 'Postgres', namespace: 'tenant-shop', name: 'db', spec: '{}', dryRun },
  DeleteApp: { kind: 'Postgres', namespace: 'tenant-shop', name: 'db', dryRun },
  GetAppSecret: { kind: 'Postgres', namespace: 'tenant-shop', name: 'db', secret: 'db' },
  ListBundleComponents: {},

  ExplainVolume: { name: 'pair', full: true },
  ExplainVirtualMachine: { name: 'web', full: true },
  GetCapacity: { flavors: [flavor], failureDomain: 'rack' },
  WhatIf: { steps: [{ failNode: 'sim-a-01' }], full: true },
  VerifyGuarantees: { guarantees: domains, full: true },
  CheckReboot: { name: 'sim-a-01' },
  PlanMaintenance: { names: ['sim-a-01', 'sim-b-01'] },

  UpdateNode: { name: 'sim-a-01', setLabels: { a: 'b' }, schedulable: false, dryRun },
  GetResourceReadings: { kind: 'volume', name: 'pair' },
  UpdateLabels: { kind: 'volume', name: 'pair', setLabels: { a: 'b' }, dryRun },
  DeleteNode: { name: 'sim-c-02', lost: true, dryRun },
  ConfirmNodeOff: { name: 'sim-c-02', reason: 'no power', dryRun },
  DrainNode: { name: 'sim-a-02', dryRun },
  ReportViolations: { violations: [] },
  ReportPodUse: { name: 'sim-a-02', podUse: { cpuMillis: 100, memoryBytes: 1024 } },
  ReportEviction: { name: 'sim-a-02', podsLeft: 1 },
  RestoreNode: { name: 'sim-a-02', dryRun },
  LocateDisk: { ...disk, periodSeconds: 60 },
  GetDiskTask: ({ LocateDisk }) => ({ node: disk.node, task: LocateDisk.task }),
  WipeDisk: { ...disk, dryRun },
  DrainDisk: { ...disk, dryRun },
  RestoreDisk: { ...disk, dryRun },
  AdoptDisk: { ...disk, pool: 'fast', dryRun },
  CreateHardwareProfile: { name: 'rack', spec: { description: 'of a rack' } },
  UpdateHardwareProfile: { name: 'generic-x86', spec: { description: 'another' }, dryRun },
  DeleteHardwareProfile: { name: 'rack', dryRun },
  UpdateReplicationSettings: { resyncsPerNode: 4, dryRun },
  UpdateResync: { volume: 'pair', paused: true, dryRun },
  CreateStoragePool: {
    name: 'more',
    spec: { node: 'sim-a-01', kind: 'STORAGE_POOL_KIND_FILE', path: '/more' },
  },
  DeleteStoragePool: { name: 'more', node: 'sim-a-01', dryRun },
  RestoreStoragePool: { name: 'slow', node: 'sim-a-01', dryRun },
  CreateStorageClass: { name: 'silver', spec: { replicas: 2 }, dryRun },
  UpdateStorageClass: { name: 'plain', spec: { replicas: 2 }, dryRun },
  DeleteStorageClass: { name: 'plain', dryRun },
  CreateBridge: { name: 'br0', spec: { node: 'sim-a-01', ports: ['eth1'] } },
  GetBridge: { name: 'br0' },
  UpdateBridge: { name: 'br0', spec: { node: 'sim-a-01' }, dryRun },
  DeleteBridge: { name: 'br0', dryRun },
  CreateVolume: { name: 'next', spec: { sizeBytes: size(1), replicas: 2 }, dryRun },
  BatchCreateVolumes: {
    requests: [{ name: 'next', spec: { sizeBytes: size(1), replicas: 1 }, dryRun }],
  },
  ResizeVolume: { name: 'pair', sizeBytes: size(20), dryRun },
  MoveReplica: (answers) => ({ volume: 'bulk-3', fromNode: hostOf('bulk-3')(answers), dryRun }),
  DeleteVolume: { name: 'old', dryRun },
  AttachVolume: (answers) => ({ volume: 'trio', node: hostOf('trio')(answers), dryRun }),
  DetachVolume: { volume: 'pair', node: 'sim-a-01', dryRun },
  AddReplica: { volume: 'bulk-3', dryRun },
  RemoveReplica: (answers) => ({ volume: 'bulk-3', node: hostOf('bulk-3')(answers), dryRun }),
  VerifyVolume: { volume: 'pair', dryRun },
  ResolveSplitBrain: { volume: 'pair', discardNode: 'sim-b-01', dryRun },
  CloneVolume: { volume: 'single', name: 'other', dryRun },
  CreateSnapshot: { name: 'tuesday', volume: 'single', dryRun },
  RestoreSnapshot: { snapshot: 'monday', volume: 'other', dryRun },
  DeleteSnapshot: { name: 'monday', dryRun },
  CreateSnapshotGroup: { name: 'group', volumes: ['pair', 'trio'], dryRun },
  RollbackSnapshot: { snapshot: 'monday', dryRun },
  CreateVirtualMachine: { name: 'next', spec: machine, dryRun },
  BatchCreateVirtualMachines: { requests: [{ name: 'next', spec: machine, dryRun }] },
  UpdateVirtualMachine: { name: 'web', setLabels: { a: 'b' }, dryRun },
  PowerVirtualMachine: { name: 'web', action: 'POWER_ACTION_RESTART', dryRun },
  MoveVirtualMachine: { name: 'web', dryRun },
  DeleteVirtualMachine: { name: 'web', dryRun },
  ReportVirtualMachine: { name: 'none' },
  PauseRebalance: (answers) => ({
    operation: operation('OPERATION_KIND_REBALANCE')(answers),
    dryRun,
  }),
  ResumeRebalance: (answers) => ({
    operation: operation('OPERATION_KIND_REBALANCE')(answers),
    dryRun,
  }),
  CancelOperation: (answers) => ({
    name: operation('OPERATION_KIND_REBALANCE')(answers),
  }),
  PlanRebalance: { objective: 'REBALANCE_OBJECTIVE_SPREAD' },
  ApplyRebalance: ({ PlanRebalance }) => ({ planId: PlanRebalance.plan?.id ?? 'none', dryRun }),
  SetPolicy: {
    policy: { scope: 'POLICY_SCOPE_TENANT', name: 'acme', guarantees: domains },
    dryRun,
  },
  CreateUserToken: { user: 'ada', role: 'ROLE_VIEWER', validForSeconds: '60' },
  DeleteUserToken: ({ CreateUserToken }) => ({ id: CreateUserToken.userToken?.id }),
  CreateJoinToken: { validForSeconds: '600' },
  DeleteJoinToken: ({ ListJoinTokens }) => ({ id: ListJoinTokens.joinTokens[0].id }),

  ListNetworks: {},
  GetNetwork: { name: 'green' },
  WatchNetworks: {},
  CreateNetwork: { name: 'green', spec: { kind: 'NETWORK_KIND_VXLAN' }, dryRun },
  UpdateNetwork: { name: 'green', dryRun },
  DeleteNetwork: { name: 'green', dryRun },
  ListNetworkPorts: { network: 'green' },
  ListTenants: {},
  GetTenant: { name: 'acme' },
  WatchTenants: {},
  CreateTenant: { name: 'acme', spec: {}, dryRun },
  UpdateTenant: { name: 'acme', dryRun },
  DeleteTenant: { name: 'acme', dryRun },
  GrantQuota: { tenant: 'acme' },
  ListTenantUsage: {},
}
