/** Rebuilds a control plane of one server after etcd has lost its quorum for good. */
import type { Session } from '../../verb/index.ts'
import {
  canConnect,
  inParallel,
  runOn,
  type StepListener,
  waitFor,
  writeFiles,
} from '../host/index.ts'
import {
  type AdminCredentials,
  readAdminCredentials,
  runOffline,
  syncCoordinators,
} from './coordinators.ts'
import { readEtcd, startEtcd, untilEtcdServes } from './etcd-members.ts'
import { type InspectedServer, inspectServers } from './inspect.ts'
import { ETCD_CONFIG, ETCD_DATA, ETCD_PEER_PORT, ETCDCTL, RECOVERY_MARK } from './layout.ts'
import { disableCoordinator } from './services.ts'

/** Why a recovery on this server would be needless or unsafe; undefined if it can begin. */
export async function whyNotRecover(server: InspectedServer): Promise<string | undefined> {
  const { address, state } = server
  if (
    state.hasOtherEtcd ||
    state.hasEmbeddedStore ||
    (!state.isManaged && state.clusterId !== '')
  ) {
    return 'its store was set up by hand; see docs/how-to/install/external-etcd.md'
  }

  if (!state.hasEtcdData) {
    return 'it has no etcd data; name a surviving member, or run keelson cluster restore'
  }

  const others = state.knownVoters.filter((one) => one !== address)
  if (!state.isRecovering && (await readEtcd([server]))) {
    return 'etcd has a quorum; for a failed server, use keelson cluster coordinator replace'
  }

  const isOpen = await inParallel(others, (other) => canConnect(server, other, ETCD_PEER_PORT))
  const running = others.filter((_, index) => isOpen[index])
  if (running.length === 0) return undefined
  return `etcd still runs on ${running.join(', ')}; if no quorum returns, run there: systemctl disable --now keelson-etcd keelson-coordinator`
}

/** Makes the server's etcd member a cluster of its own. A witness becomes a coordinator. */
export async function recoverFromMember(
  session: Session,
  server: InspectedServer,
  report: StepListener,
): Promise<AdminCredentials> {
  await begin(server, report)
  report(server.name, 'restarting etcd as a cluster of one')
  await runOn(
    server,
    `systemctl stop keelson-etcd
    cp -a ${ETCD_DATA}/. "$(mktemp -d ${ETCD_DATA}.before-recovery-$(date +%F)-XXX)"
    sed -i 's/^KEELSON_ROLE=.*/KEELSON_ROLE=coordinator/' ${ETCD_CONFIG}/etcd.env
    sync -f ${ETCD_DATA} ${ETCD_CONFIG}`,
  )
  await startEtcd(server, ['ETCD_FORCE_NEW_CLUSTER=true'])
  await untilEtcdServes(session, server)
  await waitFor(
    session,
    "the last leader's lease to expire",
    async () => (await runOn(server, `${ETCDCTL} get /keelson/leader`)) === '',
  )
  report(server.name, 'marking the state as restored')
  await runOffline(server, 'recover')
  return finish(session, server, report)
}

/** No coordinator may act on the state before it is marked as restored, even after a reboot. */
async function begin(server: InspectedServer, report: StepListener): Promise<void> {
  report(server.name, 'stopping the coordinator')
  await writeFiles(server, [{ path: RECOVERY_MARK, content: '', mode: '644' }])
  await disableCoordinator(server)
}

async function finish(
  session: Session,
  server: InspectedServer,
  report: StepListener,
): Promise<AdminCredentials> {
  await syncCoordinators(session, await inspectServers([server]), [server.address], report)
  const credentials = await readAdminCredentials(session, [server])
  await runOn(server, `rm ${RECOVERY_MARK}`)
  return credentials
}
