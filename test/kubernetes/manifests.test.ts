/** The manifests before a real API server with nodes of kwok, and beside each other. */
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { copyFileSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseInvocation as parseAgent } from '@keelson/agent/config'
import { parseInvocation as parseCoordinator } from '@keelson/coordinator/config'
import { parseInvocation as parseKubernetes } from '@keelson/kubernetes/config'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { kubeadmFiles, LOCAL_ENDPOINT } from '../../cli/src/servers/platform/kubeadm-config.ts'
import { connectToApiServer } from '../../kubernetes/src/api-server/index.ts'
import { type ControlPlane, startControlPlane } from './control-plane.ts'
import { applySnapshotKinds } from './driver.ts'
import { kubernetesProgram } from './programs.ts'

const ROOT = fileURLToPath(new URL('../../deploy/kubernetes', import.meta.url))

const SERVICE_ACCOUNT = 'system:serviceaccount:keelson-csi'

// biome-ignore lint/suspicious/noExplicitAny: the API server says what is in them.
type Manifest = any

/** The objects that a kustomization names, and those of the directories it names. */
function resources(directory: string): Manifest[] {
  const read = (path: string) =>
    parseAllDocuments(readFileSync(`${directory}/${path}`, 'utf8')).map((one) => one.toJS())

  const [kustomization] = read('kustomization.yaml') as Manifest[]
  return (kustomization.resources as string[]).flatMap((path) =>
    path.endsWith('.yaml') ? read(path) : resources(`${directory}/${path}`),
  )
}

const all = [ROOT, join(ROOT, 'csi')].flatMap(resources)
const find = (kind: string) => all.find((one) => one.kind === kind)
const names = (list: readonly Manifest[]) => list.map(({ name }) => name)

describe('a cluster of three nodes', () => {
  let kubernetes: ControlPlane
  beforeAll(async () => {
    kubernetes = await startControlPlane({ kwok: true })
    const nodes = ['node-1', 'node-2', 'node-3'].map((name) => ({
      apiVersion: 'v1',
      kind: 'Node',
      metadata: {
        name,
        annotations: { 'kwok.x-k8s.io/node': 'fake' },
        labels: { 'kubernetes.io/hostname': name, 'kubernetes.io/os': 'linux' },
      },
    }))

    await kubernetes.apply(...nodes)
    await applySnapshotKinds(kubernetes)
  })
  afterAll(() => kubernetes?.[Symbol.asyncDispose]())

  it('accepts every manifest, and rolls out its pods', async () => {
    for (const directory of [ROOT, join(ROOT, 'csi')]) {
      await kubernetes.kubectl('apply', '--validate=strict', '--kustomize', directory)
    }

    for (const [namespace, workload] of [
      ['keelson', 'statefulset/keelson-coordinator'],
      ['keelson-agent', 'daemonset/keelson-agent'],
      ['keelson-csi', 'deployment/keelson-kubernetes'],
    ] as const) {
      await kubernetes.kubectl(
        'rollout',
        'status',
        workload,
        '--namespace',
        namespace,
        '--timeout=5m',
      )
    }
  })

  it.each([
    ['create persistentvolumes -A', true, true],
    ['update leases -n keelson-csi', true, true],
    ['get secrets -n tenant-shop', false, true],
    ['create pods -n keelson-csi', false, true],
    ['create deployments.apps -n tenant-shop', false, true],
    ['create rolebindings -n tenant-shop', false, true],
    ['patch nodes -A', false, true],
    ['create pods --subresource=exec -n tenant-shop', false, false],
    ['create serviceaccounts --subresource=token -n kube-system', false, false],
    ['impersonate users -A', false, false],
    ['bind clusterroles/cluster-admin -A', false, false],
    ['escalate clusterroles/keelson-apps -A', false, false],
    ['escalate roles -n tenant-shop', false, false],
    ['patch validatingadmissionpolicies/keelson-layer-scope -A', false, false],
  ])('%s: for the sidecars %s, for the layer %s', async (action, ...expected) => {
    const canDo = (account: string) =>
      kubernetes
        .kubectl('auth', 'can-i', ...action.split(' '), `--as=${SERVICE_ACCOUNT}:${account}`)
        .then(
          (answer) => answer.trim() === 'yes',
          // For "no", kubectl fails without a complaint.
          (error) => (error.message.endsWith(': ') ? false : Promise.reject(error)),
        )

    const accounts = ['keelson-csi-sidecars', 'keelson-kubernetes']
    expect(await Promise.all(accounts.map(canDo))).toEqual(expected)
  })

  it("gives the layer's rights to the certificate that a server issues for it", async () => {
    const { directory, server } = kubernetes
    const path = (name: string) => join(directory, name)
    const kubeadm = await kubernetesProgram('kubeadm')
    const env = { PATH: `${dirname(kubeadm)}:/usr/bin:/bin` }

    const node = { name: 'node-1', address: '192.0.2.1' }
    const plan = { podSubnet: '10.244.0.0/16', serviceSubnet: '10.96.0.0/16', version: 'v1.34.3' }
    const { content } = kubeadmFiles(plan as never, node).at(-1)!
    const place = `"certificatesDir": "${path('pki')}", "encryptionAlgorithm"`
    writeFileSync(path('cluster.yaml'), String(content).replace('"encryptionAlgorithm"', place))
    execFileSync(kubeadm, ['init', 'phase', 'certs', 'ca', '--config', path('cluster.yaml')])
    copyFileSync(path('pki/ca.crt'), path('clients.crt'))

    mkdirSync(path('layer'))
    writeFileSync(path('layer/token'), '')
    copyFileSync(join(ROOT, '../systemd/kubernetes/issue-layer-kubeconfig'), path('issue'))
    execFileSync('/bin/sh', ['-e', path('issue')], { env })

    const config = parse(readFileSync(path('layer/kubeconfig'), 'utf8'))
    const { validToDate } = new X509Certificate(
      atob(config.users[0].user['client-certificate-data']),
    )

    expect((validToDate.getTime() - Date.now()) / 86_400_000).toBeCloseTo(75, 0)
    expect(config.clusters[0].cluster.server).toBe(`https://${LOCAL_ENDPOINT}`)
    expect(statSync(path('layer/kubeconfig')).mode & 0o777).toBe(0o640)

    config.clusters[0].cluster = { server, 'certificate-authority': path('ca.crt') }
    writeFileSync(path('layer/local'), JSON.stringify(config))
    const { ask } = await connectToApiServer(path('layer/local'))

    // The API server takes a moment to load the CA.
    await expect
      .poll(() => ask({ path: '/api/v1/persistentvolumes' }).catch(String), { interval: 500 })
      .toMatchObject({ kind: 'PersistentVolumeList' })

    const token = '/api/v1/namespaces/keelson-csi/serviceaccounts/keelson-kubernetes/token'
    await expect(ask({ method: 'POST', path: token, body: { spec: {} } })).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
    })
  })

  it("gives the layer's token to no sidecar", async () => {
    const path = '/api/v1/namespaces/keelson-csi/pods'
    const [{ spec }] = (await kubernetes.ask('GET', path)).body.items
    const holders = spec.containers.filter(({ volumeMounts }: Manifest) =>
      names(volumeMounts).some((name) => name.startsWith('kube-api-access')),
    )

    expect(names(holders)).toEqual(['keelson'])
  })
})

describe('the manifests together', () => {
  const pods = ['StatefulSet', 'DaemonSet', 'Deployment'].map((kind) => find(kind).spec.template)
  const containers: Manifest[] = pods.flatMap(({ spec }) => spec.containers)
  const argsOf = (name: string) => containers.find((one) => one.name === name).args

  it('have a volume for each mount, and a port for each probe', () => {
    const claims = find('StatefulSet').spec.volumeClaimTemplates
    for (const { spec } of pods) {
      const volumes = [...names(spec.volumes), ...claims.map((one: Manifest) => one.metadata.name)]
      for (const { volumeMounts, livenessProbe, ports } of spec.containers) {
        expect(volumes).toEqual(expect.arrayContaining(names(volumeMounts)))
        const port = livenessProbe?.tcpSocket?.port
        if (port) expect(names(ports)).toContain(port)
      }
    }
  })

  it('have selectors that match the coordinator pods', () => {
    const labels = find('StatefulSet').spec.template.metadata.labels
    expect(find('Service').spec.selector).toEqual(labels)
    expect(find('PodDisruptionBudget').spec.selector.matchLabels).toEqual(labels)
    expect(find('NetworkPolicy').spec.podSelector.matchLabels).toEqual(labels)
    expect(find('StatefulSet').spec.serviceName).toBe(find('Service').metadata.name)
  })

  it("pass valid flags and the coordinators' addresses to each program", () => {
    const run = parseCoordinator(argsOf('coordinator'))
    expect(run).toMatchObject({ command: 'run', options: { listen: '0.0.0.0:7443' } })
    const servers = run.command === 'run' && run.options.servers
    for (const [name, parseFlags] of [
      ['agent', parseAgent],
      ['keelson', parseKubernetes],
    ] as const) {
      const { args, env } = containers.find((one) => one.name === name)
      const variables = Object.fromEntries(env.map((one: Manifest) => [one.name, one.value]))
      const expanded = args.map((arg: string) =>
        arg.replace('$(NAMESPACE)', 'keelson-csi').replace('$(NODE_IP)', '192.0.2.1'),
      )

      expect(parseFlags(expanded, variables)).toMatchObject({
        command: 'run',
        options: { servers },
      })
    }
  })

  it('run only the agent with privileges', () => {
    const least = {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    }

    for (const { name, securityContext } of containers) {
      if (name === 'agent') expect(securityContext).toEqual({ privileged: true })
      else expect(securityContext).toMatchObject(least)
    }

    for (const { spec } of [pods[0], pods[2]]) expect(spec.securityContext.runAsNonRoot).toBe(true)
  })

  it('name the versions of the sidecars that were tested', () => {
    const modules = readFileSync(join(import.meta.dirname, 'programs/go.mod'), 'utf8')
    const images = containers.map(({ image }) => /\/csi-(\w+):(.*)/.exec(image))
    const versions = images.flatMap((image) => (image ? [[image[1], image[2]]] : []))
    expect(versions).toHaveLength(4)

    for (const [name, version] of versions) {
      expect(modules).toMatch(new RegExp(`/external-${name}/v\\d+ ${version}\\b`))
    }
  })
})
