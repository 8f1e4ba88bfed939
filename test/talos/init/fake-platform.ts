/**
 * What runs on the fake nodes after their bootstrap: a real API server, coordinator and Kubernetes
 * layer, with simulated agents. Flux and KubeVirt are fakes, and no pod runs.
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type ControlPlane, startControlPlane } from '../../kubernetes/control-plane.ts'
import { register, startPod } from '../../kubernetes/driver.ts'
import { installKubeVirt, playKubeVirt } from '../../kubernetes/kubevirt.ts'
import { kubernetesProgram } from '../../kubernetes/programs.ts'
import { schemalessDefinition } from '../../kubernetes/published-kinds.ts'
import { RELEASES } from '../../kubernetes/releases.ts'
import { applyShippedRbac } from '../../kubernetes/shipped-rbac.ts'
import { startCluster } from '../../programs/cluster.ts'

export interface FakePlatform extends AsyncDisposable {
  readonly kubernetes: ControlPlane
  readonly hostnames: readonly string[]
  /** Starts KubeVirt and the Kubernetes layer, as Flux would once the bundle is applied. */
  startComponents(): Promise<void>
}

/** Writes a `kubectl` to `bin` that also answers `exec`, with the coordinator's context. */
export async function startFakePlatform(bin: string): Promise<FakePlatform> {
  await using starting = new AsyncDisposableStack()
  const kubernetes = starting.use(await startControlPlane({ kwok: true }))

  // The chart's node port, on the first node.
  const keelson = starting.use(await startCluster({ coordinators: ['127.0.0.5:30443'] }))

  // A simulated node's name selects its model. These four have NVMe disks.
  keelson.startSimulatedNodes(4, '--ephemeral', '--name-prefix=talos')

  const hostnames = await keelson.untilOnline(4)
  for (const name of hostnames) await register(kubernetes, name)

  await kubernetes.apply(...fluxDefinitions())

  const script = `#!/bin/sh
    case "$*" in
      *' -- cat /var/lib/keelson/coordinator/config.yaml') exec cat ${keelson.config} ;;
    esac
    exec ${await kubernetesProgram('kubectl')} "$@"`

  await mkdir(bin)
  await writeFile(join(bin, 'kubectl'), script, { mode: 0o755 })

  const running = starting.move()
  return {
    hostnames,
    kubernetes,
    async startComponents() {
      await kubernetes.kubectl('wait', '--for=create', '--timeout=3m', 'namespace/keelson')

      await installKubeVirt(kubernetes)
      running.use(playKubeVirt(kubernetes))
      await applyShippedRbac(kubernetes)

      for (const { stop } of (await startPod(kubernetes, keelson, ['keelson'])).values()) {
        running.defer(stop)
      }
    },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  }
}

/** Every HelmRelease is ready as soon as it exists. */
function fluxDefinitions(): object[] {
  const releases = structuredClone(RELEASES)
  const { openAPIV3Schema: schema } = releases.spec.versions[0]!.schema
  const ready = { type: 'Ready', status: 'True', reason: 'Installed', message: '' }
  Object.assign(schema, { properties: { status: { ...schema, default: { conditions: [ready] } } } })

  const sources = ['ExternalArtifact', 'GitRepository', 'HelmChart', 'HelmRepository']
  return [
    releases,
    ...sources.map((kind) => schemalessDefinition('source.toolkit.fluxcd.io/v1', kind)),
  ]
}
