/** The Kubernetes layer between a coordinator and an API server, for measuring it. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { ControlPlane } from '../kubernetes/control-plane.ts'
import { podOf } from '../kubernetes/objects.ts'
import { applyShippedRbac } from '../kubernetes/shipped-rbac.ts'
import { type Program, start, until } from '../programs/index.ts'
import type { BenchCluster } from './cluster.ts'

/** A layer that can be killed and started again. */
export interface Layer {
  /** The newest process. */
  current: Program
  readonly run: () => Program
}

/** Starts the layer, and waits until it serves. */
export async function startLayer(
  cluster: BenchCluster,
  kubernetes: ControlPlane,
  port: number,
): Promise<Layer> {
  const path = (name: string) => join(kubernetes.directory, name)
  const { authority, server, token } = cluster.access
  await writeFile(path('ca.pem'), authority)
  await writeFile(path('layer-token'), token, { mode: 0o600 })

  const kubeconfig = await applyShippedRbac(kubernetes)
  const run = () =>
    start('deploy/bin/keelson-kubernetes', [
      'run',
      '--server',
      server,
      '--ca',
      path('ca.pem'),
      '--token-file',
      path('layer-token'),
      '--csi-socket',
      path('csi.sock'),
      '--kubeconfig',
      kubeconfig,
      '--scheduler-port',
      String(port),
    ])

  const layer = { current: run(), run }
  await until('the layer', () => isServing(port))
  return layer
}

/** Whether the layer answers the scheduler, which it does once it knows everything. */
export function isServing(port: number): Promise<true | undefined> {
  return question(port, ['x']).then(
    () => true,
    () => undefined,
  )
}

/** Asks as the scheduler does. */
export async function question(port: number, nodes: readonly string[]): Promise<unknown> {
  const pod = {
    ...podOf('bench', [{ name: 'bench-0', mib: 16 }]),
    metadata: { name: 'b', namespace: 'default' },
  }

  const body = JSON.stringify({ Pod: pod, NodeNames: nodes })
  const answer = await fetch(`http://127.0.0.1:${port}/prioritize`, { method: 'POST', body })
  return answer.json()
}

/** Works on a few at a time. */
export async function inParallel<T>(items: readonly T[], work: (item: T) => Promise<unknown>) {
  const rest = items[Symbol.iterator]()

  const worker = async () => {
    for (const item of rest) await work(item)
  }

  await Promise.all(Array.from({ length: 16 }, worker))
}
