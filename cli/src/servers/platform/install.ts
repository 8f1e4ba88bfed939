/** The steps of `platform install`, in order. */
import { DRIVER } from '@keelson/shared/csi'
import type { Session } from '../../verb/index.ts'
import { inParallel, onEachServer, requireNoCrashLoop, runOn, waitFor } from '../host/index.ts'
import type { Downloads } from './downloads.ts'
import { startKubernetesEtcd } from './etcd.ts'
import { renderFirewall } from './firewall.ts'
import { initKubernetes, joinKubernetes } from './kubeadm.ts'
import { enableNodePlugin, LAYER_SERVICE, startLayer } from './layer.ts'
import { KUBECTL } from './layout.ts'
import { LAYER_NAMESPACE, layerObjects, podNetworkObjects } from './manifests.ts'
import { withoutWitness } from './plan.ts'
import { prepareServer } from './prepare.ts'
import { type PlatformPlan, type PlatformServer, writePlatformRecord } from './survey.ts'

/** Carries out a checked plan, and returns when tenants can run pods with volumes. */
export async function installPlatform(
  session: Session,
  plan: PlatformPlan,
  all: readonly PlatformServer[],
  downloads: Downloads,
): Promise<void> {
  const { progress } = session
  const servers = withoutWitness(all)
  const members = plan.controlPlane.map(({ name }) => servers.find((one) => one.name === name)!)
  const first = members[0]!

  // The record comes first: it tells the next run that the files and ports are Keelson's.
  await inParallel(servers, (server) => writePlatformRecord(server, { plan, phase: 'installing' }))
  const firewall = renderFirewall(plan, all)
  await onEachServer(session, servers, (server, own) =>
    prepareServer(own, server, plan, downloads, firewall),
  )

  progress.note('starting etcd for Kubernetes')
  await startKubernetesEtcd(session, members)

  const newServers = servers.filter(({ survey }) => !survey.hasJoined)
  await onEachServer(
    session,
    newServers.filter((one) => one === first),
    (server, own) => {
      own.progress.note('running kubeadm init')
      return initKubernetes(server, plan)
    },
  )
  await onEachServer(
    session,
    newServers.filter((one) => one !== first),
    (server, own) => {
      own.progress.note('running kubeadm join')
      return joinKubernetes(server, first, plan)
    },
  )

  progress.note('installing the pod network')
  await applyObjects(session, first, 'kube-system', await podNetworkObjects(plan))

  progress.note('starting the CSI driver and the Kubernetes layer')
  for (const server of servers) await enableNodePlugin(server)
  await applyObjects(session, first, LAYER_NAMESPACE, await layerObjects(plan))
  await onEachServer(session, members, (server, own) => startLayer(own, server))

  progress.note('waiting for Kubernetes')
  await untilUsable(session, plan, members, servers)
  await inParallel(servers, (server) => writePlatformRecord(server, { plan, phase: 'installed' }))
  progress.clear()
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
    'the pod network': '-n kube-system rollout status daemonset/kube-router',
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
