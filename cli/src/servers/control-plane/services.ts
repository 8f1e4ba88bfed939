import type { RemoteHost } from '@keelson/shared/exec'
import { runOn } from '../host/index.ts'
import type { ControlPlaneServer } from './inspect.ts'
import {
  COORDINATOR_DATA,
  COORDINATOR_DROP_INS,
  ETCD_CONFIG,
  ETCD_DATA,
  ETCDCTL,
  RELEASE_DIRECTORY,
  RELEASES,
} from './layout.ts'

const UNITS = '/etc/systemd/system'
const TIMER = 'keelson-etcd-certificate.timer'
const ETCD_UNITS = ['keelson-etcd.service', 'keelson-etcd-certificate.service', TIMER]

const FUNCTIONS = `
  put() {
    ! cmp -s ${RELEASE_DIRECTORY}/deploy/systemd/$1 $2 || return 0
    install -D -m 644 ${RELEASE_DIRECTORY}/deploy/systemd/$1 $2.new
    sync $2.new
    mv $2.new $2
  }
  stop() { [ "$(systemctl show -P LoadState $1)" != loaded ] || systemctl disable -q --now $1; }
  # Moves the contents, because the directory may be a mount point.
  set_aside() {
    [ -n "$(ls -A $1 2>/dev/null)" ] || return 0
    aside=$(mktemp -d "$1.removed-$(date +%F)-XXX")
    find $1/ -mindepth 1 -maxdepth 1 -exec mv -t "$aside" {} +
  }`

/** Installs etcd's units from the current release, and starts the renewal timer. */
export async function installEtcdUnits(server: ControlPlaneServer): Promise<void> {
  await runOn(
    server,
    `${FUNCTIONS}
    for unit in ${ETCD_UNITS.join(' ')}; do put $unit ${UNITS}/$unit; done
    systemctl enable -q --now ${TIMER}`,
  )
}

/** Installs the coordinator's unit from the current release, and enables it. */
export async function installCoordinatorUnit(server: ControlPlaneServer): Promise<void> {
  await runOn(
    server,
    `${FUNCTIONS}
    [ -e /etc/keelson/coordinator.env ] || install -D -m 600 /dev/null /etc/keelson/coordinator.env
    put keelson-coordinator-managed.conf ${COORDINATOR_DROP_INS}/release.conf
    put keelson-coordinator.service ${UNITS}/keelson-coordinator.service
    systemctl enable -q keelson-coordinator
    sync -f ${UNITS}`,
  )
}

/** Stops the coordinator, also across reboots. */
export async function disableCoordinator(server: ControlPlaneServer): Promise<void> {
  await runOn(server, `${FUNCTIONS}\nstop keelson-coordinator\nsync -f ${UNITS}`)
}

/** Stops etcd on a server that is not a member, and moves its data aside. */
export async function discardEtcdData(server: ControlPlaneServer): Promise<void> {
  await runOn(server, `${FUNCTIONS}\nstop keelson-etcd\nset_aside ${ETCD_DATA}`)
}

/**
 * Uninstalls the coordinator and etcd that the CLI has set up, and moves their data aside. It does
 * not change etcd's member list.
 */
export async function retireServer(host: RemoteHost): Promise<void> {
  await host.run(`set -e
    [ -d ${ETCD_CONFIG} ] || exit 0
    ${FUNCTIONS}
    for unit in keelson-coordinator keelson-etcd ${TIMER}; do stop $unit; done
    set_aside ${ETCD_DATA}
    set_aside ${COORDINATOR_DATA}
    cd ${UNITS}
    rm -f ${ETCD_UNITS.join(' ')} keelson-coordinator.service ${COORDINATOR_DROP_INS}/release.conf
    rm -rf ${RELEASE_DIRECTORY} ${RELEASES} ${ETCDCTL} ${ETCD_CONFIG}
    systemctl daemon-reload
    sync -f ${UNITS}`)
}
