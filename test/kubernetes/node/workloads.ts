/** Small workloads for tests on the node, and what to print when one fails. */
import { applySnapshotKinds } from '../driver.ts'
import { kubernetesProgram } from '../programs.ts'
import { addImage } from './images.ts'
import type { TestNode } from './node.ts'
import { programImage } from './stand-ins.ts'

/** Starts a BusyBox pod with a claim mounted at /data, and waits until it is ready. */
export async function startPodWithClaim(
  node: TestNode,
  namespace: string,
  name: string,
  claimName: string,
): Promise<void> {
  const container = {
    name: 'app',
    image: 'busybox',
    command: ['sleep', 'infinity'],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  }

  await node.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace },
    spec: {
      containers: [container],
      terminationGracePeriodSeconds: 1,
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }],
    },
  })
  await node.kubectl(
    'wait',
    '--for=condition=Ready',
    `pod/${name}`,
    '-n',
    namespace,
    '--timeout=5m',
  )
}

/** Installs the snapshot CRDs and their controller, which Kubernetes does not include. */
export async function installSnapshotController(node: TestNode): Promise<void> {
  const name = 'snapshot-controller'
  const image = `registry.example/${name}:1`
  await applySnapshotKinds(node)
  await addImage(node, programImage(image, await kubernetesProgram(name)))

  const metadata = { name, namespace: 'kube-system' }
  await node.apply(
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
    {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRoleBinding',
      metadata: { name },
      roleRef: {
        apiGroup: 'rbac.authorization.k8s.io',
        kind: 'ClusterRole',
        name: 'cluster-admin',
      },
      subjects: [{ kind: 'ServiceAccount', ...metadata }],
    },
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { serviceAccountName: name, containers: [{ name, image }] },
    },
  )
}

/** Prints the pods and the latest warning events. */
export async function printDiagnostics(node: TestNode): Promise<void> {
  const pods = await node.kubectl('get', 'pods', '--all-namespaces')
  const warnings = await node.kubectl('events', '--all-namespaces', '--types=Warning')
  process.stderr.write(`${pods}\n${warnings.slice(-8_000)}\n`)
}
