/** Decides whether servers can form or join one control plane. */
import { isIP } from 'node:net'
import { type Check, failedCheck, refuseFailures } from '../host/index.ts'
import { type EtcdMember, memberAt, readEtcd } from './etcd-members.ts'
import { type ControlPlaneServer, type InspectedServer, inspectServers } from './inspect.ts'

/** Finds everything that `setUpControlPlane` would refuse, without changing anything. */
export async function checkControlPlane(servers: readonly ControlPlaneServer[]): Promise<Check[]> {
  const inspected = await inspectServers(servers)
  const problems = serverProblems(inspected)
  if (problems.length > 0) return problems
  return membershipProblems(inspected, (await readEtcd(inspected))?.members ?? [])
}

/** Raises FAILED_PRECONDITION if there are problems. */
export function refuseProblems(problems: readonly Check[]): void {
  refuseFailures(problems, 'the control plane cannot be changed')
}

/** The problems that show without asking etcd. */
export function serverProblems(servers: readonly InspectedServer[]): Check[] {
  return servers.flatMap((server) => {
    const text =
      identityProblem(server, servers) ??
      dataProblem(server, servers) ??
      versionProblem(server, servers)

    return text === undefined ? [] : failedCheck(server.name, text)
  })
}

function identityProblem(
  server: InspectedServer,
  all: readonly InspectedServer[],
): string | undefined {
  const { address, name, role, state } = server
  // Both become words of scripts and settings.
  if (!/^[a-z0-9][a-z0-9.-]*$/.test(name)) return 'is not a valid node name'
  if (!isIP(address)) return `"${address}" is not an IP address`

  const first = all.find((one) => one.name === name || one.address === address)!
  if (first !== server) return `has the name or address of ${first.name} at ${first.address}`
  if (all.every((one) => one.role === 'witness')) return 'a witness needs a coordinator'
  if (!state.hasEtcdData) return undefined

  if (state.memberName !== name || state.memberAddress !== address) {
    return `is the etcd member ${state.memberName} at ${state.memberAddress}, and must keep that name and address`
  }

  if (state.isWitness !== (role === 'witness')) {
    return `is not a ${role}; to change its role, remove it and add it again`
  }

  return undefined
}

function dataProblem(server: InspectedServer, all: readonly InspectedServer[]): string | undefined {
  const { state } = server
  if (state.isRecovering) {
    return 'its recovery was interrupted; repeat keelson cluster restore, or recover'
  }

  if (state.hasOtherEtcd) {
    return 'etcd.service is running; if nothing uses it, run there: systemctl mask --now etcd'
  }

  if (
    state.hasEmbeddedStore ||
    (!state.isManaged && (state.clusterId !== '' || state.isCoordinatorRunning))
  ) {
    return 'has a coordinator that was set up by hand; if it is unused, stop it and move /var/lib/keelson away'
  }

  const founder = all.find((one) => one.state.hasEtcdData)
  if (state.clusterId !== '' && !founder) {
    return `belongs to cluster ${state.clusterId}, but no server has its etcd data; see keelson cluster restore --help`
  }

  if (
    founder &&
    (state.hasEtcdData || state.clusterId !== '') &&
    !sharesAuthority(server, founder)
  ) {
    return `belongs to a different cluster than ${founder.name}`
  }

  return undefined
}

/** A cluster runs at the version of its oldest member, and admits that one and the next. */
function versionProblem(
  { state }: InspectedServer,
  all: readonly InspectedServer[],
): string | undefined {
  const members = all.filter((one) => one.state.hasEtcdData)
  const own = state.etcdMinorVersion
  if (state.hasEtcdData || own === 0 || members.length === 0) return undefined

  const oldest = clusterMinorVersion(members)
  if (own === oldest || own === oldest + 1) return undefined
  return `its etcd 3.${own} cannot join a cluster of etcd 3.${oldest}; use the members' Debian release`
}

function clusterMinorVersion(members: readonly InspectedServer[]): number {
  return Math.min(...members.map(({ state }) => state.runningEtcdMinorVersion))
}

/** The members that could not rejoin after a restart with their installed etcd package. */
export function etcdRestartProblems(members: readonly InspectedServer[]): Check[] {
  const current = clusterMinorVersion(members)
  return members
    .filter(({ state }) => state.isEtcdOutdated)
    .filter(({ state }) => ![current, current + 1].includes(state.etcdMinorVersion))
    .map(({ name, state }) =>
      failedCheck(
        name,
        `its package has etcd 3.${state.etcdMinorVersion}, but the cluster runs 3.${current}; install 3.${current} or 3.${current + 1} before etcd restarts`,
      ),
    )
}

/** Whether two servers belong to the same control plane. */
export function sharesAuthority(a: InspectedServer, b: InspectedServer): boolean {
  return a.state.authorities.some((one) => b.state.authorities.includes(one))
}

/** The problems between the servers and etcd's member list. */
export function membershipProblems(
  servers: readonly InspectedServer[],
  members: readonly EtcdMember[],
): Check[] {
  const voters = members.filter(({ isLearner }) => !isLearner)
  const isGrowing = servers.some(({ address }) => !memberAt(voters, address))
  return voters.flatMap(({ address, name }) => {
    const server = servers.find((one) => one.address === address)
    if (server && !server.state.hasEtcdData) {
      return failedCheck(
        name,
        `has lost its etcd data; run: keelson cluster coordinator replace ${name} ssh://…`,
      )
    }

    if (!server && isGrowing) {
      return failedCheck(
        name,
        `is an etcd member at ${address}, and must take part when another server joins`,
      )
    }

    if (isGrowing && server!.state.authorities.length > 1) {
      return failedCheck(name, 'finish the CA rotation first: keelson cluster etcd-ca rotate')
    }

    return []
  })
}
