/** The steps of `platform install`, in order. */
import { DRIVER } from '@keelson/shared/csi'
import type { Session } from '../../verb/index.ts'
import {
  type Artifact,
  inParallel,
  onEachServer,
  requireNoCrashLoop,
  runOn,
  waitFor,
} from '../host/index.ts'
import type { Downloads } from './downloads.ts'
import { startKubernetesEtcd } from './etcd.ts'
import { renderFirewall } from './firewall.ts'
import { initKubernetes, joinKubernetes, promoteNode } from './kubeadm.ts'
import { MANAGED_NODE } from './kubeadm-config.ts'
import {
  deleteLayerSecret,
  enableNodePlugin,
  LAYER_SERVICE,
  revokeLayerTokens,
  startLayer,
} from './layer.ts'
import { CONTROL_PORTS, KUBECTL } from './layout.ts'
import { LAYER_NAMESPACE, layerObjects, podNetworkObjects } from './manifests.ts'
import { establishedMember, isControlNode, recordedPlatform, withoutWitness } from './plan.ts'
import { prepareServer } from './prepare.ts'
import { type PlatformPlan, type PlatformServer, writePlatformRecord } from './survey.ts'

/** What an installation needs besides its plan. */
export interface InstallInputs {
  readonly downloads: Downloads
  readonly backup: Artifact | undefined
  /** Installs the bundle through a control plane node. */
  applyBundle(server: PlatformServer): Promise<void>
}

/** Carries out a checked plan, and returns when tenants can run pods with volumes. */
export async function installPlatform(
  session: Session,
  plan: PlatformPlan,
  all: readonly PlatformServer[],
  { applyBundle, backup, downloads }: InstallInputs,
): Promise<void> {
  const { progress } = session
  const servers = withoutWitness(all)
  const members = plan.controlPlane.map(({ name }) => servers.find((one) => one.name === name)!)
  const first = establishedMember(members) ?? members[0]!

  for (const former of recordedPlatform(all)?.controlPlane ?? []) {
    if (!isControlNode(plan, former)) await revokeLayerTokens(session, former.name)
  }

  // The record tells the next run that the files and ports are Keelson's.
  await inParallel(servers, (server) => writePlatformRecord(server, { plan, phase: 'installing' }))

  const firewall = renderFirewall(plan, all)
  await onEachServer(session, servers, (server, own) =>
    prepareServer(own, server, plan, downloads, firewall),
  )

  progress.note('starting etcd for Kubernetes')
  await startKubernetesEtcd(session, first, members, backup)
  await joinNodes(session, plan, first, servers)

  progress.note('installing the pod network')

  const hasRouter = plan.podNetwork === 'kube-router'
  if (hasRouter) await applyObjects(session, first, 'kube-system', await podNetworkObjects(plan))

  progress.note('starting the CSI driver and the Kubernetes layer')
  for (const server of servers) await enableNodePlugin(server)
  await applyObjects(session, first, LAYER_NAMESPACE, await layerObjects(plan))
  await onEachServer(session, members, (server, own) => startLayer(own, server))
  await deleteLayerSecret(session, first)

  // Cilium is a part of the bundle.
  if (!hasRouter) await applyBundle(first)

  progress.note('waiting for Kubernetes')
  await untilUsable(session, plan, members, servers)
  if (hasRouter) await applyBundle(first)

  // A scheduled backup of the cluster state expects a snapshot from now on.
  await inParallel(members, (server) => runOn(server, 'systemctl start keelson-kubernetes-backup'))
  await inParallel(servers, (server) => writePlatformRecord(server, { plan, phase: 'installed' }))
  progress.clear()
}

async function joinNodes(
  session: Session,
  plan: PlatformPlan,
  first: PlatformServer,
  servers: readonly PlatformServer[],
): Promise<void> {
  if (!first.survey.hasJoined) {
    session.progress.note(`${first.name}: running kubeadm init`)
    await initKubernetes(first, plan)
  }

  // DaemonSets would never be ready on a node that Keelson has deleted.
  const isGone = servers.map(({ name }) => `metadata.name!=${name}`).join()
  await waitFor(session, 'the API server', () =>
    runOn(first, `${KUBECTL} delete nodes --selector ${MANAGED_NODE} --field-selector ${isGone}`),
  )

  const others = servers.filter((one) => one !== first)
  await onEachServer(session, others, async (server, own) => {
    if (!server.survey.hasJoined) {
      own.progress.note('running kubeadm join')
      await joinKubernetes(server, first, plan)
    }

    if (!isControlNode(plan, server)) return

    if (!server.survey.hasControlPlane) {
      own.progress.note('adding the control plane')
      await promoteNode(server, first, plan)
    }

    await untilApiServes(own, server)
  })
}

/** Waits for a control plane node's own API server, and so for its etcd member. */
export async function untilApiServes(session: Session, server: PlatformServer): Promise<void> {
  const url = `https://${server.address}:${CONTROL_PORTS.api}`
  await waitFor(session, `the API server on ${server.name}`, () =>
    runOn(server, `${KUBECTL} --server ${url} --request-timeout 20s get --raw /readyz`),
  )
}

/** Retries, because an API server that has just joined may still be starting. */
export async function applyObjects(
  session: Session,
  server: PlatformServer,
  namespace: string,
  items: readonly object[],
): Promise<void> {
  const command = `${KUBECTL} -n ${namespace} apply --server-side --force-conflicts --field-manager keelson-platform -f -`
  const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
  await waitFor(session, `the API server to accept the objects of ${namespace}`, () =>
    runOn(server, command, list),
  )
}

async function untilUsable(
  session: Session,
  plan: PlatformPlan,
  members: readonly PlatformServer[],
  servers: readonly PlatformServer[],
): Promise<void> {
  const csiNodes = servers.map(({ name }) => `csinode/${name}`).join(' ')
  const conditions = {
    'the pod network': '-n kube-system rollout status daemonset',
    'the cluster DNS': '-n kube-system rollout status deployment/coredns',
    'the CSI sidecars': `-n ${LAYER_NAMESPACE} rollout status daemonset/csi-controller`,
    'the CSI node plugins': `wait ${csiNodes} --for 'jsonpath={.spec.drivers[?(@.name=="${DRIVER}")].nodeID}'`,
    'the StorageClass': `wait storageclass/${plan.storageClass} --for create`,
    'the root tenant': '-n tenant-root wait tenants.apps.cozystack.io/root --for condition=Ready',
  }

  for (const [what, command] of Object.entries(conditions)) {
    await waitFor(session, what, async () => {
      for (const member of members) await requireNoCrashLoop(member, LAYER_SERVICE)
      return runOn(
        members[0]!,
        `${KUBECTL} ${command} --timeout 20s ||
          { ${KUBECTL} get pods --all-namespaces | grep -v Running >&2; exit 1; }`,
      )
    })
  }
}
