/** Moves a single coordinator from its embedded store to a new etcd on the same server. */
import type { Session } from '../../verb/index.ts'
import { runOn } from '../host/index.ts'
import { runOffline, syncCoordinators } from './coordinators.ts'
import { untilEtcdServes } from './etcd-members.ts'
import { type InspectedServer, inspectServers } from './inspect.ts'
import { COORDINATOR_DATA } from './layout.ts'
import { disableCoordinator } from './services.ts'
import { type SetUpOptions, startEmptyEtcd } from './set-up.ts'

/**
 * The copy ends by moving the embedded store aside. Until then that store holds the cluster, and a
 * repeat starts over with an empty etcd.
 */
export async function migrateToEtcd(
  session: Session,
  server: InspectedServer,
  options: SetUpOptions,
): Promise<void> {
  const { report } = options
  if (server.state.hasEmbeddedStore) {
    await startEmptyEtcd(session, server, options)
    report(server.name, 'copying the cluster state to etcd')
    await disableCoordinator(server)
    await runOffline(server, 'migrate').catch(async (error) => {
      await runOn(
        server,
        `[ ! -d ${COORDINATOR_DATA}/store ] || systemctl enable -q --now keelson-coordinator`,
      )
      throw error
    })
  }

  const voters = (await untilEtcdServes(session, server)).filter(({ isLearner }) => !isLearner)
  await syncCoordinators(
    session,
    await inspectServers([server]),
    voters.map(({ address }) => address),
    report,
  )
}
