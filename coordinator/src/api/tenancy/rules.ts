/**
 * Defines which API methods a tenant may call. A method without a rule is denied, and a test names
 * it. `field-rules.ts` checks the fields of each request.
 */
import { ClusterStatus, type GetClusterStatusResponse } from '@keelson/shared/api'
import type { MethodAccess } from '../../kinds/index.ts'
import { guardAppWrite, guardExistingApp, guardKubeconfig } from './app-guards.ts'
import { DECLARED_METHODS } from './declarations.ts'
import type { RequestGuard } from './scope.ts'
import { guardDescendantTenant, guardNewTenant, guardUsageQuery } from './tenant-guards.ts'
import { guardPacketTrace } from './trace.ts'

/** Makes of a request what is carried out. */
type AnyHold = (...call: Parameters<RequestGuard<never>>) => unknown

/** A method that reads what the tenant sees. */
interface Seen {
  readonly reach: 'seen'
  /** For requests that name what is no record. */
  readonly hold?: AnyHold
  /** What of the answer is for tenants; absent for all of it. */
  readonly tell?: (answer: never) => unknown
}

/** A change that is carried out as its request is held, or each of its `requests` by itself. */
interface Held {
  readonly reach: 'held' | 'each'
  readonly hold?: AnyHold
  /** For a batch, the method whose requests it contains. */
  readonly itemMethod?: string
}

/** A tenant's access to a method: public, denied, or limited to its own resources. */
export type TenantMethodRule = 'open' | 'closed' | Seen | Held

const SEEN: TenantMethodRule = { reach: 'seen' }
const CHANGE: TenantMethodRule = { reach: 'held' }

/** A new object belongs to the caller's tenant unless the request names another. */
const withOwner: RequestGuard<{ readonly tenant: string }> = (request, { tenant }) => ({
  ...request,
  tenant: request.tenant || tenant,
})

const held = <Request>(hold: RequestGuard<Request>): TenantMethodRule => ({ reach: 'held', hold })

function ruleFor(access: MethodAccess): TenantMethodRule {
  if (typeof access === 'object') {
    return { reach: 'each', hold: withOwner, itemMethod: access.batchOf }
  }

  return { read: SEEN, change: CHANGE, create: held(withOwner), closed: 'closed' as const }[access]
}

/** Rules by method name. Tenant-owned kinds declare theirs in `tenancy`. */
export const RULES: Readonly<Record<string, TenantMethodRule>> = {
  ...Object.fromEntries([...DECLARED_METHODS].map(([method, access]) => [method, ruleFor(access)])),
  TracePackets: { reach: 'seen', hold: guardPacketTrace },

  // Tenants choose among the administrator's backup targets.
  ListBackupTargets: SEEN,
  GetBackupTarget: SEEN,
  WatchBackupTargets: SEEN,
  CreateBackupTarget: 'closed',
  UpdateBackupTarget: 'closed',
  SetBackupTargetSecrets: 'closed',
  ScanBackupTarget: 'closed',
  DeleteBackupTarget: 'closed',
  AssignBackup: 'closed',

  // Apps in Kubernetes. The Kubernetes layer also receives the tenant, and checks it again.
  ListAppKinds: SEEN,
  GetAppKind: SEEN,
  ListApps: SEEN,
  GetApp: { reach: 'seen', hold: guardExistingApp },
  ApplyApp: held(guardAppWrite),
  DeleteApp: held(guardExistingApp),
  GetAppSecret: held(guardExistingApp),
  CreateKubeconfig: held(guardKubeconfig),
  ListBundleComponents: 'closed',
  AnswerQuestions: 'closed',
  ReportApp: 'closed',
  ReportAppRestores: 'closed',
  ReportFailures: 'closed',

  // Tenants below the own one.
  CreateTenant: held(guardNewTenant),
  ListTenants: SEEN,
  GetTenant: SEEN,
  WatchTenants: SEEN,
  UpdateTenant: held(guardDescendantTenant),
  DeleteTenant: held(guardDescendantTenant),
  ListTenantUsage: { reach: 'seen', hold: guardUsageQuery },
  GrantQuota: 'closed',
  SuspendTenant: 'closed',
  ResumeTenant: 'closed',

  // What concerns all of these.
  UpdateLabels: CHANGE,
  GetResourceReadings: SEEN,
  CheckSpec: SEEN,
  // Each call in it passes the rule of its own method.
  CheckChanges: SEEN,
  ListOperations: SEEN,
  GetOperation: SEEN,
  WatchOperations: SEEN,
  // Those that the operator has begun, such as moves, look the same.
  CancelOperation: 'closed',
  ListAuditEntries: SEEN,
  ListEvents: SEEN,
  WatchEvents: SEEN,
  ListStorageClasses: SEEN,
  GetStorageClass: SEEN,
  WatchStorageClasses: SEEN,
  CreateStorageClass: 'closed',
  UpdateStorageClass: 'closed',
  DeleteStorageClass: 'closed',

  // The cluster: which one it is, that it answers, and how far it is.
  GetClusterStatus: { reach: 'seen', tell: statusForTenants },
  VerifyCluster: 'closed',
  ForgetCoordinator: 'closed',
  ShutDownCluster: 'closed',
  StartCluster: 'closed',
  GetDifferences: 'closed',
  AcceptDifferences: 'closed',
  ReportViolations: 'closed',
  BackupCluster: 'closed',
  RevealArchiveKey: 'closed',
  GetCaBundle: 'open',
  GetCaStatus: 'closed',
  RotateCa: 'closed',
  RetireCa: 'closed',
  RevokeNodeCertificate: 'closed',
  CreateJoinToken: 'closed',
  ListJoinTokens: 'closed',
  DeleteJoinToken: 'closed',
  CreateUserToken: 'closed',
  ListUserTokens: 'closed',
  DeleteUserToken: 'closed',
  WatchChanges: SEEN,

  // Who it is, in a browser too.
  GetIdentity: 'open',
  CreateSignInCode: 'open',
  SignIn: 'open',
  SignOut: 'open',
  GetSignInOptions: 'open',
  BeginBrowserSignIn: 'open',
  FinishBrowserSignIn: 'open',
  BeginDeviceSignIn: 'open',
  FinishDeviceSignIn: 'open',
  GetOidcSettings: 'closed',
  SetOidcSettings: 'closed',
  DeleteOidcSettings: 'closed',

  // Nodes and their hardware.
  ListNodes: 'closed',
  SummarizeNodes: 'closed',
  GetNode: 'closed',
  WatchNodes: 'closed',
  UpdateNode: 'closed',
  DeleteNode: 'closed',
  GetNodeHardware: 'closed',
  GetHardwareHistory: 'closed',
  GetReadings: 'closed',
  DrainNode: 'closed',
  ReportEviction: 'closed',
  ReportPodUse: 'closed',
  RestoreNode: 'closed',
  ConfirmNodeOff: 'closed',
  CheckNodePower: 'closed',
  SetNodePower: 'closed',
  ServeBmcs: 'closed',
  CheckReboot: 'closed',
  PlanMaintenance: 'closed',
  CreateHardwareProfile: 'closed',
  UpdateHardwareProfile: 'closed',
  ListHardwareProfiles: 'closed',
  GetHardwareProfile: 'closed',
  WatchHardwareProfiles: 'closed',
  DeleteHardwareProfile: 'closed',
  CreateStoragePool: 'closed',
  ListStoragePools: 'closed',
  GetStoragePool: 'closed',
  WatchStoragePools: 'closed',
  RestoreStoragePool: 'closed',
  SetStoragePoolOvercommit: 'closed',
  RevealRecoveryKey: 'closed',
  UnlockStoragePool: 'closed',
  DeleteStoragePool: 'closed',
  CreateBridge: 'closed',
  UpdateBridge: 'closed',
  ListBridges: 'closed',
  GetBridge: 'closed',
  WatchBridges: 'closed',
  DeleteBridge: 'closed',
  ListDisks: 'closed',
  LocateDisk: 'closed',
  WipeDisk: 'closed',
  DrainDisk: 'closed',
  RestoreDisk: 'closed',
  AdoptDisk: 'closed',
  GetDiskTask: 'closed',

  // Placement and replication: reports name the resources on each node.
  ExplainVolume: 'closed',
  ExplainVirtualMachine: 'closed',
  GetCapacity: 'closed',
  WhatIf: 'closed',
  VerifyGuarantees: 'closed',
  PlanRebalance: 'closed',
  ApplyRebalance: 'closed',
  GetRebalance: 'closed',
  PauseRebalance: 'closed',
  ResumeRebalance: 'closed',
  GetPolicy: 'closed',
  SetPolicy: 'closed',
  GetTransitEncryption: 'closed',
  SetTransitEncryption: 'closed',
  GetReplicationSettings: 'closed',
  UpdateReplicationSettings: 'closed',
  ListResyncs: 'closed',
  UpdateResync: 'closed',

  // Cluster settings.
  SetNetworkSecrets: 'closed',
  GetSettings: 'closed',
  CheckSettings: 'closed',
  UpdateSettings: 'closed',
  CreateNotificationTarget: 'closed',
  UpdateNotificationTarget: 'closed',
  SetNotificationTargetSecrets: 'closed',
  TestNotificationTarget: 'closed',
  ListNotificationTargets: 'closed',
  GetNotificationTarget: 'closed',
  WatchNotificationTargets: 'closed',
  DeleteNotificationTarget: 'closed',

  // Methods that need no token: an enrolling node has a join token, and the API schema is public.
  Enroll: 'open',
  RenewCertificate: 'closed',
  RenewExpiredCertificate: 'closed',
  ReportTrust: 'closed',
  Session: 'closed',
  ReadImageFile: 'closed',
  WriteExport: 'closed',
  PollImport: 'closed',
  PollStateFiles: 'closed',
  ReadUploadedFile: 'closed',
  ListReadingFiles: 'closed',
  ReadReadingFile: 'closed',
  ForwardSessions: 'closed',
  ServerReflectionInfo: 'open',
  Check: 'open',
  Watch: 'open',
}

/** Whether the token of a tenant may call a method at all. */
export function isForTenants(method: string): boolean {
  return (RULES[method] ?? 'closed') !== 'closed'
}

/** What a client needs: which cluster it speaks to, and how far that is. */
function statusForTenants({ status }: GetClusterStatusResponse): GetClusterStatusResponse {
  if (!status) return { status }

  const { clusterId, leader, revision, version } = status
  const own = Object.entries(status.counts).filter(([name]) =>
    /^(volumes|snapshots|vms|networks|tenants)\b/.test(name),
  )

  const counts = Object.fromEntries(own)
  return { status: ClusterStatus.fromPartial({ clusterId, counts, leader, revision, version }) }
}
