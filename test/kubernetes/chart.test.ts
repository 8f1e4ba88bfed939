/** What the Helm chart renders, compared with the kustomizations that it is made of. */
import { cp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { temporaryDirectory } from '../programs/index.ts'
import { runCommand } from './node/command.ts'
import { kubernetesProgram } from './programs.ts'

const CHART = join(import.meta.dirname, '../../deploy/kubernetes')

// biome-ignore lint/suspicious/noExplicitAny: objects of any kind.
type Objects = Record<string, any>

/** The objects that a program prints, by "Kind/namespace/name". */
async function printed(program: string, args: readonly string[]): Promise<Objects> {
  const text = await runCommand(await kubernetesProgram(program), [
    ...args,
    '--kubeconfig=/dev/null',
  ])

  const objects = parseAllDocuments(text).map((document) => document.toJS())

  // Kustomize does not know that these kinds have no namespace, and the API server ignores it.
  for (const { kind, metadata } of objects) {
    if (kind.startsWith('ValidatingAdmissionPolicy')) delete metadata.namespace
  }

  return Object.fromEntries(
    objects.map((one) => [[one.kind, one.metadata.namespace, one.metadata.name].join('/'), one]),
  )
}

function render(...values: readonly string[]): Promise<Objects> {
  const all = ['image.registry=r.example', 'coordinator.nodes={node-1,node-2,node-3}', ...values]
  return printed('helm', ['template', 'keelson', CHART, ...all.map((value) => `--set=${value}`)])
}

it.each(['', 'prometheus', 'victoria-metrics'])(
  'renders the same objects as the manifests, with monitoring "%s"',
  async (monitoring) => {
    await using directory = await temporaryDirectory()
    await cp(CHART, join(directory.path, 'keelson'), { recursive: true })

    const names = ['keelson-coordinator', 'keelson-agent']
    const kustomization = {
      resources: ['keelson', 'keelson/csi'],
      components: monitoring ? [`keelson/monitoring/${monitoring}`] : [],
      images: names.map((name) => ({ name, newName: `r.example/${name}` })),
    }

    await writeFile(join(directory.path, 'kustomization.yaml'), JSON.stringify(kustomization))

    const chart = await render(`monitoring=${monitoring}`)
    const pod = chart['StatefulSet/keelson/keelson-coordinator'].spec.template.spec
    for (const list of [pod.containers, pod.volumes]) expect(list.pop().name).toBe('bootstrap')
    const manifests = await printed('kubectl', ['kustomize', directory.path])
    expect(chart).toMatchObject(manifests)

    for (const key of Object.keys(chart).filter((one) => !(one in manifests))) {
      expect(key).toMatch(/^Secret\/|\/keelson-bootstrap$/)
    }
  },
)

it('the Helm chart applies the given values to the objects that it renders', async () => {
  const chart = await render(
    'coordinator.nodes={a,b,c,d,e}',
    'agent.kubeletDir=/var/lib/k0s/kubelet/',
    'agent.backupDirs={/mnt/backups/}',
    'image.sidecarRegistry=mirror.example,image.pullSecrets={login}',
    'layer.extraArgs={--log-pretty}',
    'settings.text=a: "b"\n---,settings.number=7',
  )

  expect(JSON.stringify(chart)).not.toMatch(/\/var\/lib\/kubelet|registry\.k8s\.io/)

  const coordinators = chart['StatefulSet/keelson/keelson-coordinator'].spec
  expect(coordinators.replicas).toBe(5)

  for (const port of [2379, 2380, 7443]) {
    expect(JSON.stringify(coordinators)).toContain(`-4.keelson-coordinator.keelson.svc:${port}`)
  }

  expect(JSON.stringify(chart['PersistentVolume//keelson-coordinator-5'])).toContain('["e"]')

  const agent = chart['DaemonSet/keelson-agent/keelson-agent'].spec.template.spec
  expect([agent.volumes.at(-1), agent.containers[0].volumeMounts.at(-1)]).toMatchObject([
    { name: 'backups-0', hostPath: { path: '/mnt/backups' } },
    { name: 'backups-0', mountPath: '/mnt/backups' },
  ])

  const layer = chart['Deployment/keelson-csi/keelson-kubernetes'].spec.template.spec
  expect(layer.imagePullSecrets).toEqual([{ name: 'login' }])
  expect(layer.containers[0].args).toContain('--log-pretty')

  const { data } = chart['ConfigMap/keelson-csi/keelson-apps']
  expect(data).toEqual({ number: '7', text: 'a: "b"\n---' })
})

it.each([
  ['image.registry=', 'set image.registry'],
  ['image.registry=https://r.example', /match pattern/],
  ['coordinator.nodes={a,b}', '1, 3 or 5 nodes'],
  ['layer.replica=3', /not allowed/],
])('the Helm chart refuses the value %s', async (value, problem) => {
  await expect(render(value)).rejects.toThrow(problem)
})
