/** Creates a control plane on a list of servers, or adds those that are not yet part of it. */

import { endpointOf } from '@keelson/shared/model'
import type { Session } from '../../verb/index.ts'
import { inParallel, naming, type StepListener, waitFor } from '../host/index.ts'
import { membershipProblems, refuseProblems, serverProblems } from './checks.ts'
import { type AdminCredentials, readAdminCredentials, syncCoordinators } from './coordinators.ts'
import { configureEtcd, createEtcdAuthority, readEtcdAuthority } from './etcd-config.ts'
import {
  bootstrapEtcd,
  type EtcdView,
  joinEtcd,
  memberAt,
  readEtcd,
  removeMember,
  startEtcd,
  untilEtcdServes,
} from './etcd-members.ts'
import { type ControlPlaneServer, type InspectedServer, inspectServers } from './inspect.ts'
import { API_PORT } from './layout.ts'
import { deliverRelease, type Release, selectRelease } from './release.ts'
import { discardEtcdData, installEtcdUnits } from './services.ts'

/** What to install, and where to announce the steps. */
export interface SetUpOptions {
  /** For new servers. Members keep their release until an upgrade. */
  readonly release: Release
  readonly report: StepListener
}

/** How to reach a control plane. */
export interface ControlPlaneAccess extends AdminCredentials {
  /** "address:port" of the coordinators. */
  readonly servers: readonly string[]
  /** Whether any step was needed. */
  readonly changed: boolean
}

/**
 * The servers need `CONTROL_PLANE_PACKAGES`, and the caller holds their locks. Raises
 * FAILED_PRECONDITION for the problems of `checkControlPlane`.
 */
export async function setUpControlPlane(
  session: Session,
  given: readonly ControlPlaneServer[],
  options: SetUpOptions,
): Promise<ControlPlaneAccess> {
  let changed = false

  const report: StepListener = (server, text) => {
    changed = true
    options.report(server, text)
  }

  const servers = await inspectServers(given)
  refuseProblems(serverProblems(servers))

  const founder = servers.find(({ state }) => state.hasEtcdData)
  const authorityPem = await (founder
    ? readEtcdAuthority(founder)
    : createEtcdAuthority(session.terminal.clock))

  await inParallel(
    servers.filter(({ state }) => !state.hasEtcdData),
    (server) => prepareEtcdMember(session, server, authorityPem, { ...options, report }),
  )

  const coordinators = servers.filter(({ role }) => role === 'coordinator')
  if (!founder) {
    // An older etcd could not join a newer one.
    const [oldest] = servers.toSorted((a, b) => a.state.etcdMinorVersion - b.state.etcdMinorVersion)
    report(oldest!.name, 'creating the etcd cluster')
    await bootstrapEtcd(session, oldest!)
  }

  const voters = await growEtcd(session, servers, report)
  await syncCoordinators(session, await inspectServers(servers), voters, report)
  return {
    ...(await readAdminCredentials(session, coordinators)),
    servers: coordinators.map(({ address }) => endpointOf(address, API_PORT)),
    changed,
  }
}

/** Installs the release, certificates and units that a new etcd member needs. */
export async function prepareEtcdMember(
  session: Session,
  server: ControlPlaneServer,
  authorityPem: string,
  { release, report }: SetUpOptions,
): Promise<void> {
  report(server.name, 'installing the release and the etcd certificates')
  await naming(server.name, deliverRelease(server.host, release))
  await selectRelease(server, release)
  await configureEtcd(server, authorityPem, session.terminal.clock)
  await installEtcdUnits(server)
}

/** Moves a server's etcd data aside, and creates a cluster of one with a new CA. */
export async function startEmptyEtcd(
  session: Session,
  server: ControlPlaneServer,
  options: SetUpOptions,
): Promise<void> {
  await discardEtcdData(server)
  const authorityPem = await createEtcdAuthority(session.terminal.clock)
  await prepareEtcdMember(session, server, authorityPem, options)
  options.report(server.name, 'creating the etcd cluster')
  await bootstrapEtcd(session, server)
}

/** Makes every server a voter, and returns the addresses of all voters. */
export async function growEtcd(
  session: Session,
  before: readonly InspectedServer[],
  report: StepListener,
): Promise<string[]> {
  // All start before any is awaited, because none can answer without the others.
  for (const server of before.filter(({ state }) => state.hasEtcdData && !state.isEtcdRunning)) {
    report(server.name, 'starting etcd')
    await startEtcd(server)
  }

  let servers = before
  const { healthy, members } = await waitFor<EtcdView>(session, 'an etcd quorum', async () => {
    servers = await inspectServers(before)
    return readEtcd(servers)
  })

  refuseProblems(membershipProblems(servers, members))

  const via = healthy[0]!

  // A learner holds nothing unique, and would block the next one.
  for (const learner of members.filter(({ isLearner }) => isLearner)) {
    report(learner.name || learner.address, 'removing the etcd learner of an interrupted run')
    await removeMember(session, via, learner)
  }

  const voters = members.filter(({ isLearner }) => !isLearner)
  const joining = servers.filter(({ address }) => !memberAt(voters, address))
  for (const server of servers) {
    if (!joining.includes(server) && !healthy.includes(server)) {
      await untilEtcdServes(session, server)
    }
  }

  for (const server of joining) await joinEtcd(session, via, server, report)
  return [...voters, ...joining].map(({ address }) => address)
}
