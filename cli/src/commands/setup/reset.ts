/** `keelson cluster reset`: undo an unfinished `cluster init`. It never deletes a user's volume. */
import {
  BridgeServiceService,
  DeleteBridgeRequest,
  DeleteNetworkRequest,
  DeleteRouterRequest,
  DeleteStoragePoolRequest,
  ListVirtualMachinesRequest,
  ListVolumesRequest,
  NetworkServiceService,
  RouterServiceService,
  SettingServiceService,
  StoragePoolServiceService,
  VirtualMachineServiceService,
  VolumeServiceService,
} from '@keelson/shared/api'
import { ifFound } from '@keelson/shared/errors'
import {
  checkAddresses,
  createReport,
  loginFlags,
  NAT_BRIDGE,
  onEachServer,
  openServers,
  type Report,
  recordNode,
  refuseFailures,
  removeAgent,
  removeSetup,
  removeStateBackups,
  requireConsent,
  retireServer,
  type Server,
  UPLINK_BRIDGE,
} from '../../servers/index.ts'
import { defineVerb, mutationFlags, restArguments, type Session, toggle } from '../../verb/index.ts'
import { waitForPool } from '../pool/wait.ts'
import { readCredentials, sessionFor, untilResolved } from './api-session.ts'
import { EXTERNAL_NETWORKS } from './networks.ts'
import { DEFAULT_NAME } from './nodes.ts'
import { deleteTestVolume, isTestVolume } from './verify.ts'

/** `cluster reset`. */
export const reset = defineVerb({
  name: 'reset',
  summary: 'undo an unfinished cluster init',
  description:
    "Removes the empty pools, the bridges and Keelson's services, and moves the cluster state " +
    'aside. Debian packages stay installed. Refuses a finished cluster, and one that has ' +
    'volumes or VMs.',
  args: { servers: restArguments('SSH addresses of the servers, including a witness') },
  flags: {
    ...loginFlags,
    force: toggle(
      'if a server or the quorum is lost: skip the cluster, and leave pools and bridges in place',
    ),
    yes: toggle('skip the confirmation prompt'),
    ...mutationFlags,
  },
  examples: ['cluster reset ssh://n1 ssh://n2 ssh://n3 --dry-run', 'cluster reset ssh://n1 --yes'],
  async run({ args, flags, session }) {
    using cleanup = new DisposableStack()
    const report = createReport()
    const all = await openServers(session, checkAddresses(args.servers), {
      login: flags,
      report,
      cleanup,
    })

    for (const server of all) checkResettable(server, all, flags.force, report)
    refuseFailures(report.problems)

    const servers = all.filter(({ survey }) => survey.record)
    const enrolled = servers.filter(({ survey }) => survey.agent.clusterId !== '' && !flags.force)
    const credentials = enrolled.length > 0 ? await readCredentials(servers) : undefined
    const api = credentials && sessionFor(session, credentials, cleanup)
    if (api) {
      await checkUnused(api, report)
    } else {
      for (const { name } of enrolled) report.fail(name, 'is enrolled; use keelson node unenroll')
    }

    refuseFailures(report.problems)

    const names = servers.map(({ name }) => name)
    if (!flags.dryRun && servers.length > 0) {
      await requireConsent(session, `Remove Keelson from ${names.join(', ')}?`, flags.yes)
      if (api) await deleteResources(api, enrolled)

      // All agents go first, so that a repeated reset needs no coordinator.
      await onEachServer(session, servers, ({ host }) => removeAgent(host))
      await onEachServer(session, servers, async ({ host, survey }) => {
        await removeStateBackups(host)
        if (survey.record?.server.role !== 'node') await retireServer(host)

        await removeSetup(host)
      })
      for (const name of names) await recordNode(session.terminal, name)
    }

    const outcome = flags.dryRun ? 'would be reset' : 'was reset'
    await session.print({
      json: { servers: names, dryRun: flags.dryRun },
      names: names.map((name) => `node/${name}`),
      human: () => names.map((name) => `${name} ${outcome}\n`).join('') || 'Nothing to reset.\n',
    })
  },
})

function checkResettable(
  { name, survey }: Server,
  all: readonly Server[],
  force: boolean,
  report: Report,
): void {
  const { record } = survey
  const isEnrolled = survey.agent.clusterId !== ''
  const isMember =
    isEnrolled || survey.controlPlane.isManaged || survey.controlPlane.clusterId !== ''

  const isFirstRun = record?.cluster !== undefined && !record.completedCluster
  const absent =
    record?.cluster?.members.filter((member) => !all.some((one) => one.name === member)) ?? []
  if (record?.isComplete || (isMember && !isFirstRun)) {
    report.fail(
      name,
      'belongs to a finished cluster; use keelson node unenroll or keelson cluster coordinator remove',
    )
  } else if (isEnrolled && absent.length > 0 && !force) {
    report.fail(name, `also list ${absent.join(', ')}, or pass --force if it is lost`)
  } else if (
    isEnrolled &&
    all.some((one) => ![survey.agent.clusterId, ''].includes(one.survey.agent.clusterId))
  ) {
    report.fail('', 'the servers belong to different clusters; reset one at a time')
  }
}

async function checkUnused(api: Session, report: Report): Promise<void> {
  const client = await api.client()
  const page = { pageSize: 5 }
  const { volumes } = await client.call(
    VolumeServiceService.listVolumes,
    ListVolumesRequest.fromPartial(page),
  )

  const { virtualMachines } = await client.call(
    VirtualMachineServiceService.listVirtualMachines,
    ListVirtualMachinesRequest.fromPartial(page),
  )

  for (const { meta } of volumes) {
    if (!isTestVolume(meta)) report.fail('', `the cluster has the volume "${meta?.name}"`)
  }

  for (const { meta } of virtualMachines) report.fail('', `the cluster has the VM "${meta?.name}"`)
}

/** The agents release the disks and interfaces, one node at a time. */
async function deleteResources(api: Session, servers: readonly Server[]): Promise<void> {
  const client = await api.client()
  const untilGone = (subject: string, remove: () => Promise<unknown>): Promise<void> =>
    untilResolved(api, async () => ((await ifFound(remove())) ? `${subject} is being deleted` : ''))

  await deleteTestVolume(api)
  await client.call(SettingServiceService.updateSettings, {
    values: { 'vm.network': '' },
    dryRun: false,
  })
  await untilGone('the router', () =>
    client.call(
      RouterServiceService.deleteRouter,
      DeleteRouterRequest.fromPartial({ name: DEFAULT_NAME }),
    ),
  )

  for (const name of [DEFAULT_NAME, ...Object.values(EXTERNAL_NETWORKS)]) {
    await untilGone(`network/${name}`, () =>
      client.call(NetworkServiceService.deleteNetwork, DeleteNetworkRequest.fromPartial({ name })),
    )
  }

  for (const { name: node } of servers) {
    for (const name of [NAT_BRIDGE, UPLINK_BRIDGE]) {
      await untilGone(`bridge/${node}/${name}`, () =>
        client.call(
          BridgeServiceService.deleteBridge,
          DeleteBridgeRequest.fromPartial({ name, node }),
        ),
      )
    }

    const request = DeleteStoragePoolRequest.fromPartial({ name: DEFAULT_NAME, node })
    const deleted = await ifFound(client.call(StoragePoolServiceService.deleteStoragePool, request))
    if (deleted?.storagePool) await waitForPool(api, deleted.storagePool, 'gone')
  }
}
