/** `keelson platform remove`: uninstall Kubernetes, and keep the volumes of its pods. */
import {
  NodeServiceService,
  VirtualMachineServiceService,
  type Volume,
  VolumeServiceService,
} from '@keelson/shared/api'
import { requestFor } from '@keelson/shared/contract'
import { EVICTS_LABEL } from '@keelson/shared/model'
import {
  createReport,
  forgetPlatform,
  onEachServer,
  recordedPlatform,
  refuseFailures,
  requireConsent,
  revokeLayerTokens,
  stopPlatformControllers,
  uninstallPlatform,
} from '../../servers/index.ts'
import { defineVerb, type Session, toggle, type Verb } from '../../verb/index.ts'
import { createLogins, loginFlags } from '../cluster/lifecycle/index.ts'
import { listEvery, openNodes } from './cluster.ts'

/** `platform remove`. */
export const remove: Verb = defineVerb({
  name: 'remove',
  summary: 'stop all pods and uninstall Kubernetes',
  description:
    "Keeps the pods' volumes, the tenants and all libvirt VMs, and moves the data of Kubernetes' " +
    'etcd aside. A new installation starts without apps. Repeat the command to resume it.',
  flags: { yes: toggle('skip the confirmation prompt'), ...loginFlags },
  examples: ['platform remove --dry-run', 'platform remove --yes'],
  async run({ flags, session }) {
    using logins = createLogins(session, flags)
    const report = createReport()
    // Any Kubernetes on a node without a record is not Keelson's.
    const servers = (await openNodes(session, logins, report)).filter(({ survey }) => survey.record)
    refuseFailures(report.problems)

    const plan = recordedPlatform(servers)
    const nodes = servers.map(({ name }) => name)

    if (plan && !flags.dryRun) {
      await requireConsent(
        session,
        `Stop all apps, and remove Kubernetes from ${nodes.join(', ')}?`,
        flags.yes,
      )
      await onEachServer(session, servers, (server) => stopPlatformControllers(server, plan))
      await onEachServer(session, servers, async (server, { progress }) => {
        progress.note('stopping pods and removing Kubernetes')
        await uninstallPlatform(server, plan)
        await releaseNode(session, server.name)
        await forgetPlatform(server)
      })
    }

    const keptVolumes = (await listPodVolumes(session)).map(({ meta }) => meta!.name)
    const lines = [
      `Kubernetes ${flags.dryRun ? 'would be' : 'was'} removed from ${nodes.join(', ')}`,
      ...keptVolumes.map((name) => `volume/${name} is kept`),
    ]
    await session.print({
      json: { nodes, keptVolumes, dryRun: flags.dryRun },
      names: nodes.map((name) => `node/${name}`),
      human: () => (plan ? `${lines.join('\n')}\n` : 'Nothing to remove.\n'),
    })
  },
})

async function listPodVolumes(session: Session): Promise<Volume[]> {
  const volumes = await listEvery(session, VolumeServiceService.listVolumes, (page) => page.volumes)
  const vms = await listEvery(
    session,
    VirtualMachineServiceService.listVirtualMachines,
    (page) => page.virtualMachines,
  )

  // A claim's volume that has become a VM's disk must stay attached.
  const disks = new Set(vms.flatMap(({ status }) => status!.disks.map(({ volume }) => volume)))
  return volumes.filter(
    ({ meta }) => 'csi.keelson.io/claim-name' in meta!.labels && !disks.has(meta!.name),
  )
}

/** Withdraws what the layer has told the coordinator about a node. */
async function releaseNode(session: Session, name: string): Promise<void> {
  const client = await session.client()
  const { reportPodUse, updateNode } = NodeServiceService
  const { detachVolume } = VolumeServiceService

  await revokeLayerTokens(session, name)
  for (const { meta, status } of await listPodVolumes(session)) {
    if (status?.attachments.some(({ node }) => node === name))
      await client.call(detachVolume, requestFor(detachVolume, { volume: meta!.name, node: name }))
  }

  await client.call(reportPodUse, requestFor(reportPodUse, { name }))
  // With this label, a drain would wait for the layer to evict pods.
  await client.call(updateNode, requestFor(updateNode, { name, removeLabels: [EVICTS_LABEL] }))
}
