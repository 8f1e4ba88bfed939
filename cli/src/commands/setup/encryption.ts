/** Turns on encryption in transit for a new cluster, and waits for the tunnels of new nodes. */
import {
  ReplicationServiceService,
  SettingServiceService,
  TransitEncryptionPhase,
} from '@keelson/shared/api'
import type { Client } from '../../client/index.ts'
import type { InitPlan } from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { untilResolved } from './api-session.ts'

const { getTransitEncryption } = ReplicationServiceService

/** Call it before the nodes join, so that they never send plain text. */
export async function chooseEncryption(
  session: Session,
  { cluster: { transitEncryption }, previous }: InitPlan,
): Promise<void> {
  if (previous || !transitEncryption) return

  const client = await session.client()
  const values = { 'network.transit-encryption': transitEncryption }
  await client.call(SettingServiceService.updateSettings, { values, dryRun: false })
}

/** Whether the cluster's nodes have WireGuard tunnels. */
export async function hasTunnels(client: Client): Promise<boolean> {
  const { status } = await client.call(getTransitEncryption, {})
  return status?.phase !== TransitEncryptionPhase.TRANSIT_ENCRYPTION_PHASE_DISABLED
}

/** Returns once the node encrypts and reaches the online nodes, if the cluster encrypts. */
export async function untilEncrypting(session: Session, name: string): Promise<void> {
  const client = await session.client()
  await untilResolved(session, async () => {
    const { nodes = [], phase } = (await client.call(getTransitEncryption, {})).status ?? {}
    const isOn =
      phase === TransitEncryptionPhase.TRANSIT_ENCRYPTION_PHASE_ENABLING ||
      phase === TransitEncryptionPhase.TRANSIT_ENCRYPTION_PHASE_ENABLED
    if (!isOn) return ''

    const own = nodes.find(({ node }) => node === name)
    if (own?.problem) return `WireGuard: ${own.problem}`
    return own?.encrypted ? '' : 'the WireGuard tunnel is not ready'
  })
}
