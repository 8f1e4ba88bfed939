/** `bundle apply` with Flux's real helm-controller, on a node with real pods. */
import { cp, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'
import { execute } from '../../e2e/cluster.ts'
import {
  addImage,
  addKeelsonImages,
  programImage,
  REGISTRY,
  startNode,
  type TestNode,
} from '../node/index.ts'
import { kubernetesProgram, operatorProgram } from '../programs.ts'
import { moduleDirectory, versionOf } from '../published-kinds.ts'
import { startHelmController } from './helm-controller.ts'
import { copyChart } from './local-charts.ts'
import { lacksCharts, lacksParts } from './supplied-parts.ts'

const imageOf = (name: string) => ({ image: { repository: `${REGISTRY}/${name}`, tag: '1' } })
const COMPONENTS = {
  'snapshot-controller': {
    values: { controller: imageOf('snapshots'), webhook: { enabled: false } },
  },
  keelson: {},
  'postgres-operator': { dependsOn: ['keelson'], values: imageOf('postgres') },
}

/** The operator is newer than the chart, and needs one more CRD and more rights. */
async function prepareNewerOperator({ kubectl }: TestNode, chart: string): Promise<void> {
  const config = join(await moduleDirectory(versionOf('cloudnative-pg')), 'config')
  // The chart has to bring the CRD: `bundle apply` skips a component whose API is already served.
  const crd = 'postgresql.cnpg.io_databaseroles.yaml'
  await cp(join(config, 'crd/bases', crd), join(chart, 'crds', crd))
  await kubectl('create', '--filename', join(config, 'rbac/role.yaml'))
  const group = '--group=system:serviceaccounts:cozy-postgres-operator'
  await kubectl('create', 'clusterrolebinding', 'manager', '--clusterrole=manager', group)
}

const isSkipped =
  lacksCharts('bundle apply') || lacksParts('bundle apply', 'helm-controller', 'helmreleases.yaml')

it.skipIf(isSkipped)('installs Keelson and CloudNativePG in order', async () => {
  await using node = await startNode('')
  await addKeelsonImages(node)
  const snapshots = await kubernetesProgram('snapshot-controller')
  await addImage(node, programImage(`${REGISTRY}/snapshots:1`, snapshots))
  const manager = await operatorProgram(versionOf('cloudnative-pg'), 'cmd/manager')
  await addImage(node, {
    name: `${REGISTRY}/postgres:1`,
    files: { '/operator/manager_amd64': manager },
    script: 'ln -s operator/manager_amd64 manager',
  })
  const postgresChart = await copyChart('cloudnative-pg', node.directory)
  await prepareNewerOperator(node, postgresChart)
  await using _flux = await startHelmController(node, [
    join(import.meta.dirname, '../../../deploy/kubernetes'),
    await copyChart('snapshot-controller', node.directory),
    postgresChart,
  ])
  const file = join(node.directory, 'small.yaml')
  await writeFile(file, JSON.stringify({ from: 'paas-full', components: COMPONENTS }))
  const settings = ['--set=root-host=example.org', `--set=keelson-registry=${REGISTRY}`]
  const applied = await execute(
    'keelson',
    ['bundle', 'apply', file, `--kubeconfig=${node.kubeconfig}`, '--timeout=15m', ...settings],
    {
      PATH: `${dirname(await kubernetesProgram('kubectl'))}:${process.env.PATH}`,
      HOME: node.directory,
    },
  )
  expect(applied.code, applied.stderr).toBe(0)
  const host = ['tenant/root', '--namespace=tenant-root', '--output=jsonpath={.status.host}']
  expect(await node.kubectl('get', ...host)).toBe('example.org')
  expect(await node.kubectl('get', 'storageclasses')).toContain('replicated (default)')
  const order = await node.kubectl(
    'get',
    'helmreleases',
    '--all-namespaces',
    '--sort-by=.status.history[0].firstDeployed',
    '--output=jsonpath={.items[*].metadata.name}',
  )
  expect(order.split(' ')).toEqual(Object.keys(COMPONENTS))
})
