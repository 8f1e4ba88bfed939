/** Sets up an etcd for Kubernetes alone, so that volumes and VMs do not depend on its load. */
import type { Session } from '../../verb/index.ts'
import {
  createEtcdAuthority,
  type EtcdMember,
  etcdCertificateFiles,
  etcdTlsSettings,
  etcdUrl,
  memberAt,
  parseMembers,
} from '../control-plane/index.ts'
import { type Artifact, requireNoCrashLoop, runOn, waitFor, writeFiles } from '../host/index.ts'
import {
  CONTROL_PORTS,
  LOCAL_STORE,
  PKI,
  STORE_CLIENT,
  STORE_CONFIG,
  STORE_DATA,
} from './layout.ts'
import { deliver } from './prepare.ts'
import type { PlatformMember, PlatformServer } from './survey.ts'

/** The members' systemd unit. */
export const STORE_SERVICE = 'keelson-kubernetes-etcd'
/** Shell that moves a stopped member's data aside. It may be the only copy of apps' passwords. */
export const SET_STORE_ASIDE = `[ ! -d ${STORE_DATA}/member ] || mv ${STORE_DATA}/member "$(mktemp -d ${STORE_DATA}.removed-$(date +%F)-XXX)"`

const BOOTSTRAP_SETTINGS = '/run/keelson-kubernetes-etcd.env'

/** Makes `members` the voters. A new cluster begins on `first`, empty or with the backup. */
export async function startKubernetesEtcd(
  session: Session,
  first: PlatformServer,
  members: readonly PlatformServer[],
  backup: Artifact | undefined,
): Promise<void> {
  const stored = await runOn(first, `[ ! -e ${STORE_CONFIG}/ca.key ] || cat ${STORE_CONFIG}/ca.key`)
  const authorityPem = stored || (await createEtcdAuthority(session.terminal.clock))

  if (!first.survey.hasStore) {
    await configure(session, first, [first], authorityPem)

    if (backup) {
      await restoreSnapshot(first, backup)
    }
    // Once kubeadm has run, a member without data must fail instead of starting an empty cluster.
    else {
      await runOn(
        first,
        `[ -e ${PKI}/ca.crt ] || echo ETCD_INITIAL_CLUSTER_STATE=new >${BOOTSTRAP_SETTINGS}`,
      )
    }
  }

  const intact = members.filter((one) => one === first || one.survey.hasStore)
  for (const member of intact) await runOn(member, `systemctl enable -q --now ${STORE_SERVICE}`)
  await untilStoreServes(session, first)
  await runOn(first, `rm -f ${BOOTSTRAP_SETTINGS}`)

  // A member that has lost its data has forgotten its votes, so it must join under a new ID.
  await keepStoreMembers(session, first, intact)
  for (const member of members) await join(session, first, member, authorityPem)
}

/** Waits until a member has a quorum, and returns the member list. */
export function untilStoreServes(session: Session, server: PlatformServer): Promise<EtcdMember[]> {
  return waitFor(session, `a quorum of Kubernetes' etcd on ${server.name}`, async () => {
    await requireNoCrashLoop(server, STORE_SERVICE)
    return listMembers(server)
  })
}

/** Removes all other members. */
export async function keepStoreMembers(
  session: Session,
  via: PlatformServer,
  kept: readonly PlatformMember[],
): Promise<void> {
  await waitFor(session, 'etcd to remove its former members', async () => {
    for (const { address, id, name } of await listMembers(via)) {
      if (!kept.some((one) => one.address === address || one.name === name)) {
        await runOn(via, `${STORE_CLIENT} member remove ${id}`)
      }
    }

    return true
  })
}

async function listMembers(server: PlatformServer): Promise<EtcdMember[]> {
  return parseMembers(await runOn(server, `${STORE_CLIENT} member list`))
}

/** A learner has no vote, so a failure before its promotion cannot cost the quorum. */
async function join(
  session: Session,
  via: PlatformServer,
  server: PlatformServer,
  authorityPem: string,
): Promise<void> {
  const { address, name } = server

  if (!memberAt(await untilStoreServes(session, via), address)) {
    session.progress.note(`${name}: joining etcd`)
    await runOn(server, `systemctl disable -q --now ${STORE_SERVICE}; ${SET_STORE_ASIDE}`)

    // etcd refuses an addition for some seconds after the previous change.
    const peers = await waitFor(session, `etcd to accept ${name}`, async () => {
      if (!memberAt(await listMembers(via), address)) {
        await runOn(
          via,
          `${STORE_CLIENT} member add ${name} --learner --peer-urls ${peerUrl(server)}`,
        )
      }

      return listMembers(via)
    })

    await configure(
      session,
      server,
      peers.map((one) => (one.address === address ? server : one)),
      authorityPem,
    )
    await runOn(server, `systemctl enable -q --now ${STORE_SERVICE}`)
  }

  await waitFor(session, `${name} to catch up with etcd`, async () => {
    await requireNoCrashLoop(server, STORE_SERVICE)
    const member = memberAt(await listMembers(via), address)
    // A member has a name once it has started.
    if (!member?.name) return false
    return !member.isLearner || runOn(via, `${STORE_CLIENT} member promote ${member.id}`)
  })
  await untilStoreServes(session, server)
}

/** The data appears with one rename, so an interrupted restore leaves none. */
function restoreSnapshot(server: PlatformServer, backup: Artifact): Promise<void> {
  const staging = `${STORE_DATA}/restored`
  const install = `install -d -m 700 -o etcd -g etcd ${STORE_DATA}
    rm -rf ${staging}
    bin/etcdutl snapshot restore $file --data-dir ${staging} --name ${server.name} \\
      --initial-cluster ${server.name}=${peerUrl(server)} \\
      --initial-advertise-peer-urls ${peerUrl(server)}
    chown -R etcd: ${staging}
    sync -f ${staging}
    mv -T ${staging}/member ${STORE_DATA}/member
    rmdir ${staging}`

  return deliver(server, [{ ...backup, install }])
}

function peerUrl({ address }: PlatformMember): string {
  return etcdUrl(address, CONTROL_PORTS.etcdPeer)
}

async function configure(
  { terminal }: Session,
  server: PlatformServer,
  peers: readonly PlatformMember[],
  authorityPem: string,
): Promise<void> {
  const settings = [
    `ETCD_NAME=${server.name}`,
    `ETCD_DATA_DIR=${STORE_DATA}`,
    `ETCD_LISTEN_CLIENT_URLS=${LOCAL_STORE}`,
    `ETCD_ADVERTISE_CLIENT_URLS=${LOCAL_STORE}`,
    `ETCD_LISTEN_PEER_URLS=${peerUrl(server)}`,
    `ETCD_INITIAL_ADVERTISE_PEER_URLS=${peerUrl(server)}`,
    `ETCD_INITIAL_CLUSTER=${peers.map((one) => `${one.name}=${peerUrl(one)}`).join()}`,
    'ETCD_INITIAL_CLUSTER_STATE=existing',
    // A server with several addresses may connect from one that is not in its certificate.
    'ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION=true',
    ...etcdTlsSettings(STORE_CONFIG),
  ]

  const subject = { address: server.address, withLoopback: true }

  await writeFiles(server, [
    ...(await etcdCertificateFiles(STORE_CONFIG, subject, authorityPem, terminal.clock)),
    { path: `${STORE_CONFIG}/etcd.env`, content: `${settings.join('\n')}\n`, mode: '644' },
  ])
}
