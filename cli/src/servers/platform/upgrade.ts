/** Replaces the programs of a running Kubernetes, one node at a time. */
import type { Session } from '../../verb/index.ts'
import { inParallel, type Report, runOn, untilStable } from '../host/index.ts'
import { backUpKubernetes } from './backup.ts'
import type { Downloads, Installable } from './downloads.ts'
import { STORE_SERVICE, untilStoreServes } from './etcd.ts'
import { untilApiServes } from './install.ts'
import { upgradeWithKubeadm } from './kubeadm.ts'
import { PROGRAMS, WORKER_PORTS } from './layout.ts'
import { INTERMEDIATE_RELEASES, KUBERNETES, type KubernetesRelease } from './pins.ts'
import { deliver, importImages } from './prepare.ts'
import { stopPods } from './removal.ts'
import {
  type PlatformNode,
  type PlatformPlan,
  type PlatformServer,
  writePlatformRecord,
} from './survey.ts'

interface Upgrade {
  readonly session: Session
  /** The nodes with a control plane. */
  readonly members: readonly PlatformServer[]
  /** All nodes, in the order of their upgrade. */
  readonly servers: readonly PlatformServer[]
}

function minorOf(version: string): number {
  return Number(version.split('.')[1])
}

/** The releases that the oldest of the nodes has to pass through, oldest first. */
export function intermediateReleases(nodes: readonly PlatformNode[]): KubernetesRelease[] {
  // An upgrade keeps only the records of joined nodes, so another one could start a downgrade.
  const records = nodes.flatMap(({ survey }) => (survey.hasJoined ? (survey.record ?? []) : []))

  return INTERMEDIATE_RELEASES.filter(({ version }) =>
    records.some(
      ({ phase, plan }) =>
        minorOf(plan.version) < minorOf(version) ||
        (plan.version === version && phase === 'upgrading'),
    ),
  )
}

/** Checks that this CLI can add to the nodes' Kubernetes, or upgrade it. */
export function checkVersions(
  nodes: readonly PlatformNode[],
  isUpgrade: boolean,
  report: Report,
): void {
  if (isUpgrade && !nodes.some(({ survey }) => survey.hasJoined)) {
    report.fail('', 'Kubernetes is not installed; run keelson platform install')
  }

  const known = [...INTERMEDIATE_RELEASES, KUBERNETES].map(({ version }) => version)

  for (const { name, survey } of nodes) {
    if (!survey.record) continue

    const { version } = survey.record.plan
    const isInterrupted = survey.record.phase === 'upgrading'

    if (version.localeCompare(KUBERNETES.version, 'en', { numeric: true }) > 0) {
      report.fail(name, `has Kubernetes ${version}, which cannot be downgraded; use a newer CLI`)
    } else if (minorOf(version) + 1 < minorOf(known[0]!)) {
      report.fail(
        name,
        `has Kubernetes ${version}; first upgrade with a CLI that has v1.${minorOf(version) + 1}`,
      )
    } else if (isInterrupted && !(isUpgrade && known.includes(version))) {
      report.fail(
        name,
        `the upgrade to ${version} was interrupted; repeat keelson platform upgrade with its CLI`,
      )
    } else if (version !== KUBERNETES.version && !isUpgrade) {
      report.fail(name, `has Kubernetes ${version}; first run keelson platform upgrade`)
    } else if (minorOf(version) < minorOf(KUBERNETES.version)) {
      report.warn(name, 'its pods restart, because the minor version changes')
    }
  }
}

/** Skips what already has the new version, and stops at the first node that fails. */
export async function upgradeNodes(
  session: Session,
  plan: PlatformPlan,
  all: readonly PlatformServer[],
  downloads: Downloads,
): Promise<void> {
  const members = all.filter(({ survey }) => survey.hasControlPlane)
  const servers = [
    ...members,
    ...all.filter(({ survey }) => survey.hasJoined && !survey.hasControlPlane),
  ]

  const upgrade: Upgrade = { session, members, servers }
  const kubelet = downloads.programs.filter(({ name }) => name === 'kubelet')
  const otherPrograms = downloads.programs.filter(({ name }) => name !== 'kubelet')

  // An interrupted run may have left a kubelet stopped.
  await inParallel(servers, (server) => runOn(server, 'systemctl start kubelet'))
  await untilHealthy(upgrade)
  await backUpKubernetes(session, members[0]!, 'upgrade')

  if (downloads.images.length > 0) session.progress.note('importing images')

  // kubeadm upgrades the DaemonSets of all nodes at once.
  await inParallel(servers, (server) => importImages(server, downloads))

  // An API server cannot skip a minor version. A kubelet may be three behind, so pods restart once.
  for (const { kubeadm, release } of downloads.intermediates) {
    await upgradeControlPlane(upgrade, { ...plan, version: release.version }, [kubeadm])
  }

  await upgradeControlPlane(upgrade, plan, otherPrograms)
  await upgradeKubelets(upgrade, plan, kubelet)
}

/** With one member down, restarting another would cost the quorum. */
async function untilHealthy({ members, session }: Upgrade): Promise<void> {
  await inParallel(members, (member) => untilApiServes(session, member))
}

async function upgradeControlPlane(
  upgrade: Upgrade,
  plan: PlatformPlan,
  programs: readonly Installable[],
): Promise<void> {
  const { members, servers, session } = upgrade

  // No node changes before all have the record, so an older record proves that none has begun.
  await inParallel(servers, (server) => writePlatformRecord(server, { plan, phase: 'upgrading' }))

  for (const server of servers) {
    session.progress.note(`${server.name}: upgrading to ${plan.version}`)
    await deliver(server, programs)
    await restartIfReplaced(server, 'containerd', 'containerd')

    if (members.includes(server)) {
      await restartIfReplaced(server, STORE_SERVICE, 'etcd')
      await untilStoreServes(session, server)
      await untilHealthy(upgrade)
    }

    await upgradeWithKubeadm(server, plan, server === members[0])
    await untilHealthy(upgrade)
  }
}

/** Comes last, because no kubelet may be newer than an API server. */
async function upgradeKubelets(
  upgrade: Upgrade,
  plan: PlatformPlan,
  kubelet: readonly Installable[],
): Promise<void> {
  const { servers, session } = upgrade

  for (const server of servers) {
    session.progress.note(`${server.name}: upgrading the kubelet`)

    // A kubelet must not take over the containers of another minor version.
    const installed = await runOn(server, `${PROGRAMS}/bin/kubelet --version`)
    if (minorOf(installed) !== minorOf(plan.version)) await stopPods(server)

    await deliver(server, kubelet)
    await restartIfReplaced(server, 'kubelet', 'kubelet')

    const probe = `curl -fsS -m 10 --noproxy '*' http://127.0.0.1:${WORKER_PORTS.kubeletHealth}/healthz`
    await untilStable(session, server, 'kubelet', async () => (await runOn(server, probe)) === 'ok')
    await untilHealthy(upgrade)
  }
}

async function restartIfReplaced(
  server: PlatformServer,
  unit: string,
  program: string,
): Promise<void> {
  await runOn(
    server,
    `[ "$(readlink /proc/$(systemctl show -P MainPID ${unit})/exe)" -ef ${PROGRAMS}/bin/${program} ] || systemctl restart ${unit}`,
  )
}
