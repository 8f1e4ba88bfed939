/** `keelson node unenroll`: remove a node from the cluster and uninstall its agent. */
import {
  ClusterServiceService,
  NodePhase,
  NodeServiceService,
  StoragePoolServiceService,
  VirtualMachineServiceService,
  VolumeServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import { type Client, listEvery } from '../../client/index.ts'
import { outcomeView } from '../../resource/index.ts'
import {
  agentSection,
  connectHost,
  listTaggedStorage,
  recordNode,
  refuseKubernetesNode,
  removeAgent,
  removeSetup,
  type SurveyedAgent,
  sshLoginFlags,
  surveyHost,
} from '../../servers/index.ts'
import { argument, defineVerb, mutationFlags } from '../../verb/index.ts'
import { findNode } from './agent-health.ts'
import { addressOfNode } from './targets.ts'

const PATIENCE_MS = 120_000

/** `node unenroll`. */
export const unenroll = defineVerb({
  name: 'unenroll',
  summary: 'remove a node from the cluster and uninstall its agent',
  description:
    'Fails while the node has volumes, pools or VMs, including orphaned ones. Removes all of ' +
    "the agent's files; Debian packages stay installed.",
  args: { name: argument('name of the node', 'node') },
  flags: { ...sshLoginFlags, ...mutationFlags },
  examples: ['node unenroll n7 --dry-run', 'node unenroll n7'],
  async run({ args: { name }, flags, session }) {
    const { clock, signal } = session.terminal
    const client = await session.client()
    await refuseUsed(client, name)
    refuseKubernetesNode(await findNode(client, name))

    const { status } = await client.call(ClusterServiceService.getClusterStatus, {})
    const host = await connectHost(session, await addressOfNode(session, name), flags)
    try {
      const found = await surveyHost(host, [agentSection])
      requireExpectedNode(found.agent, name, status?.clusterId ?? '')

      const things = await listTaggedStorage(host)
      if (things.length > 0) {
        throw new KeelsonError('FAILED_PRECONDITION', `node ${name} still holds cluster data`, {
          reason: 'in-use',
          details: things,
        })
      }

      if (flags.dryRun) {
        return session.print(outcomeView(`node/${name}`, 'would be taken out', { name }))
      }

      await removeAgent(host)
      await removeSetup(host)
    } finally {
      host.close()
    }

    // The coordinator removes no node that may still be online, and needs seconds to be sure.
    const deadline = clock.now() + (session.givenTimeoutMs ?? PATIENCE_MS)
    for (;;) {
      const node = await findNode(client, name)
      if (node === undefined) break

      if (node.status?.phase !== NodePhase.NODE_PHASE_ONLINE || clock.now() > deadline) {
        const request = { name, dryRun: false, lost: false, acceptDataLoss: false }
        await client.call(NodeServiceService.deleteNode, request)
        break
      }

      session.progress.show(`node/${name}: waiting for it to go offline`)
      await sleep(clock, 500, signal)
    }

    session.progress.clear()
    await recordNode(session.terminal, name)
    await session.print(outcomeView(`node/${name}`, 'removed; its agent is uninstalled', { name }))
  },
})

/**
 * Throws FAILED_PRECONDITION if the SSH host is a different node. An unenrolled host passes,
 * because an interrupted command may have removed its agent.
 */
export function requireExpectedNode(found: SurveyedAgent, name: string, clusterId: string): void {
  const isOurs = found.clusterId === clusterId
  if (found.node === '' || (found.node === name && isOurs)) return

  const other = isOurs ? found.node : `${found.node} of another cluster, ${found.clusterId}`
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the server at the SSH address of node "${name}" is ${other}`,
    {
      details: [`run keelson node add --agent-only ssh://… to update the address of ${name}`],
    },
  )
}

/** Throws FAILED_PRECONDITION with counts of the resources on the node. */
async function refuseUsed(client: Client, node: string): Promise<void> {
  const [volumes, vms, pools] = await Promise.all([
    listEvery(client, VolumeServiceService.listVolumes, { node }, (page) => page.volumes),
    listEvery(
      client,
      VirtualMachineServiceService.listVirtualMachines,
      { node },
      (page) => page.virtualMachines,
    ),
    listEvery(
      client,
      StoragePoolServiceService.listStoragePools,
      { node },
      (page) => page.storagePools,
    ),
  ])

  const counts = [`${volumes.length} volumes`, `${vms.length} VMs`, `${pools.length} pools`]
  if (counts.every((count) => count.startsWith('0 '))) return
  throw new KeelsonError('FAILED_PRECONDITION', `${node} has ${counts.join(', ')}`, {
    reason: 'in-use',
    details: [`move them first: keelson node drain ${node}; then delete its pools`],
  })
}
