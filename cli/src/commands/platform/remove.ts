/** `keelson platform remove`: uninstall Kubernetes, and keep the volumes of its pods. */
import {
  NodeServiceService,
  VirtualMachineServiceService,
  type Volume,
  VolumeServiceService,
} from '@keelson/shared/api'
import { requestFor } from '@keelson/shared/contract'
import { errorChain, ifFound } from '@keelson/shared/errors'
import {
  EVICTS_LABEL,
  PLATFORM_READY_LABEL,
  PLATFORM_ROLE_LABEL,
  plural,
} from '@keelson/shared/model'
import { listEvery } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import {
  backUpKubernetes,
  createReport,
  establishedMember,
  forgetPlatform,
  leaveKubernetes,
  onEachServer,
  type PlatformPlan,
  type PlatformServer,
  type Report,
  recordedPlatform,
  refuseFailures,
  requireConsent,
  revokeLayerTokens,
  stopPlatformControllers,
  uninstallPlatform,
} from '../../servers/index.ts'
import { defineVerb, type Session, text, toggle, type Verb } from '../../verb/index.ts'
import { createLogins, loginFlags } from '../cluster/lifecycle/index.ts'
import { openNodes } from './cluster.ts'

/** Volumes that were created by hand and bound to a claim later have other names. */
const PROVISIONED = /(^|\/)pvc-[\da-f-]{36}$/

/** `platform remove`. */
export const remove: Verb = defineVerb({
  name: 'remove',
  summary: 'stop all pods and uninstall Kubernetes',
  description:
    "Keeps the pods' volumes, the tenants and all libvirt VMs, and saves a backup for " +
    '"platform install --restore". Repeat the command to resume it.',
  flags: {
    node: text('name', 'take only this drained node out of Kubernetes', { complete: 'node' }),
    deleteVolumes: toggle('also delete all volumes that were created for pods, with their data'),
    yes: toggle('skip the confirmation prompt'),
    ...loginFlags,
  },
  examples: ['platform remove --dry-run', 'platform remove --node n4', 'platform remove --yes'],
  async run({ flags, session }) {
    const { deleteVolumes, dryRun, node } = flags
    const isPartial = node !== undefined
    if (isPartial && deleteVolumes) throw usageError('--delete-volumes does not apply with --node')

    using logins = createLogins(session, flags)
    const report = createReport()

    // Any Kubernetes on a node without a record is not Keelson's.
    const all = (await openNodes(session, logins, report)).filter(({ survey }) => survey.record)
    const volumes = await listPodVolumes(session)
    if (isPartial) checkLeaving(node, all, volumes, report)

    refuseFailures(report.problems)

    const plan = recordedPlatform(all)
    const servers = all.filter(({ name }) => !isPartial || name === node)
    const nodes = servers.map(({ name }) => name)
    const names = volumes.map(({ meta }) => meta!.name)
    const deletedVolumes =
      plan && deleteVolumes ? names.filter((name) => PROVISIONED.test(name)) : []

    const keptVolumes = names.filter((name) => !deletedVolumes.includes(name))

    if (plan && !dryRun) {
      const loss = deleteVolumes ? ` and delete ${plural(deletedVolumes.length, 'volume')}` : ''
      await requireConsent(
        session,
        `Stop all pods on ${nodes.join(', ')}, remove Kubernetes${loss}?`,
        flags.yes,
      )

      if (isPartial) {
        await leaveKubernetes(
          session,
          servers[0]!,
          all.filter(({ name }) => name !== node),
          plan,
        )
      } else {
        await stopKubernetes(session, servers, plan)
      }

      await uninstall(session, servers, plan, deletedVolumes)
    }

    const was = dryRun ? 'would be' : 'was'
    const lines = [
      `Kubernetes ${was} removed from ${nodes.join(', ')}`,
      ...keptVolumes.map((name) => `volume/${name} is kept`),
      ...deletedVolumes.map((name) => `volume/${name} ${was} deleted`),
    ]

    await session.print({
      json: { nodes, keptVolumes, deletedVolumes, dryRun },
      names: nodes.map((name) => `node/${name}`),
      human: () => (plan ? `${lines.join('\n')}\n` : 'Nothing to remove.\n'),
    })
  },
})

function checkLeaving(
  name: string,
  all: readonly PlatformServer[],
  volumes: readonly Volume[],
  report: Report,
): void {
  const server = all.find((one) => one.name === name)
  if (!server) {
    report.fail(name, 'is not a node of Kubernetes')
  } else if (!establishedMember(all.filter((one) => one !== server))) {
    report.fail(
      name,
      'no other node has the control plane; omit --node to remove all of Kubernetes',
    )
  } else if (
    server.survey.record?.phase !== 'removing' &&
    volumes.some((one) => isAttachedOn(one, name))
  ) {
    report.fail(name, `its pods use volumes; first run keelson node drain ${name}`)
  }
}

function isAttachedOn({ status }: Volume, name: string): boolean {
  return status!.attachments.some(({ node }) => node === name)
}

async function stopKubernetes(
  session: Session,
  servers: readonly PlatformServer[],
  plan: PlatformPlan,
): Promise<void> {
  const member = establishedMember(servers)
  // A broken Kubernetes must be removable, and etcd's data is kept anyway.
  if (member && member.survey.record?.phase !== 'removing') {
    await backUpKubernetes(session, member, 'removal').catch((error) =>
      session.progress.warn(`no final backup was saved: ${errorChain(error)}`),
    )
  }

  await onEachServer(session, servers, (server) => stopPlatformControllers(server, plan))
}

async function uninstall(
  session: Session,
  servers: readonly PlatformServer[],
  plan: PlatformPlan,
  deletedVolumes: readonly string[],
): Promise<void> {
  await onEachServer(session, servers, async (server, { progress }) => {
    progress.note('stopping pods and removing Kubernetes')
    await uninstallPlatform(server, plan)
    await releaseNode(session, server.name)
  })

  const client = await session.client()
  const { deleteVolume } = VolumeServiceService
  for (const name of deletedVolumes) {
    await ifFound(client.call(deleteVolume, requestFor(deleteVolume, { name })))
  }

  await onEachServer(session, servers, forgetPlatform)
}

async function listPodVolumes(session: Session): Promise<Volume[]> {
  const client = await session.client()
  const volumes = await listEvery(
    client,
    VolumeServiceService.listVolumes,
    {},
    (page) => page.volumes,
  )

  const vms = await listEvery(
    client,
    VirtualMachineServiceService.listVirtualMachines,
    {},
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

  for (const volume of await listPodVolumes(session)) {
    if (isAttachedOn(volume, name)) {
      await client.call(
        detachVolume,
        requestFor(detachVolume, { volume: volume.meta!.name, node: name }),
      )
    }
  }

  await client.call(reportPodUse, requestFor(reportPodUse, { name }))

  // With these labels, drains and reboots would wait for Kubernetes.
  const removeLabels = [EVICTS_LABEL, PLATFORM_READY_LABEL, PLATFORM_ROLE_LABEL]
  await client.call(updateNode, requestFor(updateNode, { name, removeLabels }))
}
