/** The packages, ports and paths of a control plane server. */
import { endpointOf } from '@keelson/shared/model'

/** Debian packages. Mask `etcd.service` before installing them. */
export const CONTROL_PLANE_PACKAGES: readonly string[] = ['etcd-server', 'etcd-client', 'restic']

/** etcd's port for clients. */
export const ETCD_PORT = 2379
/** etcd's port for other members. */
export const ETCD_PEER_PORT = 2380
/** The coordinator's port. */
export const API_PORT = 7443
/** TCP ports that the servers must reach on each other. */
export const CONTROL_PLANE_PORTS: readonly number[] = [ETCD_PORT, ETCD_PEER_PORT, API_PORT]

/** Holds a directory for each release, and the links `current` and `previous`. */
export const RELEASES = '/opt/keelson-coordinator'
/** The release in use, with the programs `keelson` and `keelson-coordinator`. */
export const RELEASE_DIRECTORY = `${RELEASES}/current`
/** Exists until an upgrade of this server has been verified or rolled back. */
export const UPGRADE_MARK = `${RELEASES}/upgrading`
/** The coordinator's data directory. */
export const COORDINATOR_DATA = '/var/lib/keelson'
/** systemd drop-ins of the coordinator. */
export const COORDINATOR_DROP_INS = '/etc/systemd/system/keelson-coordinator.service.d'
/** Certificates and generated settings. */
export const ETCD_CONFIG = '/etc/keelson-etcd'
/** Exists from the start of a recovery to its end. */
export const RECOVERY_MARK = `${ETCD_CONFIG}/recovering`
/** etcd's data directory. */
export const ETCD_DATA = '/var/lib/keelson-etcd'
/** Runs etcdctl with this server's endpoint and certificate. */
export const ETCDCTL = '/usr/local/sbin/keelson-etcdctl'

/** The URL of an etcd member, by default for clients. */
export function etcdUrl(address: string, port: number = ETCD_PORT): string {
  return `https://${endpointOf(address, port)}`
}
