/** The control plane of a tenant cluster under Kamaji, with kubectl. Cluster API does not run. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { KubeObject } from '@keelson/shared/bundles'
import { beforeAll, describe, expect, it } from 'vitest'
import { APPS, objectsOf, SPACE } from '../../orders.ts'
import { kubernetesProgram } from '../../programs.ts'
import { lacksCharts, lacksParts } from '../supplied-parts.ts'
import { addControlPlaneImages, installKamaji, startDataStore } from './kamaji-operator.ts'
import { eventually, type Tenant } from './tenant.ts'

const NAME = 'kubernetes-a'
const OBJECTS = objectsOf(APPS.find(({ kind }) => kind === 'Kubernetes')!, 'a', {
  version: 'v1.34',
  controlPlane: { replicas: 1 },
  addons: { monitoringAgents: { enabled: true } },
}) as readonly KubeObject[]

const PATIENT = { failureThreshold: 60, timeoutSeconds: 10 }
/** On a busy machine, the API server takes longer to start than Kamaji's default probes allow. */
const BUSY_MACHINE = {
  probes: { startup: PATIENT, liveness: PATIENT, readiness: { timeoutSeconds: 10 } },
  strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } },
}

function objectOf(kind: string, name = NAME): KubeObject {
  return OBJECTS.find((one) => one.kind === kind && one.metadata.name === name)!
}

/** The object that Kamaji's Cluster API provider derives from the KamajiControlPlane. */
function tenantControlPlane(): object {
  const { metadata, spec } = objectOf('KamajiControlPlane')
  const { pods, services } = objectOf('Cluster').spec.clusterNetwork
  const { ingress, serviceType } = spec.network
  const components = ['apiServer', 'controllerManager', 'scheduler']
  const resources = Object.fromEntries(components.map((name) => [name, spec[name].resources]))
  return {
    apiVersion: 'kamaji.clastix.io/v1alpha1',
    kind: 'TenantControlPlane',
    metadata,
    spec: {
      dataStore: spec.dataStoreName,
      kubernetes: { version: `v${spec.version}`, kubelet: spec.kubelet },
      addons: { ...spec.addons, coreDNS: {} },
      controlPlane: {
        deployment: { ...spec.deployment, ...BUSY_MACHINE, replicas: spec.replicas, resources },
        service: { serviceType },
        ingress: { ingressClassName: ingress.className, hostname: ingress.hostname },
      },
      networkProfile: {
        certSANs: [ingress.hostname.split(':')[0]],
        dnsServiceIPs: spec.addons.coreDNS.dnsServiceIPs,
        podCidr: pods.cidrBlocks[0],
        serviceCidr: services.cidrBlocks[0],
      },
    },
  }
}

export function kamajiTests(tenant: () => Tenant): void {
  const manage = (...args: string[]) => tenant().node.kubectl('-n', SPACE, ...args)
  const field = (object: string, path: string) => manage('get', object, `-ojsonpath={${path}}`)

  /** Uses the tenant's kubeconfig, with the Service in place of the ingress. */
  async function kubectl(...args: string[]): Promise<string> {
    const { node } = tenant()
    const file = join(node.directory, 'tenant-cluster.conf')
    await writeFile(
      file,
      atob(await field(`secret/${NAME}-admin-kubeconfig`, '.data.admin\\.conf')),
    )

    return node.run(await kubernetesProgram('kubectl'), [
      `--kubeconfig=${file}`,
      `--server=https://${await node.serviceAddress(SPACE, NAME)}:6443`,
      `--tls-server-name=${NAME}.shop.example.org`,
      ...args,
    ])
  }

  describe.skipIf(lacksCharts('Kamaji') || lacksParts('Kamaji', 'kamaji'))(
    'a control plane',
    () => {
      beforeAll(async () => {
        const { node } = tenant()
        await installKamaji(node)
        await startDataStore(node)
        await addControlPlaneImages(node, objectOf('KamajiControlPlane').spec.version)
      })

      it('answers kubectl', async () => {
        await tenant().node.apply(tenantControlPlane())
        await eventually(() => kubectl('get', 'services', '-A')).toMatch(
          /kube-dns .* 10\.95\.0\.10/,
        )
        await kubectl('create', 'configmap', 'fruit', '--from-literal=name=apple')
      })

      it('accepts the CSI node plugin and vmagent, and their check Deployments become available only after their rollout', async () => {
        const { node } = tenant()
        const [csi, vmagent] = [`${NAME}-csi-check`, `${NAME}-vmagent-check`]
        const file = join(node.directory, 'guests.json')
        await writeFile(
          file,
          Object.values(objectOf('ConfigMap', `${NAME}-guests`).data).join('\n'),
        )
        await kubectl('apply', '--filename', file)
        await node.apply(objectOf('Deployment', csi), objectOf('Deployment', vmagent))

        const available = (name: string) => field(`deployment/${name}`, '.status.availableReplicas')

        // Without nodes, a DaemonSet is complete, but a Deployment with a replica is not.
        await eventually(() => available(csi)).toEqual('1')
        await eventually(() => manage('get', 'events')).toMatch(
          /probe failed: Waiting for .*vmagent/,
        )
        expect(await available(vmagent)).toBe('')
        await kubectl('scale', 'deployment/vmagent', '-n', 'kube-system', '--replicas=0')
        await eventually(() => available(vmagent)).toEqual('1')
        await manage('delete', 'deployment', csi, vmagent)
      })

      it('keeps its objects when it loses its pod', async () => {
        const selector = `--selector=kamaji.clastix.io/name=${NAME}`
        expect(await manage('delete', 'pods', selector, '--grace-period=1')).toContain('deleted')
        await eventually(() => kubectl('get', 'configmap/fruit', '-oyaml')).toMatch('apple')
      })

      it('leaves nothing behind when it is deleted', async () => {
        await manage('delete', 'tenantcontrolplane', NAME)
        const remaining = () => manage('get', 'pods,services,secrets', '-oname')
        await eventually(async () => (await remaining()).includes(NAME)).toEqual(false)
      })
    },
  )
}
