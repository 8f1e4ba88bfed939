/** Keeps VMs behind NAT away from the etcd ports of a server that joins the control plane. */
import { BridgeServiceService, type Node } from '@keelson/shared/api'
import { errorChain } from '@keelson/shared/errors'
import { listEvery } from '../../../client/index.ts'
import { cidrContains } from '../../../resource/index.ts'
import { NAT_BRIDGE, protectSubnets } from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'
import type { Logins } from './logins.ts'
import type { NewServer } from './new-server.ts'

/**
 * Adds the server's subnet to the rules of the NAT nodes outside it. A failure is only a warning,
 * because etcd also requires a client certificate.
 */
export async function protectFromVms(
  session: Session,
  logins: Pick<Logins, 'connectNode'>,
  nodes: readonly Node[],
  { ipv4Subnet }: Pick<NewServer, 'ipv4Subnet'>,
): Promise<void> {
  if (ipv4Subnet === undefined) return

  const client = await session.client()
  const bridges = await listEvery(
    client,
    BridgeServiceService.listBridges,
    {},
    (page) => page.bridges,
  )

  for (const node of nodes) {
    const name = node.meta?.name
    const hasNat = bridges.some(
      ({ meta, spec }) => meta?.name === NAT_BRIDGE && spec?.node === name,
    )
    if (!hasNat || cidrContains(ipv4Subnet, node.status?.address ?? '')) continue

    try {
      await protectSubnets(await logins.connectNode(node), [ipv4Subnet])
    } catch (error) {
      session.terminal.signal.throwIfAborted()
      session.progress.warn(
        `${name}: ${errorChain(error)}; add ${ipv4Subnet} to /etc/keelson/nat.nft there, to keep VMs from etcd's ports`,
      )
    }
  }
}
