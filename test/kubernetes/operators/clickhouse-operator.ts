/**
 * Runs Altinity's ClickHouse operator. It finds servers by name, so it runs in its own network,
 * where each name resolves to a fake server.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parse } from 'yaml'
import { startContainer } from '../containers.ts'
import type { ControlPlane } from '../control-plane.ts'
import { operatorProgram } from '../programs.ts'
import { installCrds, lacksCrds } from '../published-kinds.ts'
import type { Network } from './clickhouse-network.ts'
import { type Place, relay } from './relay.ts'
import { lacksParts, suppliedPart } from './supplied-parts.ts'

const MODULE = 'github.com/altinity/clickhouse-operator@v0.0.0-20260924113527-82498653e845'
const CONFIG = 'clickhouse-operator-config/config.yaml'
const GROUPS = ['clickhouse.altinity.com', 'clickhouse-keeper.altinity.com']
const APP = join(import.meta.dirname, '../../../bundles/apps/clickhouse.yaml')
const PERIOD_MS = 500

interface Slice {
  readonly metadata: {
    readonly namespace: string
    readonly labels: Readonly<Record<string, string>>
  }
  readonly endpoints: readonly { readonly conditions: { readonly ready?: boolean } }[] | null
}

interface Pod {
  readonly metadata: { readonly name: string }
  readonly status: { readonly containerStatuses?: readonly { readonly started?: boolean }[] }
}

/** Whether a test must be skipped for lack of the operator's files. Prints the reason. */
export function lacksClickHouseOperator(test: string): boolean {
  return lacksParts(test, CONFIG) || GROUPS.some((group) => lacksCrds(test, group))
}

/** Starts the operator for the apps of a namespace; its kinds are installed first. */
export async function startClickHouseOperator(
  kubernetes: ControlPlane,
  namespace: string,
): Promise<AsyncDisposable> {
  const { directory, kubeconfig, server } = kubernetes
  for (const group of GROUPS) await installCrds(kubernetes, group)
  const hosts = join(directory, 'hosts')
  await writeFile(hosts, '')

  const asked: Place = { host: '127.0.0.1', port: Number(new URL(server).port) }
  const real: Place = { path: join(directory, 'api.sock') }
  const way = relay(real, asked)
  const network: Network = {
    api: { asked, real },
    hosts,
    version: parse(await readFile(APP, 'utf8')).values.release,
    operator: {
      program: await operatorProgram(MODULE, 'cmd/operator'),
      args: ['-config', suppliedPart(CONFIG)],
      environment: {
        KUBECONFIG: kubeconfig,
        HOME: directory,
        OPERATOR_POD_NAMESPACE: 'default',
        WATCH_NAMESPACES: namespace,
      },
      log: join(directory, 'clickhouse-operator.log'),
    },
  }

  const container = startContainer({
    program: '/usr/bin/unshare',
    args: [
      '--net',
      '--mount',
      process.execPath,
      join(import.meta.dirname, 'clickhouse-network.ts'),
      JSON.stringify(network),
    ],
    environment: {},
    log: join(directory, 'clickhouse-network.log'),
  })

  const timer = setInterval(() => {
    // What is not there yet is there at the next look.
    Promise.all([nameServices(kubernetes, hosts), startPods(kubernetes, namespace)]).catch(() => {})
  }, PERIOD_MS)

  return {
    async [Symbol.asyncDispose]() {
      clearInterval(timer)
      await container.stop()
      way.close()
    },
  }
}

/** Writes the names of services that lead to a pod, as a name server would tell them. */
async function nameServices({ ask }: ControlPlane, hosts: string): Promise<void> {
  const { items } = (await ask('GET', '/apis/discovery.k8s.io/v1/endpointslices')).body
  const lines = (items as readonly Slice[])
    .filter(({ endpoints }) => endpoints?.some(({ conditions }) => conditions.ready))
    .map(({ metadata: { labels, namespace } }) => {
      return `127.0.0.1 ${labels['kubernetes.io/service-name']}.${namespace}.svc.cluster.local\n`
    })

  await writeFile(hosts, lines.join(''))
}

/** Says of containers that they have started, as a kubelet does and kwok does not. */
async function startPods({ ask }: ControlPlane, namespace: string): Promise<void> {
  const pods = `/api/v1/namespaces/${namespace}/pods`
  for (const { metadata, status } of (await ask('GET', pods)).body.items as readonly Pod[]) {
    const containers = status.containerStatuses ?? []
    if (containers.every(({ started }) => started)) continue

    const containerStatuses = containers.map((one) => ({ ...one, started: true }))
    await ask('PATCH', `${pods}/${metadata.name}/status`, { status: { containerStatuses } })
  }
}
