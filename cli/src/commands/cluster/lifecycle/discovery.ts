/** Finds the servers of a running control plane, and logs in to them. */
import type { ClusterStatus, Node } from '@keelson/shared/api'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { hostOf } from '@keelson/shared/model'
import {
  type EtcdView,
  failedVoters,
  type InspectedServer,
  inspectServer,
  readEtcd,
  readStatus,
  sharesAuthority,
  sshUrl,
} from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'
import { nodesBy } from '../../node/targets.ts'
import type { Logins } from './logins.ts'

/** A server that the cluster status or etcd lists. */
export interface ListedServer {
  readonly name: string
  readonly address: string
  /** "host:port" of its coordinator; absent for a witness. */
  readonly apiAddress: string | undefined
  /** Absent if the login has failed, or has reached another server. */
  readonly server: InspectedServer | undefined
  readonly loginError?: KeelsonError
}

/** The control plane as it was found. */
export interface ControlPlane {
  readonly status: ClusterStatus
  /** Without simulated ones. */
  readonly nodes: readonly Node[]
  readonly listed: readonly ListedServer[]
  /** Absent if the store was set up by hand. */
  readonly etcd: EtcdView | undefined
}

/** Logs in to the servers one at a time, because each may need a question about its host key. */
export async function discover(session: Session, logins: Logins): Promise<ControlPlane> {
  const status = await readStatus(session)
  if (status.storeEngine === '') {
    throw new KeelsonError('PERMISSION_DENIED', "a tenant's token cannot manage the control plane")
  }

  const nodes = (await nodesBy(session, '')).filter((node) => !node.status?.simulated)
  const listed: ListedServer[] = []
  const reached = (): InspectedServer[] => listed.flatMap(({ server }) => server ?? [])

  /** An SSH address may be outdated, or saved for a node of the same name in another cluster. */
  function isOurs(server: InspectedServer): boolean {
    const { clusterId, isManaged, memberAddress } = server.state
    if (memberAddress !== '' && memberAddress !== server.address) return false
    if (clusterId !== '') return clusterId === status.clusterId
    return isManaged && reached().some((one) => sharesAuthority(one, server))
  }

  async function visit(
    address: string,
    node: string | undefined,
    apiAddress?: string,
  ): Promise<void> {
    if (listed.some((one) => one.address === address)) return

    const name = node || nodes.find((one) => one.status?.address === address)?.meta?.name || address
    const ssh = await logins.addressOf(name, address)
    const host = await logins.connect(ssh).catch((error) => KeelsonError.from(error))
    session.terminal.signal.throwIfAborted()

    const absent = { name, address, apiAddress, server: undefined }
    if (host instanceof KeelsonError) return void listed.push({ ...absent, loginError: host })

    await logins.lock(host, name)

    const state = await inspectServer(host)
    const role = state.isWitness ? 'witness' : 'coordinator'
    const server: InspectedServer = { name: state.memberName || name, address, host, role, state }
    const loginError = new KeelsonError(
      'FAILED_PRECONDITION',
      `${sshUrl(ssh)} does not have its data in /var/lib`,
    )

    listed.push(
      isOurs(server) ? { ...absent, name: server.name, server } : { ...absent, loginError },
    )
  }

  for (const { address, node } of [...status.coordinators, ...status.missingCoordinators]) {
    await visit(hostOf(address), node, address)
  }

  await visit(hostOf(status.leader), undefined, status.leader)

  if (status.storeEngine !== 'etcd' || !reached().some(({ state }) => state.isManaged)) {
    return { status, nodes, listed, etcd: undefined }
  }

  const members = (await readEtcd(reached()))?.members ?? []
  for (const { address, name } of members) await visit(address, name)
  for (const { endpoint, node } of status.storeMembers) await visit(hostOf(endpoint), node)
  const etcd = await readEtcd(reached())
  if (!etcd) throw new KeelsonError('UNAVAILABLE', 'no reachable etcd member has a quorum')
  return { status, nodes, listed, etcd }
}

/** The logged-in server. Raises FAILED_PRECONDITION if there is none. */
export function requireLogin({ loginError, name, server }: ListedServer): InspectedServer {
  if (server) return server
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `cannot manage ${name}: ${errorChain(loginError)}`,
    {
      details: [
        ...(loginError?.details ?? []),
        `if it has another SSH address, pass --ssh ${name}=URL`,
        `if it is lost, replace it, or run: keelson cluster coordinator remove ${name}`,
      ],
    },
  )
}

/** Raises FAILED_PRECONDITION unless the CLI has set up the cluster's etcd. */
export function requireManaged({ etcd, listed, status }: ControlPlane): EtcdView {
  if (etcd) return etcd

  if (status.storeEngine !== 'etcd') {
    throw new KeelsonError('FAILED_PRECONDITION', 'the coordinator uses its embedded store', {
      details: ['move it to etcd first: keelson cluster coordinator migrate ssh://…'],
    })
  }

  if (listed.every(({ server }) => !server)) listed.forEach(requireLogin)
  throw new KeelsonError('FAILED_PRECONDITION', "this cluster's etcd was set up by hand", {
    details: ['change its members with etcdctl: docs/how-to/install/external-etcd.md'],
  })
}

/** Raises FAILED_PRECONDITION if an etcd voter is down, other than the one at `except`. */
export function requireHealthyEtcd({ etcd, listed }: ControlPlane, except?: string): void {
  const failed = etcd && failedVoters(etcd).find(({ address }) => address !== except)
  if (!failed) return

  listed.filter(({ address }) => address === failed.address).forEach(requireLogin)
  throw new KeelsonError('FAILED_PRECONDITION', `the etcd member on ${failed.name} is down`, {
    details: [
      'see there: journalctl -u keelson-etcd',
      `if its data is lost: keelson cluster coordinator replace ${failed.name} ssh://…`,
    ],
  })
}
