/** The preflight checks of a full setup. They are pure, and report all problems together. */
import { CONTROL_PLANE_PORTS } from '../control-plane/index.ts'
import { size } from '../output/index.ts'
import { type Membership, preflight } from '../ssh/index.ts'
import type { SurveyedServer } from './facts.ts'
import type { ServerPlan } from './record.ts'

/** A failed check or a warning. */
export interface Problem {
  /** Empty if it concerns the whole cluster. */
  readonly server: string
  readonly result: 'warning' | 'fails'
  readonly text: string
}

/** Collects problems. */
export interface Report {
  readonly problems: readonly Problem[]
  fail(server: string, text: string): void
  warn(server: string, text: string): void
}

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

const RELEASES = ['debian 12', 'debian 13']
const NEEDED_BYTES = 2 * 1024 ** 3
const COORDINATOR_BYTES = 6 * 1024 ** 3
const SLOW_FSYNC_MS = 25
/** The setup resolves or replaces the other checks of an enrollment. */
const ENROLLMENT_CHECKS = ['architecture', 'services', 'clock', 'room']

/** An empty report. */
export function createReport(): Report {
  const problems: Problem[] = []
  return {
    problems,
    fail: (server, text) => void problems.push({ server, result: 'fails', text }),
    warn: (server, text) => void problems.push({ server, result: 'warning', text }),
  }
}

/** The etcd and API ports of a server. */
export function controlPortsOf({ role }: ServerPlan): string[] {
  return role === 'node' ? [] : CONTROL_PLANE_PORTS.map((port) => `tcp/${port}`)
}

/** Checks that no two servers share a name, machine ID or address. */
export function checkDistinct(
  servers: readonly (SurveyedServer & { readonly plan: ServerPlan })[],
  report: Report,
): void {
  for (const [index, { facts, name, plan, ssh }] of servers.entries())
    for (const other of servers.slice(0, index)) {
      if (other.name === name)
        report.fail(ssh, `has the same name as ${other.ssh}, "${name}"; change it with hostnamectl`)
      if (other.facts.machineId === facts.machineId)
        report.fail(
          ssh,
          `has the same machine ID as ${other.ssh}; on a clone, delete /etc/machine-id and /var/lib/dbus/machine-id, and run systemd-machine-id-setup`,
        )
      if (plan.address !== '' && other.plan.address === plan.address)
        report.fail(
          ssh,
          `has the same address as ${other.ssh}, ${plan.address}; pass --cluster-network`,
        )
    }
}

/** Checks that a server can take its role. */
export function checkSuitable(
  { controlPlane, facts, name, survey }: SurveyedServer,
  plan: ServerPlan,
  build: Pick<Membership, 'agent' | 'machine'>,
  report: Report,
): void {
  const freePorts = [
    ...(survey.agent.clusterId === '' ? NODE_PORTS : []),
    ...(controlPlane.isManaged ? [] : controlPortsOf(plan)),
  ]
  const taken = freePorts.filter((port) => facts.listening.includes(port))
  if (taken.length > 0) report.fail(name, `another program listens on ${taken.join(', ')}`)
  if (facts.record?.isComplete) return
  for (const check of preflight(survey, { ...build, clusterId: '', presence: 'unknown' }))
    if (ENROLLMENT_CHECKS.includes(check.name) && check.result !== 'ok')
      report[check.result === 'fails' ? 'fail' : 'warn'](name, `${check.name}: ${check.text}`)
  if (!RELEASES.includes(facts.release))
    report.fail(name, `runs ${survey.os}, but the setup needs Debian 12 or 13`)
  if (!facts.record && facts.freeBytes < NEEDED_BYTES)
    report.fail(name, `${size(facts.freeBytes)} free in /var/lib, ${size(NEEDED_BYTES)} needed`)
  else if (plan.role === 'coordinator' && facts.freeBytes < COORDINATOR_BYTES)
    report.warn(
      name,
      `image downloads may fail with less than ${size(COORDINATOR_BYTES)} free in /var/lib`,
    )
  if (facts.links.some(({ leased }) => leased.includes(plan.address)))
    report.warn(name, 'the address comes from DHCP; reserve it, because it must never change')
  if (!facts.isClockSynchronized)
    report.warn(name, 'the clock is not synchronized; install chrony or systemd-timesyncd')
  if (plan.role !== 'node' && facts.fsyncMs > SLOW_FSYNC_MS)
    report.warn(
      name,
      `a synchronous write to /var/lib takes ${Math.round(facts.fsyncMs)} ms, which is slow for etcd`,
    )
  if (plan.role === 'witness') return
  if (facts.runsOvn)
    report.fail(
      name,
      'OVN is running; if it is unused, run: systemctl disable --now ovn-central ovn-host',
    )
  if (!facts.hasKvm && plan.labels[EMULATION_LABEL] !== 'true')
    report.fail(
      name,
      'KVM is unavailable; enable virtualization in the firmware, or pass --emulation',
    )
  if (facts.cpus < 2)
    report.warn(
      name,
      'its only CPU is reserved for the host, so it runs no VMs without a hardware profile',
    )
}
