/** The one place that keeps a cluster on hold from deciding anything. */
import { KeelsonError } from '@keelson/shared/errors'
import { isClusterOnHold, type StateView } from '../../../state/index.ts'
import type { Command } from '../../common/command.ts'

/** These let administrators and nodes in, and keep the status true. None moves or deletes data. */
const ALLOWED: ReadonlySet<Command['type']> = new Set<Command['type']>([
  'AcceptDifference',
  'CheckHistory',
  'ContinueWithoutNodes',
  'CreateJoinToken',
  'CreateOidcSession',
  'CreateUserToken',
  'DeleteJoinToken',
  'DeleteUserToken',
  'EnrollNode',
  'NoteRollback',
  'QueueNotification',
  'RecordBackup',
  'RecordHello',
  'RecordNodePower',
  'RecordNodeTrust',
  'RepeatRevocation',
  'ReportClone',
  'ReportNotificationDelivery',
  'RevokeNodeCertificate',
  'SetNodePhase',
  'SetRecordForms',
])

/** Raises FAILED_PRECONDITION, reason `on-hold`. Tenants read it, so it names no node. */
export function refuseWhileOnHold(state: StateView, { type }: Command): void {
  if (ALLOWED.has(type) || !isClusterOnHold(state)) return

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    'the cluster is on hold, because its state may be older than what its nodes have seen',
    {
      reason: 'on-hold',
      details: ['an administrator can see what it waits for: keelson cluster differences list'],
    },
  )
}
