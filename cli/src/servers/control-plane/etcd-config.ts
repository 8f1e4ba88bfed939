/** Writes an etcd member's certificates and settings. */
import { generateKeyPairSync } from 'node:crypto'
import {
  createAuthority,
  type EtcdSubject,
  issueEtcdCertificate,
  parseBundle,
} from '@keelson/shared/pki'
import { type Clock, systemRng } from '@keelson/shared/runtime'
import { type RemoteFile, runOn, writeFiles } from '../host/index.ts'
import type { ControlPlaneServer } from './inspect.ts'
import { ETCD_CONFIG, ETCD_DATA, ETCD_PEER_PORT, ETCDCTL, etcdUrl } from './layout.ts'

/** A new etcd CA: its certificate and its key in one PEM text. */
export async function createEtcdAuthority(clock: Clock): Promise<string> {
  const name = `Keelson etcd ${systemRng.hex(4)}`
  const { certificatePem, privateKeyPem } = await createAuthority({ clock, rng: systemRng, name })
  return certificatePem + privateKeyPem
}

/** Every member has the CA's key, so that it can renew its certificate without a quorum. */
export function readEtcdAuthority(server: ControlPlaneServer): Promise<string> {
  return runOn(server, `cat ${ETCD_CONFIG}/ca.key`)
}

/** The certificates of these CAs, without their keys. */
export function trustBundle(...authorityPems: readonly string[]): string {
  return [...new Set(parseBundle(authorityPems.join('')).map(String))].join('')
}

/** Gives a server everything that etcd needs to start. The settings come last and mark the end. */
export async function configureEtcd(
  server: ControlPlaneServer,
  authorityPem: string,
  clock: Clock,
): Promise<void> {
  const { address } = server
  await runOn(
    server,
    `getent passwd keelson >/dev/null ||
      useradd --system --user-group --home-dir /var/lib/keelson --shell /usr/sbin/nologin keelson`,
  )
  await writeFiles(server, [
    ...(await etcdCertificateFiles(ETCD_CONFIG, { address }, authorityPem, clock)),
    { path: ETCDCTL, content: renderEtcdctl(address), mode: '755' },
    { path: `${ETCD_CONFIG}/etcd.env`, content: renderSettings(server), mode: '644' },
  ])
}

/** A member's new key and certificate with the CA, as `renew-etcd-cert` expects them. */
export async function etcdCertificateFiles(
  directory: string,
  subject: Omit<EtcdSubject, 'keyPem'>,
  authorityPem: string,
  clock: Clock,
): Promise<RemoteFile[]> {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const keyPem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
  const certificate = await issueEtcdCertificate(
    authorityPem,
    { ...subject, keyPem },
    { clock, rng: systemRng },
  )

  return [
    { path: `${directory}/ca.key`, content: authorityPem, mode: '600' },
    { path: `${directory}/ca.pem`, content: trustBundle(authorityPem), mode: '644' },
    { path: `${directory}/member.key`, content: keyPem, mode: '640', group: 'keelson' },
    { path: `${directory}/member.pem`, content: certificate, mode: '644' },
  ]
}

/** The settings that require mTLS of clients and peers, with the files of a directory. */
export function etcdTlsSettings(directory: string): string[] {
  return ['ETCD', 'ETCD_PEER'].flatMap((prefix) => [
    `${prefix}_CERT_FILE=${directory}/member.pem`,
    `${prefix}_KEY_FILE=${directory}/member.key`,
    `${prefix}_TRUSTED_CA_FILE=${directory}/ca.pem`,
    `${prefix}_CLIENT_CERT_AUTH=true`,
  ])
}

function renderSettings({ address, name, role }: ControlPlaneServer): string {
  return [
    '# Written by keelson. For your own settings, run: systemctl edit keelson-etcd',
    `KEELSON_ADDRESS=${address}`,
    `KEELSON_ROLE=${role}`,
    `ETCD_NAME=${name}`,
    `ETCD_DATA_DIR=${ETCD_DATA}`,
    `ETCD_LISTEN_CLIENT_URLS=${etcdUrl(address)}`,
    `ETCD_ADVERTISE_CLIENT_URLS=${etcdUrl(address)}`,
    `ETCD_LISTEN_PEER_URLS=${etcdUrl(address, ETCD_PEER_PORT)}`,
    `ETCD_INITIAL_ADVERTISE_PEER_URLS=${etcdUrl(address, ETCD_PEER_PORT)}`,
    'ETCD_INITIAL_CLUSTER_STATE=existing',
    // These two are the defaults from etcd 3.5 on.
    'ETCD_PRE_VOTE=true',
    'ETCD_LOGGER=zap',
    // A server with several addresses may connect from one that is not in its certificate.
    'ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION=true',
    ...etcdTlsSettings(ETCD_CONFIG),
    '',
  ].join('\n')
}

function renderEtcdctl(address: string): string {
  return `#!/bin/sh
# etcdctl for Keelson's etcd. Set ENDPOINTS to reach other members.
exec etcdctl --endpoints "\${ENDPOINTS:-${etcdUrl(address)}}" --cacert ${ETCD_CONFIG}/ca.pem \\
  --cert ${ETCD_CONFIG}/member.pem --key ${ETCD_CONFIG}/member.key "$@"
`
}
