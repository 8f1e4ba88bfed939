/** Checks and adds a server to a running control plane. */
import { NodePhase } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import {
  type Check,
  canConnect,
  deliverRelease,
  ETCD_PEER_PORT,
  ETCD_PORT,
  failedCheck,
  findRelease,
  type InspectedServer,
  installStateBackups,
  naming,
  orRetry,
  type Release,
  recordNode,
  refuseProblems,
  serverProblems,
  setUpControlPlane,
  untilStatus,
  waitFor,
} from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'
import { nodesBy } from '../../node/targets.ts'
import { updateContextServers } from './context-servers.ts'
import type { ControlPlane } from './discovery.ts'
import { installControlPlanePackages, type NewServer } from './new-server.ts'
import { reporter } from './prompts.ts'

/** Raises FAILED_PRECONDITION, with all problems, unless the server can join `members`. */
export async function checkJoining(
  { status }: ControlPlane,
  members: readonly InspectedServer[],
  server: NewServer,
): Promise<void> {
  const { name, survey } = server
  const problems: Check[] = serverProblems([...members, server])
  if (![status.clusterId, ''].includes(survey.agent.clusterId)) {
    problems.push(failedCheck(name, `is a node of cluster ${survey.agent.clusterId}`))
  }

  for (const member of members) {
    for (const port of [ETCD_PORT, ETCD_PEER_PORT]) {
      if (!(await canConnect(server, member.address, port))) {
        problems.push(failedCheck(name, `cannot reach ${member.name} on port ${port}`))
      }
    }
  }

  refuseProblems(problems)
}

/** Installs the software, which does not affect the cluster. Refuses another version. */
export async function stageSoftware(
  session: Session,
  { status }: ControlPlane,
  server: NewServer,
  file: string | undefined,
): Promise<Release> {
  const release = await findRelease(session, file)
  reporter(session)(server.name, 'installing the software')

  const version = await naming(server.name, deliverRelease(server.host, release))
  if (version !== status.version) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `the cluster runs ${status.version}, but this release is ${version}`,
      {
        details: [`use the CLI of ${status.version}, or first run: keelson cluster upgrade`],
      },
    )
  }

  await installControlPlanePackages(session, server)
  return release
}

/** Adds the server, and waits until the leader lists it. */
export async function join(
  session: Session,
  members: readonly InspectedServer[],
  server: NewServer,
  release: Release,
): Promise<void> {
  await recordNode(session.terminal, server.name, server.url)
  const { servers } = await setUpControlPlane(session, [...members, server], {
    release,
    report: reporter(session),
  })
  if (server.role === 'coordinator') await naming(server.name, installStateBackups(server.host))

  await updateContextServers(session, servers)
  await untilStatus(session, 'all coordinators to register', ({ coordinators }) =>
    servers.every((address) => coordinators.some((one) => one.address === address)),
  )
  await untilAgentsHaveLearned(session)
}

/** Agents get the addresses over their sessions, which the restarts have just interrupted. */
async function untilAgentsHaveLearned(session: Session): Promise<void> {
  const firstSeen = new Map<string | undefined, number>()
  await waitFor(session, 'the agents to learn the new address', async () => {
    const nodes = await orRetry(nodesBy(session, ''))
    const behind = nodes.filter(({ meta, status }) => {
      if (status?.phase !== NodePhase.NODE_PHASE_ONLINE) return false

      const seenAt = status.lastSeenAt?.getTime()
      if (seenAt === undefined) return true
      if (!firstSeen.has(meta?.name)) firstSeen.set(meta?.name, seenAt)
      return seenAt === firstSeen.get(meta?.name)
    })

    return behind.length === 0
  })
}
