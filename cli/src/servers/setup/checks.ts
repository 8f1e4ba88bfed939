/** The preflight checks of a full setup. They are pure, and report all problems together. */
import { WIREGUARD_PORT } from '@keelson/shared/node-items'
import { size } from '../../output/index.ts'
import { type Membership, preflight } from '../agent/index.ts'
import { CONTROL_PLANE_PORTS } from '../control-plane/index.ts'
import type { Report } from '../host/index.ts'
import type { ServerPlan } from './record.ts'
import type { SurveyedServer } from './survey.ts'

/** Lets a node without KVM run VMs. */
export const EMULATION_LABEL = 'machine.keelson.io/emulation'

/** DRBD, migration control, snapshot transfers, migration data and Geneve. */
export const NODE_PORTS: readonly string[] = [
  'tcp/7000',
  'tcp/6092',
  'tcp/6093',
  'tcp/49152',
  'udp/6091',
]

/** Carries DRBD and Geneve in a cluster with encryption in transit. */
export const TUNNEL_PORT = `udp/${WIREGUARD_PORT}`

const RELEASES = ['debian 12', 'debian 13']
const NEEDED_BYTES = 2 * 1024 ** 3
const COORDINATOR_BYTES = 6 * 1024 ** 3
const SLOW_FSYNC_MS = 25
/** The setup resolves or replaces the other checks of an enrollment. */
const ENROLLMENT_CHECKS = ['architecture', 'services', 'clock', 'room']

/** The etcd and API ports of a server. */
export function controlPortsOf({ role }: ServerPlan): string[] {
  return role === 'node' ? [] : CONTROL_PLANE_PORTS.map((port) => `tcp/${port}`)
}

/** Checks that no two servers share a name, machine ID or address. */
export function checkDistinct(
  servers: readonly (SurveyedServer & { readonly plan: ServerPlan })[],
  report: Report,
): void {
  for (const [index, { name, plan, ssh, survey }] of servers.entries()) {
    for (const other of servers.slice(0, index)) {
      if (other.name === name) {
        report.fail(ssh, `has the same name as ${other.ssh}, "${name}"; change it with hostnamectl`)
      }

      if (other.survey.machineId === survey.machineId) {
        report.fail(
          ssh,
          `has the same machine ID as ${other.ssh}; on a clone, delete /etc/machine-id and /var/lib/dbus/machine-id, and run systemd-machine-id-setup`,
        )
      }

      if (plan.address !== '' && other.plan.address === plan.address) {
        report.fail(
          ssh,
          `has the same address as ${other.ssh}, ${plan.address}; pass --cluster-network`,
        )
      }
    }
  }
}

/** Checks that a server can take its role. */
export function checkSuitable(
  { name, survey }: SurveyedServer,
  plan: ServerPlan,
  build: Pick<Membership, 'agent' | 'machine'>,
  report: Report,
): void {
  const freePorts = [
    ...(survey.agent.clusterId === '' ? NODE_PORTS : []),
    ...(survey.controlPlane.isManaged ? [] : controlPortsOf(plan)),
  ]

  const taken = freePorts.filter((port) => survey.listening.includes(port))
  if (taken.length > 0) report.fail(name, `another program listens on ${taken.join(', ')}`)
  if (survey.record?.isComplete) return

  for (const check of preflight(survey, { ...build, clusterId: '', presence: 'unknown' })) {
    if (ENROLLMENT_CHECKS.includes(check.name ?? '')) report.add({ ...check, server: name })
  }

  if (!RELEASES.includes(survey.release)) {
    report.fail(name, `runs ${survey.os}, but the setup needs Debian 12 or 13`)
  }

  if (!survey.record && survey.freeBytes < NEEDED_BYTES) {
    report.fail(name, `${size(survey.freeBytes)} free in /var/lib, ${size(NEEDED_BYTES)} needed`)
  } else if (plan.role === 'coordinator' && survey.freeBytes < COORDINATOR_BYTES) {
    report.warn(
      name,
      `image downloads may fail with less than ${size(COORDINATOR_BYTES)} free in /var/lib`,
    )
  }

  if (survey.links.some(({ leased }) => leased.includes(plan.address))) {
    report.warn(name, 'the address comes from DHCP; reserve it, because it must never change')
  }

  if (!survey.isClockSynchronized) {
    report.warn(name, 'the clock is not synchronized; install chrony or systemd-timesyncd')
  }

  if (plan.role !== 'node' && survey.fsyncMs > SLOW_FSYNC_MS) {
    report.warn(
      name,
      `a synchronous write to /var/lib takes ${Math.round(survey.fsyncMs)} ms, which is slow for etcd`,
    )
  }

  if (plan.role === 'witness') return

  if (survey.runsOvn) {
    report.fail(
      name,
      'OVN is running; if it is unused, run: systemctl disable --now ovn-central ovn-host',
    )
  }

  if (!survey.hasKvm && plan.labels[EMULATION_LABEL] !== 'true') {
    report.fail(
      name,
      'KVM is unavailable; enable virtualization in the firmware, or pass --emulation',
    )
  }

  if (survey.cpus < 2) {
    report.warn(
      name,
      'its only CPU is reserved for the host, so it runs no VMs without a hardware profile',
    )
  }
}
