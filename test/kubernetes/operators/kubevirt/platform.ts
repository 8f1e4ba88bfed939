/** KubeVirt's control plane and Keelson on three simulated nodes, with a tenant. */
import { join } from 'node:path'
import { start, temporaryDirectory } from '../../../programs/index.ts'
import { type Driver, register, startDriver } from '../../driver.ts'
import { eventually, NAMESPACE } from '../apps/tenant.ts'
import {
  type Account,
  accountOf,
  aggregationFlags,
  create,
  startKubeVirt,
} from './control-plane.ts'

const NODES = ['sim-a-01', 'sim-b-01', 'sim-c-01']
const TYPES = 'instancetype.kubevirt.io/v1beta1'
const TENANTS = '/apis/apps.cozystack.io/v1alpha1/namespaces/tenant-root/tenants'

/** The running platform. */
export interface Platform extends Pick<Driver, 'keelson' | 'kubernetes'>, AsyncDisposable {
  readonly tenant: Account
}

/** Starts it. */
export async function startPlatform(): Promise<Platform> {
  await using starting = new AsyncDisposableStack()
  const { path } = starting.use(await temporaryDirectory())
  const driver = starting.use(await startDriver(await aggregationFlags(path)))
  const { containers, keelson, kubernetes } = driver
  for (const unused of ['provisioner', 'resizer', 'snapshotter', 'snapshot-controller'])
    await containers.get(unused)!.stop()
  const agents = start('keelson-sim-agent', [
    'run',
    `--data=${join(path, 'nodes')}`,
    `--server=127.0.0.1:${keelson.port}`,
    `--join-token-file=${join(keelson.directory, 'token')}`,
    `--count=${NODES.length}`,
    '--ephemeral',
  ])
  starting.defer(() => agents.stop())
  for (const name of NODES) {
    await register(kubernetes, name)
    const pool = ['pool', 'create', 'fast', `--node=${name}`, '--kind=FILE_THIN', '--path=/pool']
    await eventually(async () => (await keelson.keelson(...pool)).code).toEqual(0)
  }
  await create(kubernetes, TENANTS, {
    apiVersion: 'apps.cozystack.io/v1alpha1',
    kind: 'Tenant',
    metadata: { name: 'apps' },
  })
  starting.use(await startKubeVirt(kubernetes))
  const ubuntu = {
    devices: { preferredDiskBus: 'virtio' },
    requirements: { memory: { guest: '2Gi' } },
  }
  for (const [kind, name, spec] of [
    [
      'VirtualMachineClusterInstancetype',
      'u1.nano',
      { cpu: { guest: 1 }, memory: { guest: '512Mi' } },
    ],
    [
      'VirtualMachineClusterInstancetype',
      'u1.small',
      { cpu: { guest: 1 }, memory: { guest: '2Gi' } },
    ],
    ['VirtualMachineClusterPreference', 'ubuntu', ubuntu],
  ] as const)
    await create(kubernetes, `/apis/${TYPES}/${kind.toLowerCase()}s`, {
      apiVersion: TYPES,
      kind,
      metadata: { name },
      spec,
    })
  await kubernetes.kubectl(
    'wait',
    '--for=condition=Ready',
    'tenant/apps',
    '--namespace=tenant-root',
    '--timeout=5m',
  )
  const tenant = await accountOf(kubernetes, NAMESPACE, NAMESPACE)
  const resources = starting.move()
  return { keelson, kubernetes, tenant, [Symbol.asyncDispose]: () => resources.disposeAsync() }
}
