/** Renders charts with Helm and applies them to an API server that runs no pods. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { KubeObject } from '@keelson/shared/bundles'
import { parse } from 'yaml'
import { execute } from '../../e2e/cluster.ts'
import { until } from '../../programs/index.ts'
import type { ControlPlane } from '../control-plane.ts'
import { kubernetesProgram } from '../programs.ts'

type Cluster = Pick<ControlPlane, 'ask' | 'directory' | 'kubeconfig'>

/** A chart in a directory, and how it is installed. */
export interface Release {
  readonly name: string
  readonly namespace: string
  readonly directory: string
  readonly values: object
  readonly patches?: readonly object[]
}

/** No pod would answer their requests, so they are only validated. */
const NEEDS_PODS = /^(APIService|\w+WebhookConfiguration)$/

/** A top-level field of a YAML document. Parsing whole CRDs would take minutes. */
export function fieldOf(document: string, field: keyof KubeObject): string {
  return new RegExp(`^${field}: +["']?([\\w./-]+)`, 'm').exec(document)?.[1] ?? ''
}

/** The objects in a YAML stream. */
export function documentsOf(text: string): readonly string[] {
  return text.split(/^---.*$/m).filter((document) => fieldOf(document, 'kind') !== '')
}

async function run(kubernetes: Cluster, program: string, ...args: string[]): Promise<string> {
  const environment = { HOME: kubernetes.directory, KUBECONFIG: kubernetes.kubeconfig }
  const { code, stderr, stdout } = await execute(
    await kubernetesProgram(program),
    args,
    environment,
  )
  // The API server accepts a workload whose pods it will refuse, with this warning.
  if (code !== 0 || stderr.includes('would violate PodSecurity')) throw new Error(stderr)
  return stdout
}

/** The chart's objects and hooks, after its patches. */
export async function renderChart(
  kubernetes: Cluster,
  { directory, name, namespace, patches = [], values }: Release,
): Promise<readonly string[]> {
  const file = (name: string): string => join(kubernetes.directory, name)
  await writeFile(file('values.json'), JSON.stringify(values))

  const { groups } = (await kubernetes.ask('GET', '/apis')).body
  const apis = groups.map((group: KubeObject) => group.preferredVersion.groupVersion)
  const text = await run(
    kubernetes,
    'helm',
    'template',
    name,
    directory,
    `--namespace=${namespace}`,
    `--values=${file('values.json')}`,
    `--api-versions=${apis.join()}`,
    `--kube-version=${(await kubernetes.ask('GET', '/version')).body.gitVersion}`,
    '--dry-run=server',
    '--include-crds',
    '--skip-tests',
  )
  if (patches.length === 0) return documentsOf(text)

  await writeFile(file('chart.yaml'), text)
  await writeFile(
    file('kustomization.yaml'),
    JSON.stringify({ resources: ['chart.yaml'], patches }),
  )

  return documentsOf(await run(kubernetes, 'kubectl', 'kustomize', kubernetes.directory))
}

/** Applies objects on the server side, as Flux does, with the CRDs first. */
export async function applyDocuments(
  kubernetes: Cluster,
  namespace: string,
  documents: readonly string[],
): Promise<void> {
  // Unlike --namespace, a context's namespace allows objects that name another one.
  const config = parse(await readFile(kubernetes.kubeconfig, 'utf8'))
  config.contexts[0].context.namespace = namespace

  const kubeconfig = join(kubernetes.directory, 'release.kubeconfig')
  await writeFile(kubeconfig, JSON.stringify(config))

  const stages = Object.groupBy(documents, (document) => {
    const kind = fieldOf(document, 'kind')
    if (kind === 'CustomResourceDefinition') return 'definitions'
    return NEEDS_PODS.test(kind) ? 'validated' : 'objects'
  })

  for (const stage of ['definitions', 'objects', 'validated'] as const) {
    if (!stages[stage]) continue

    const file = join(kubernetes.directory, `${stage}.yaml`)
    await writeFile(file, stages[stage].join('\n---\n'))
    const applied = await run(
      kubernetes,
      'kubectl',
      'apply',
      '--output=name',
      '--server-side',
      '--force-conflicts',
      '--validate=false',
      `--dry-run=${stage === 'validated' ? 'server' : 'none'}`,
      `--kubeconfig=${kubeconfig}`,
      `--filename=${file}`,
    )
    if (stage === 'definitions') await awaitDiscovery(kubernetes, applied)
  }
}

/** Waits until the server lists the CRDs in the output of `kubectl apply --output=name`. */
async function awaitDiscovery({ ask }: Cluster, applied: string): Promise<void> {
  for (const [, plural, group] of applied.matchAll(/\/([^.]+)\.(\S+)/g)) {
    await until(`${plural}.${group}`, async () => {
      for (const { groupVersion } of (await ask('GET', `/apis/${group}`)).body.versions ?? []) {
        const { resources = [] } = (await ask('GET', `/apis/${groupVersion}`)).body
        if (resources.some(({ name }: KubeObject) => name === plural)) return true
      }

      return undefined
    })
  }
}
