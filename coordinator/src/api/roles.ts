/**
 * RBAC: the methods that each role may call. Every user may read. `testdata/roles.txt` lists the
 * roles of every method.
 */
import type { Role } from '@keelson/shared/model'

/** Names of methods; a role that is not here may call all. */
const CHANGES: Readonly<Partial<Record<Role, ReadonlySet<string>>>> = {
  viewer: new Set(),
  operator: new Set([
    'PowerVirtualMachine',
    // Only to start and stop; see `vms/operator.ts`.
    'UpdateVirtualMachine',
    'CreateVmSnapshot',
    'CreateSnapshot',
    'CreateSnapshotGroup',
    'OpenConsole',
    'OpenDisplay',
    'OpenSsh',
    'WriteConsole',
    'CaptureScreen',
  ]),
  fencer: new Set(['ServeBmcs']),
  kubernetes: new Set([
    'CreateVolume',
    'BatchCreateVolumes',
    'ResizeVolume',
    'DeleteVolume',
    'CloneVolume',
    'AttachVolume',
    'DetachVolume',
    'CreateSnapshot',
    'CreateSnapshotGroup',
    'RestoreSnapshot',
    'DeleteSnapshot',
    'ConfirmNodeOff',
    'CreateTenant',
    'UpdateTenant',
    'DeleteTenant',
    'GrantQuota',
    'CreateVirtualMachine',
    'UpdateVirtualMachine',
    'MoveVirtualMachine',
    'DeleteVirtualMachine',
    'ReportVirtualMachine',
    'ReportKubeVirt',
    'ReportApp',
    'ReportAppRestores',
    'ReportEviction',
    'ReportFailures',
    'ReportPodUse',
    'ReportViolations',
    'UpdateLabels',
    'AnswerQuestions',
  ]),
}

/** Methods that change nothing and show no secrets, so that every user may call them. */
const READS = /^(Check|Explain|Get|List|Plan|Summarize|Verify|Watch)|^WhatIf$/
/** What begins like these and is something else. */
const NO_READS: ReadonlySet<string> = new Set([
  'GetAppSecret',
  'GetCaStatus',
  'ListJoinTokens',
  'ListUserTokens',
  'VerifyBackup',
  'VerifyVolume',
])

/** What every user may do to their own sign-in. */
const OWN: ReadonlySet<string> = new Set([
  'CreateSignInCode',
  'SignIn',
  'SignOut',
  'BeginBrowserSignIn',
  'FinishBrowserSignIn',
  'BeginDeviceSignIn',
  'FinishDeviceSignIn',
])

/** Whether a method changes nothing and shows no secret. */
export function isRead(method: string): boolean {
  return READS.test(method) && !NO_READS.has(method)
}

/** Whether the web console offers a method to a user. */
export function isOfferedInConsole(role: Role, method: string): boolean {
  // Its start and stop buttons depend on PowerVirtualMachine instead.
  if (role === 'operator' && method === 'UpdateVirtualMachine') return false
  return isRead(method) || OWN.has(method) || mayCall(role, method)
}

/** Prefixes of the label keys that a role may change. Unlisted roles may change any. */
export const ROLE_LABEL_PREFIXES: Readonly<Partial<Record<Role, string>>> = {
  kubernetes: 'csi.keelson.io/',
}

/** Whether the role may call a method that changes something, or shows secrets. */
export function mayCall(role: Role, method: string): boolean {
  return CHANGES[role]?.has(method) ?? true
}

/** The roles that may call a method. */
export function rolesFor(method: string): readonly Role[] {
  const roles: readonly Role[] = ['admin', 'operator', 'kubernetes', 'fencer', 'viewer']
  return roles.filter((role) => mayCall(role, method))
}
