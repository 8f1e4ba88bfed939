/** Checks and removes a server of a running control plane. */
import { ClusterServiceService, NodePhase } from '@keelson/shared/api'
import { errorChain, ifFound, KeelsonError } from '@keelson/shared/errors'
import { endpointOf } from '@keelson/shared/model'
import {
  API_PORT,
  orRetry,
  refuseKubernetesNode,
  removeServer,
  untilStatus,
  waitFor,
  whyNotRemove,
} from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'
import { updateContextServers } from './context-servers.ts'
import { type ControlPlane, type ListedServer, requireLogin, requireManaged } from './discovery.ts'
import { untilImageFilesCopied } from './image-files.ts'
import { reporter } from './prompts.ts'

/** The servers with this name, IP address or coordinator address. */
export function serversNamed({ listed }: ControlPlane, given: string): ListedServer[] {
  return listed.filter(({ address, apiAddress, name }) =>
    [name, address, apiAddress].includes(given),
  )
}

/** The error for a name that no server has. */
export function unknownServer({ listed }: ControlPlane, given: string): KeelsonError {
  return new KeelsonError('NOT_FOUND', `"${given}" is not part of the control plane`, {
    details: [`its servers are ${listed.map(({ name }) => name).join(', ')}`],
  })
}

/** Raises FAILED_PRECONDITION if the cluster needs the server. `force` accepts stranded nodes. */
export function checkLeaving(plane: ControlPlane, leaving: ListedServer, force: boolean): void {
  const etcd = requireManaged(plane)
  // A running coordinator must be stopped or reconfigured, so it must be reachable.
  for (const one of plane.listed) {
    if (plane.status.coordinators.some(({ address }) => address === one.apiAddress)) {
      requireLogin(one)
    }
  }

  const problem = whyNotRemove(etcd, leaving.address)
  if (problem) {
    throw new KeelsonError('FAILED_PRECONDITION', `cannot remove ${leaving.name}: ${problem}`)
  }

  // The Kubernetes layer runs from the coordinator's release. A failed member stays replaceable.
  if (etcd.healthy.some(({ address }) => address === leaving.address)) {
    refuseKubernetesNode(
      plane.nodes.find(({ meta }) => meta?.name === leaving.name),
      'control-plane',
    )
  }

  if (force || !leaving.server?.state.isCoordinatorRunning) return

  const staying = etcd.healthy.filter(
    ({ address, state }) => address !== leaving.address && state.isCoordinatorRunning,
  )

  const knownSince = Math.min(...staying.map(({ state }) => state.joinedAt))
  const stranded = plane.nodes.filter(
    ({ status }) =>
      status?.phase === NodePhase.NODE_PHASE_OFFLINE &&
      (status.offlineSince?.getTime() ?? 0) < knownSince,
  )
  if (stranded.length === 0) return

  const names = stranded.map(({ meta }) => meta?.name).join(', ')
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `cannot remove ${leaving.name}: offline nodes know no other coordinator: ${names}`,
    {
      details: [
        'bring them online, or pass --force and correct KEELSON_SERVER in their /etc/keelson/agent.env',
      ],
    },
  )
}

/** The lines of a plan that describe the removal. */
export function describeLeaving({ address, loginError, name, server }: ListedServer): string[] {
  return [
    `Remove ${name} (${address}) from the control plane. Its agent, VMs and volumes are not affected.`,
    server
      ? 'Its coordinator and etcd data are moved aside in /var/lib.'
      : `Nothing is uninstalled there: ${errorChain(loginError)}`,
  ]
}

/** Removes the server from etcd, the other coordinators' flags and the CLI context. */
export async function leave(
  session: Session,
  plane: ControlPlane,
  leaving: ListedServer,
): Promise<void> {
  const etcd = requireManaged(plane)
  const coordinators = etcd.healthy.filter(({ role }) => role === 'coordinator')
  const staying = coordinators.filter(({ address }) => address !== leaving.address)
  if (leaving.server?.state.isCoordinatorRunning && etcd.healthy.includes(leaving.server)) {
    await untilImageFilesCopied(session, leaving.server, staying)
  }

  await updateContextServers(
    session,
    staying.map(({ address }) => endpointOf(address, API_PORT)),
    leaving.apiAddress,
  )
  await removeServer(session, etcd, leaving, reporter(session))
}

/** Deletes a removed coordinator's record, once its lease has expired. */
export async function forget(
  session: Session,
  { apiAddress: address, name }: ListedServer,
): Promise<void> {
  await untilStatus(session, `the lease of ${name} to expire`, ({ coordinators }) =>
    coordinators.every((one) => one.address !== address),
  )

  const client = await session.client()
  if (address !== undefined) {
    await waitFor(session, 'a leader', async () => {
      await orRetry(
        ifFound(client.call(ClusterServiceService.forgetCoordinator, { address, dryRun: false })),
      )

      return true
    })
  }

  session.progress.note(
    `${name} still has the cluster's keys. If others can get at its disk, run "keelson cluster etcd-ca rotate" and "keelson cluster ca rotate".`,
  )
}
