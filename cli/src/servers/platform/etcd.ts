/** Sets up an etcd for Kubernetes alone, so that volumes and VMs do not depend on its load. */
import type { Session } from '../../verb/index.ts'
import {
  createEtcdAuthority,
  etcdCertificateFiles,
  etcdTlsSettings,
  etcdUrl,
} from '../control-plane/index.ts'
import { inParallel, requireNoCrashLoop, runOn, waitFor, writeFiles } from '../host/index.ts'
import { CONTROL_PORTS, PKI, STORE_CONFIG, STORE_DATA } from './layout.ts'
import type { PlatformMember, PlatformServer } from './survey.ts'

const UNIT = 'keelson-kubernetes-etcd'
const SETTINGS = `${STORE_CONFIG}/etcd.env`
const BOOTSTRAP_SETTINGS = '/run/keelson-kubernetes-etcd.env'

/** Starts all members, and waits until each of them has a quorum. */
export async function startKubernetesEtcd(
  session: Session,
  members: readonly PlatformServer[],
): Promise<void> {
  const { clock } = session.terminal
  const first = members[0]!
  const stored = await runOn(first, `[ ! -e ${STORE_CONFIG}/ca.key ] || cat ${STORE_CONFIG}/ca.key`)
  const authorityPem = stored || (await createEtcdAuthority(clock))

  // In order, so that no member has a CA that the first one lacks.
  for (const member of members) {
    if (await runOn(member, `[ ! -e ${SETTINGS} ] || echo configured`)) continue
    await writeFiles(member, [
      ...(await etcdCertificateFiles(STORE_CONFIG, member.address, authorityPem, clock)),
      { path: SETTINGS, content: renderSettings(member, members), mode: '644' },
    ])
  }

  // Once kubeadm has run, a member without data must fail instead of starting an empty cluster.
  const isNew = (await runOn(first, `[ -e ${PKI}/ca.crt ] || echo new`)) !== ''

  await inParallel(members, async (member) => {
    if (isNew) await runOn(member, `echo ETCD_INITIAL_CLUSTER_STATE=new >${BOOTSTRAP_SETTINGS}`)
    await runOn(member, `systemctl enable -q --now ${UNIT}`)

    await waitFor(
      session,
      `etcd on ${member.name}, which needs TCP port ${CONTROL_PORTS.etcdPeer} of its peers`,
      async () => {
        await requireNoCrashLoop(member, UNIT)
        return runOn(
          member,
          `cd ${STORE_CONFIG}
        curl -fsS -m 10 --noproxy '*' --cacert ca.pem --cert member.pem --key member.key ${etcdUrl(member.address, CONTROL_PORTS.etcd)}/health
        rm -f ${BOOTSTRAP_SETTINGS}`,
        )
      },
    )
  })
}

function renderSettings(
  { address, name }: PlatformMember,
  members: readonly PlatformMember[],
): string {
  const { etcd, etcdPeer } = CONTROL_PORTS
  const peers = members.map((member) => `${member.name}=${etcdUrl(member.address, etcdPeer)}`)

  return [
    `ETCD_NAME=${name}`,
    `ETCD_DATA_DIR=${STORE_DATA}`,
    `ETCD_LISTEN_CLIENT_URLS=${etcdUrl(address, etcd)}`,
    `ETCD_ADVERTISE_CLIENT_URLS=${etcdUrl(address, etcd)}`,
    `ETCD_LISTEN_PEER_URLS=${etcdUrl(address, etcdPeer)}`,
    `ETCD_INITIAL_ADVERTISE_PEER_URLS=${etcdUrl(address, etcdPeer)}`,
    `ETCD_INITIAL_CLUSTER=${peers.join(',')}`,
    'ETCD_INITIAL_CLUSTER_STATE=existing',
    // A server with several addresses may connect from one that is not in its certificate.
    'ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION=true',
    ...etcdTlsSettings(STORE_CONFIG),
    '',
  ].join('\n')
}
