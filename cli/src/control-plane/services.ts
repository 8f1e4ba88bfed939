/** Installs, checks and removes the systemd services of a control plane server. */
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { logText } from '../ssh/index.ts'
import type { Session } from '../verb/index.ts'
import {
  COORDINATOR_DATA,
  COORDINATOR_DROP_INS,
  ETCD_CONFIG,
  ETCD_DATA,
  ETCDCTL,
  RELEASE_DIRECTORY,
  RELEASES,
} from './layout.ts'
import { type ControlPlaneServer, type NamedHost, runOn, waitFor } from './server.ts'

type Service = 'keelson-etcd' | 'keelson-coordinator' | 'keelson-fencer'

const UNITS = '/etc/systemd/system'
const TIMER = 'keelson-etcd-certificate.timer'
const ETCD_UNITS = ['keelson-etcd.service', 'keelson-etcd-certificate.service', TIMER]
/** A service that has exited this often since the CLI started it has failed. */
const CRASH_LIMIT = 3
/** A service's previous process stays in the cluster status for up to 10 s. */
const STABLE_MS = 12_000
const MAX_PROCESSES = 4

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

/** Also resets systemd's count of its restarts. */
export async function restartService(server: NamedHost, service: Service): Promise<void> {
  await runOn(
    server,
    `systemctl reset-failed ${service} 2>/dev/null || true
    systemctl restart ${service}`,
  )
}

/** Waits until one process has stayed up and `isServing`. Raises ABORTED if it keeps exiting. */
export async function untilStable(
  session: Session,
  server: NamedHost,
  service: Service,
  isServing: () => Promise<boolean>,
): Promise<void> {
  const { clock } = session.terminal
  const pids = new Set<string>()
  let seen = { pid: '', since: 0 }
  await waitFor(session, `${service} on ${server.name}`, async () => {
    await requireNoCrashLoop(server, service)
    const pid = (await runOn(server, `systemctl show -P MainPID ${service}`)).trim()
    // A slow crash loop is rarely seen between two of its starts.
    if (pids.add(pid).size > MAX_PROCESSES) throw await serviceFailure(server, service)
    if (pid !== seen.pid || pid === '0') seen = { pid, since: clock.now() }
    return clock.now() - seen.since >= STABLE_MS && isServing()
  })
}

/** Raises ABORTED, with the end of its log, if a service is down and keeps exiting. */
export async function requireNoCrashLoop(server: NamedHost, service: Service): Promise<void> {
  const shown = await runOn(server, `systemctl show -p NRestarts -p SubState ${service}`)
  const restarts = Number(/NRestarts=(\d+)/.exec(shown)?.[1])
  if (shown.includes('=failed') || (shown.includes('=auto-restart') && restarts >= CRASH_LIMIT))
    throw await serviceFailure(server, service)
}

/** The error for a service that does not stay up. */
export async function serviceFailure(server: NamedHost, service: Service): Promise<KeelsonError> {
  const log = await runOn(server, `journalctl -q -u ${service} -o cat -n 8 || true`)
  return new KeelsonError('ABORTED', `${service} keeps exiting on ${server.name}`, {
    details: [...log.trim().split('\n').map(logText), `see there: journalctl -u ${service}`],
  })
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
