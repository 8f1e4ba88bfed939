/** Takes a server out of the control plane without risking etcd's quorum. */
import type { Session } from '../../verb/index.ts'
import { naming, type StepListener } from '../host/index.ts'
import { syncCoordinators } from './coordinators.ts'
import { type EtcdView, failedVoters, memberAt, removeMember } from './etcd-members.ts'
import { type InspectedServer, inspectServers } from './inspect.ts'
import { disableCoordinator, discardEtcdData, retireServer } from './services.ts'
import { removeStateBackups } from './state-backups.ts'

/** The server to remove. */
export interface Leaving {
  readonly name: string
  readonly address: string
  /** Absent if it cannot be reached. */
  readonly server: InspectedServer | undefined
}

/** Why the server at `address` must stay; undefined if it can leave. */
export function whyNotRemove(etcd: EtcdView, address: string): string | undefined {
  const healthy = etcd.healthy.filter((one) => one.address !== address)
  const failed = failedVoters(etcd).filter((one) => one.address !== address)
  if (healthy.length <= failed.length && failed.length > 0) {
    return `etcd would lose its quorum; first repair or remove ${failed.map(({ name }) => name).join(', ')}`
  }

  if (!healthy.some(({ state }) => state.isCoordinatorRunning)) {
    return 'no other coordinator is running; add one first'
  }

  return undefined
}

/** Removes a failed member and moves its data aside, so that the same server can join again. */
export async function resetMember(
  session: Session,
  etcd: EtcdView,
  server: InspectedServer,
  report: StepListener,
): Promise<void> {
  const member = memberAt(etcd.members, server.address)
  report(server.name, 'removing the failed etcd member')
  if (member) await removeMember(session, etcd.healthy[0]!, member)

  await disableCoordinator(server)
  await discardEtcdData(server)
}

/**
 * The other coordinators drop its endpoint last. Until then the cluster status lists the server, so
 * that a repeated command finds it.
 */
export async function removeServer(
  session: Session,
  etcd: EtcdView,
  { address, name, server }: Leaving,
  report: StepListener,
): Promise<void> {
  const staying = etcd.healthy.filter((one) => one.address !== address)
  const member = memberAt(etcd.members, address)
  if (server?.state.isCoordinatorRunning) {
    report(name, 'stopping the coordinator')
    await disableCoordinator(server)
  }

  if (member) {
    report(name, 'leaving etcd')
    await removeMember(session, staying[0]!, member)
  }

  if (server?.state.isManaged) {
    report(name, 'uninstalling the coordinator and etcd')
    await naming(name, removeStateBackups(server.host))
    await naming(name, retireServer(server.host))
  }

  const voters = etcd.members
    .filter((one) => !one.isLearner && one !== member)
    .map((one) => one.address)

  await syncCoordinators(session, await inspectServers(staying), voters, report)
}
