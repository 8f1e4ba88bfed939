/** The rights that the layer has in a real cluster, for tests that run it as a process. */
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { ControlPlane } from './control-plane.ts'

type Cluster = Omit<ControlPlane, 'kill'>

const MANIFESTS = join(import.meta.dirname, '../../deploy/kubernetes/csi')
const NAMESPACE = '--namespace=keelson-csi'

/** Applies the shipped RBAC, and returns a kubeconfig for the layer's ServiceAccount. */
export async function applyShippedRbac(kubernetes: Cluster): Promise<string> {
  const roles = (await readdir(MANIFESTS)).filter((name) => name.startsWith('rbac'))
  const files = ['namespace.yaml', ...roles].map((name) => `--filename=${join(MANIFESTS, name)}`)
  await kubernetes.kubectl('apply', NAMESPACE, ...files)
  return layerKubeconfig(kubernetes)
}

/** Writes a kubeconfig for a shipped ServiceAccount, which must exist, and returns its path. */
export async function layerKubeconfig(
  kubernetes: Cluster,
  account = 'keelson-kubernetes',
): Promise<string> {
  const { directory, kubeconfig, kubectl } = kubernetes
  const config = JSON.parse(await readFile(kubeconfig, 'utf8'))
  const token = await kubectl('create', 'token', account, NAMESPACE, '--duration=24h')
  config.users[0].user.token = token.trim()

  const path = join(directory, `${account}.kubeconfig`)
  await writeFile(path, JSON.stringify(config), { mode: 0o600 })
  return path
}
