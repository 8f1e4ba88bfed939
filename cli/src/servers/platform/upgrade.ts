/** Replaces the programs of a running Kubernetes, one node at a time. */
import type { Session } from '../../verb/index.ts'
import { inParallel, type Report, runOn, untilStable } from '../host/index.ts'
import { backUpKubernetes } from './backup.ts'
import type { Downloads } from './downloads.ts'
import { STORE_SERVICE, untilStoreServes } from './etcd.ts'
import { untilApiServes } from './install.ts'
import { upgradeWithKubeadm } from './kubeadm.ts'
import { PROGRAMS, WORKER_PORTS } from './layout.ts'
import { KUBERNETES_VERSION } from './pins.ts'
import { deliver, importImages } from './prepare.ts'
import { stopPods } from './removal.ts'
import {
  type PlatformNode,
  type PlatformPlan,
  type PlatformServer,
  writePlatformRecord,
} from './survey.ts'

function minorOf(version: string): number {
  return Number(version.split('.')[1])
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

  for (const { name, survey } of nodes) {
    if (!survey.record) continue

    const { version } = survey.record.plan
    const isInterrupted = survey.record.phase === 'upgrading'
    const isCurrent = version === KUBERNETES_VERSION
    const minorsBehind = minorOf(KUBERNETES_VERSION) - minorOf(version)

    if (version.localeCompare(KUBERNETES_VERSION, 'en', { numeric: true }) > 0) {
      report.fail(name, `has Kubernetes ${version}, which cannot be downgraded; use a newer CLI`)
    } else if (minorsBehind > 1) {
      report.fail(
        name,
        `has Kubernetes ${version}; first upgrade with a CLI that has v1.${minorOf(version) + 1}`,
      )
    } else if (isInterrupted && !(isUpgrade && isCurrent)) {
      report.fail(
        name,
        `the upgrade to ${version} was interrupted; repeat keelson platform upgrade with its CLI`,
      )
    } else if (!isCurrent && !isUpgrade) {
      report.fail(name, `has Kubernetes ${version}; first run keelson platform upgrade`)
    } else if (minorsBehind === 1) {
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

  const kubelet = downloads.programs.filter(({ name }) => name === 'kubelet')
  const otherPrograms = downloads.programs.filter(({ name }) => name !== 'kubelet')

  // With one member down, restarting another would cost the quorum.
  const untilHealthy = () => inParallel(members, (member) => untilApiServes(session, member))

  // An interrupted run may have left a kubelet stopped.
  await inParallel(servers, (server) => runOn(server, 'systemctl start kubelet'))
  await untilHealthy()
  await backUpKubernetes(session, members[0]!, 'upgrade')
  await inParallel(servers, (server) => writePlatformRecord(server, { plan, phase: 'upgrading' }))

  // kubeadm upgrades the DaemonSets of all nodes at once.
  await inParallel(servers, (server) => importImages(server, downloads))

  for (const server of servers) {
    session.progress.note(`${server.name}: upgrading to ${plan.version}`)
    await deliver(server, otherPrograms)
    await restartIfReplaced(server, 'containerd', 'containerd')

    if (members.includes(server)) {
      await restartIfReplaced(server, STORE_SERVICE, 'etcd')
      await untilStoreServes(session, server)
      await untilHealthy()
    }

    await upgradeWithKubeadm(server, plan, server === members[0])
    await untilHealthy()
  }

  // No kubelet may be newer than an API server.
  for (const server of servers) {
    session.progress.note(`${server.name}: upgrading the kubelet`)

    // A kubelet must not take over the containers of another minor version.
    const installed = await runOn(server, `${PROGRAMS}/bin/kubelet --version`)
    if (minorOf(installed) !== minorOf(plan.version)) await stopPods(server)

    await deliver(server, kubelet)
    await restartIfReplaced(server, 'kubelet', 'kubelet')

    const probe = `curl -fsS -m 10 --noproxy '*' http://127.0.0.1:${WORKER_PORTS.kubeletHealth}/healthz`
    await untilStable(session, server, 'kubelet', async () => (await runOn(server, probe)) === 'ok')
    await untilHealthy()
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
