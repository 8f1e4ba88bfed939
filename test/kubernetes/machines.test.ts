/**
 * Machines by kubectl on a real API server: the kinds of Cozystack, hosts that are simulated, and a
 * stand-in for KubeVirt behind KubeVirt's own kinds.
 */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { askerOf, liveItsLife } from '../machines/life.ts'
import { type Program, until } from '../programs/index.ts'
import { type Driver, startDriver } from './driver.ts'
import { installKubeVirt, installWebhooks, playKubeVirt, recording, virtctl } from './kubevirt.ts'
import { serveHotplug } from './kubevirt-hotplug.ts'
import { installNetworkKind } from './published-kinds.ts'
import { HOSTS, startSimulatedHosts } from './simulated-hosts.ts'
import { tenantVmTests } from './tenant-vms.ts'

const SPACE = 'tenant-test'
const IN = ['--namespace', SPACE]
const APPS = 'apps.cozystack.io'
const SWITCH_LABEL = 'csi.keelson.io/open-vswitch'

let driver: Driver
let hosts: Program
const fakes = new AsyncDisposableStack()

const kubectl = (...args: string[]) => driver.kubernetes.kubectl(...args)
const keelson = (...args: string[]) => driver.keelson.keelson(...args)

beforeAll(async () => {
  driver = await startDriver()
  hosts = await startSimulatedHosts(driver)
  await kubectl('create', 'namespace', SPACE)
  await kubectl('create', 'namespace', 'cozy-public')
  await askerOf(keelson)('tenant create test')
  await installNetworkKind(driver.kubernetes, 'NetworkAttachmentDefinition')

  // The layer installs its CRDs one by one.
  for (const plural of [/vmdisks/, /vminstances/, /virtualmachines/]) {
    await shows(plural, 'api-resources', '--api-group', APPS, '-o', 'name')
  }
})

afterAll(async () => {
  await fakes.disposeAsync()
  await hosts?.stop()
  await driver?.[Symbol.asyncDispose]()
})

/** Waits until kubectl prints what is expected. */
async function shows(expected: RegExp, ...args: readonly string[]): Promise<string> {
  return until(`${args.join(' ')} to show ${expected}`, async () => {
    const text = await kubectl(...args).catch(({ message }) => message as string)
    return expected.test(text) ? text : undefined
  })
}

async function applied(kind: string, name: string, spec: object): Promise<void> {
  const metadata = { name, namespace: SPACE }
  await driver.kubernetes.apply({ apiVersion: `${APPS}/v1alpha1`, kind, metadata, spec })
}

const statusOf = (name: string, path: string): string[] => [
  'get',
  `vminstance/${name}`,
  ...IN,
  `-o=jsonpath={.status.${path}}`,
]

const READY = 'conditions[?(@.type=="Ready")]'

/** Stops and starts a KubeVirt VM as virtctl does, and checks that its record follows. */
async function stopAndStart(name: string, record: string): Promise<void> {
  const object = ['get', `virtualmachines.kubevirt.io/${name}`, ...IN]
  const applied = '-o=jsonpath={.metadata.annotations.keelson\\.io/run-strategy}'
  for (const [verb, strategy, phase] of [
    ['stop', 'Halted', 'STOPPED'],
    ['start', 'Always', 'RUNNING'],
  ] as const) {
    await virtctl(driver.kubernetes, verb, SPACE, name)
    await shows(new RegExp(strategy), ...object, applied)
    await expect
      .poll(async () => (await keelson('vm', 'show', record, '-o', 'json')).json().virtualMachine, {
        interval: 500,
      })
      .toMatchObject({
        spec: { runPolicy: `RUN_POLICY_${strategy.toUpperCase()}` },
        status: { phase: `VIRTUAL_MACHINE_PHASE_${phase}` },
      })
  }
}

it('refuses invalid VM and disk specs, and gives the reason', async () => {
  for (const [kind, spec, why] of [
    ['VMDisk', { source: { image: { name: 'a' }, upload: {} } }, /can have only one source/],
    ['VMDisk', { storage: 0 }, /storage must be greater than 0/],
    ['VMDisk', { source: { http: { url: 'ftp://x' } } }, /url/],
    ['VMInstance', { instanceType: '' }, /the size is missing/],
    ['VMInstance', { resources: { cpu: 2 } }, /is incomplete/],
    [
      'VMInstance',
      { resources: { cpu: '500m', sockets: 1, memory: '1Gi' } },
      /must be positive integers/,
    ],
    ['VMInstance', { disks: [{ name: 'a' }, { name: 'a' }] }, /Duplicate value/],
    ['VirtualMachine', { instanceType: '' }, /the size is missing/],
  ] as const) {
    await expect(applied(kind, 'wrong', spec), JSON.stringify(spec)).rejects.toThrow(why)
  }

  for (const [kind, most] of [
    ['VMDisk', 55],
    ['VMInstance', 51],
  ] as const) {
    for (const name of ['a.b', 'x'.repeat(most + 1)]) {
      await expect(applied(kind, name, {})).rejects.toThrow(`label of at most ${most} characters`)
    }
  }

  await applied('VMDisk', 'frozen', { storage: '1Gi' })

  for (const [spec, why] of [
    [{ storage: '512Mi' }, /storage is 1Gi and can only grow, not to 512Mi/],
    [{ storage: '1Gi', storageClass: 'local' }, /storageClass is immutable/],
    [{ storage: '1Gi', source: { upload: {} } }, /source is immutable/],
  ] as const) {
    await expect(applied('VMDisk', 'frozen', spec)).rejects.toThrow(why)
  }

  await kubectl('delete', 'vmdisk', 'frozen', ...IN)
})

it('places a VM with its disks, and reports that it cannot start without KubeVirt', async () => {
  await applied('VMInstance', 'web', {
    instanceType: 'u1.small',
    cloudInit: '#cloud-config\nhostname: web\n',
    disks: [{ name: 'root' }, { name: 'data' }],
  })

  const told = ['get', 'vminstance', 'web', ...IN, '-o', 'jsonpath={.status.conditions}']
  await shows(/it waits for VMDisk \\"root\\", \\"data\\" of namespace tenant-test/, ...told)
  await applied('VMDisk', 'root', { storage: '1Gi' })
  await applied('VMDisk', 'data', { storage: '2Gi' })
  await shows(/the VM cannot start: this cluster has no KubeVirt/, ...told)

  const { virtualMachines } = (await keelson('vm', 'list', '-o', 'json')).json()
  expect(virtualMachines).toMatchObject([
    {
      meta: { tenant: 'test', kubernetes: { kind: 'VMInstance', namespace: SPACE, name: 'web' } },
      spec: { compute: { vcpus: 1, memoryBytes: `${2 ** 31}` } },
    },
  ])

  // One decision: a copy of each disk is where the machine is.
  const { disks, node } = virtualMachines[0].status
  expect(HOSTS).toContain(node)
  expect(disks.map(({ local }: { local: boolean }) => local)).toEqual([true, true])
})

it('starts the VM as soon as KubeVirt is installed', async () => {
  await installKubeVirt(driver.kubernetes)
  fakes.use(playKubeVirt(driver.kubernetes))
  fakes.use(await serveHotplug(driver.kubernetes))
  await installWebhooks(driver.kubernetes, 'vm-instance-picky')

  const host = await shows(/^sim-/, ...statusOf('web', 'host'))
  await shows(/^web +Running +True +sim-\S+ +10\.0\.0\.7 /m, 'get', 'vminstances', ...IN)
  await shows(/^vm-disk-(data|root) +Bound /m, 'get', 'persistentvolumeclaims', ...IN)

  const instance = [
    'get',
    'virtualmachineinstances',
    'vm-instance-web',
    ...IN,
    '-o',
    'jsonpath={.status.nodeName}',
  ]

  expect(await kubectl(...instance)).toBe(host)
})

it('accepts Cozystack manifests, including the older VirtualMachine kind', async () => {
  const common = {
    external: false,
    externalMethod: 'PortList',
    externalPorts: [22],
    running: true,
    instanceType: 'u1.micro',
    instanceProfile: 'ubuntu',
    gpus: [],
    subnets: [],
    sshKeys: ['ssh-ed25519 AAAA ada@example'],
    cloudInit: '#cloud-config\n',
    cloudInitSeed: '',
    somethingNew: { kept: true },
  }

  await applied('VMDisk', 'fetched', {
    source: { http: { url: 'https://images.example/noble.img' } },
    optical: false,
    storage: '5Gi',
    storageClass: 'replicated',
  })
  await applied('VMInstance', 'new', { ...common, disks: [{ name: 'fetched' }] })

  const systemDisk = { image: 'ubuntu', storage: '5Gi', storageClass: 'replicated' }
  await applied('VirtualMachine', 'old', { ...common, resources: {}, systemDisk })
  await shows(/^new +Running +True /m, 'get', 'vminstances', ...IN)
  await shows(/^old +Running +True /m, 'get', `virtualmachines.${APPS}`, ...IN)

  const kept = ['get', 'vminstance', 'new', ...IN, '-o', 'jsonpath={.spec.somethingNew}']
  expect(await kubectl(...kept)).toBe('{"kept":true}')

  const made = await kubectl('get', 'secrets,services', ...IN, '-o', 'name')
  for (const name of ['secret/vm-instance-new-cloud-init', 'service/vm-instance-new']) {
    expect(made).toContain(name)
  }
})

it('refers only to instance types and preferences that exist in KubeVirt', async () => {
  const group = 'instancetype.kubevirt.io/v1beta1'
  await driver.kubernetes.apply(
    {
      apiVersion: group,
      kind: 'VirtualMachineClusterInstancetype',
      metadata: { name: 'own.small' },
      spec: { cpu: { guest: 2 }, memory: { guest: '1Gi' } },
    },
    {
      apiVersion: group,
      kind: 'VirtualMachineClusterPreference',
      metadata: { name: 'own' },
      spec: {},
    },
  )
  await applied('VMInstance', 'typed', { instanceType: 'own.small', instanceProfile: 'own' })
  await shows(/^typed +Running /m, 'get', 'vminstances', ...IN)

  const path = '{.spec.instancetype.name} {.spec.preference.name} {.spec.template.spec.domain.cpu}'
  const machine = ['get', 'virtualmachines.kubevirt.io', 'vm-instance-typed', ...IN]
  expect(await kubectl(...machine, '-o', `jsonpath=${path}`)).toBe('own.small own ')

  // A name within the cluster becomes an address outside.
  await applied('VMInstance', 'typed', { instanceType: 'own.small', external: true })

  const service = ['get', 'service', 'vm-instance-typed', ...IN, '-o', 'jsonpath={.spec.type}']
  await shows(/^LoadBalancer$/, ...service)
})

it('keeps a VM off after "virtctl stop", also a VM of the older VirtualMachine kind', async () => {
  await stopAndStart('vm-instance-old', await kubectl(...statusOf('old', 'machine')))
})

it("shows KubeVirt's refusals and a paused guest in the VMInstance", async () => {
  await applied('VMInstance', 'picky', { instanceType: 'u1.nano' })
  await shows(
    /refuses the VM: failure checking .* change instanceType/,
    ...statusOf('picky', READY),
  )
  await applied('VMInstance', 'picky', { instanceType: 'u1.micro' })
  await shows(/^Running$/, ...statusOf('picky', 'phase'))

  const record = await kubectl(...statusOf('picky', 'machine'))
  expect((await keelson('vm', 'migrate', record)).stderr).toMatch(/refuses the migration: Cannot/)
  await applied('VMInstance', 'picky', { instanceType: 'u1.nano' })
  await shows(/refuses the change.*"status":"True"/, ...statusOf('picky', READY))
  await stopAndStart('vm-instance-picky', record)

  const conditions = [recording('io-error')]
  const patch = ['--type=merge', '--patch', JSON.stringify({ status: { conditions } })]
  await kubectl('patch', 'virtualmachineinstance/vm-instance-picky', ...IN, ...patch)
  await shows(/I\/O error.*"reason":"Paused","status":"False"/, ...statusOf('picky', READY))
  await kubectl('delete', 'vminstance', 'picky', ...IN)
  await shows(/^$/, 'get', 'nodes', '-l', `vm.keelson.io/${record}`, '-o', 'name')
})

it('a VMInstance that is too large for every node reports its size and how many nodes were checked', async () => {
  const resources = { cpu: 64, sockets: 8, memory: '8Ti' }
  await applied('VMInstance', 'huge', { resources })
  await shows(
    /512 vCPUs, 8 TiB cannot be placed: 0 of \d+ nodes fit/,
    'describe',
    'vminstance',
    ...IN,
  )
  await kubectl('delete', 'vminstance', 'huge', ...IN)
})

it('reserves capacity for VMs that are created directly in KubeVirt', async () => {
  const domain = { cpu: { cores: 2 }, memory: { guest: '1Gi' }, devices: {} }
  await driver.kubernetes.apply({
    apiVersion: 'kubevirt.io/v1',
    kind: 'VirtualMachine',
    metadata: { name: 'node-1', namespace: SPACE },
    spec: { runStrategy: 'Always', template: { spec: { domain } } },
  })

  const records = async () => (await keelson('vm', 'list', '-o', 'json')).json().virtualMachines

  const find = async () => {
    const all: { meta: { name: string }; status: { phase: string } }[] = await records()
    return all.find(({ meta }) => meta.name.startsWith('test-node-1-'))
  }

  const found = await until('its record', async () => {
    const one = await find()
    return one?.status.phase === 'VIRTUAL_MACHINE_PHASE_RUNNING' ? one : undefined
  })

  expect(found).toMatchObject({ spec: { compute: { vcpus: 2 } }, status: { node: 'sim-a-01' } })
  await kubectl('delete', 'virtualmachines.kubevirt.io', 'node-1', ...IN)
  await until('its record to go', async () => (await find()) === undefined || undefined)
})

tenantVmTests(() => driver)

it('a VMDisk can be copied from another disk, and a VMDisk whose source image is missing reports that image', async () => {
  await applied('VMDisk', 'copy', { source: { disk: { name: 'data' } }, storage: '2Gi' })
  await shows(/^copy +2Gi +replicated +True /m, 'get', 'vmdisks', ...IN)
  await applied('VMDisk', 'lost', { source: { image: { name: 'nothing' } } })
  await shows(/there is no image "nothing"/, 'get', 'vmdisks', 'lost', ...IN, '-o', 'wide')
})

it('hotplugs the copy of a Keelson volume, and unplugs it', async () => {
  await askerOf(keelson)('volume create old --tenant test --size 1GiB --replicas 2')
  await applied('VMDisk', 'extra', { source: { volume: { name: 'old' } }, storage: '1Gi' })

  const hotplugged = 'volumes[?(@.persistentVolumeClaim.hotpluggable)].name'
  const vm = ['get', 'virtualmachines.kubevirt.io/vm-instance-web', ...IN]
  for (const added of [['extra'], []]) {
    const spec = { disks: ['root', 'data', ...added].map((name) => ({ name })) }
    await kubectl('patch', 'vminstance/web', ...IN, '--type=merge', '-p', JSON.stringify({ spec }))

    const expected = added[0] ? /^disk-extra$/ : /^$/
    await shows(expected, ...vm, `-o=jsonpath={.spec.template.spec.${hotplugged}}`)
    await shows(
      expected,
      'get',
      'virtualmachineinstance/vm-instance-web',
      ...IN,
      `-o=jsonpath={.spec.${hotplugged}}`,
    )
    await shows(/^$/, ...statusOf('web', `${READY}.message`))
  }

  expect(await keelson('volume', 'delete', 'old')).toMatchObject({ code: 0 })

  await kubectl('delete', 'vmdisk/extra', ...IN)
})

it("runs VMs that were created through Keelson's own API", async () => {
  const size = ['--cpu', '1', '--memory', '1GiB', '--disk', '1GiB,replicas=2']
  const made = await keelson('vm', 'create', 'plain', '--tenant', 'test', ...size)
  expect(made).toMatchObject({ code: 0 })

  const running = () =>
    until('the machine to run', async () => {
      const { status } = (await keelson('vm', 'show', 'plain', '-o', 'json')).json().virtualMachine
      return status.phase === 'VIRTUAL_MACHINE_PHASE_RUNNING' ? (status.node as string) : undefined
    })

  const host = await running()
  const hostname = ['-o', 'jsonpath={.spec.template.spec.hostname}']
  await shows(/^plain$/, 'get', 'virtualmachines.kubevirt.io', 'test--plain', ...IN, ...hostname)

  // One that cannot be migrated live is stopped, and started on the other host.
  const { stdout } = await keelson('vm', 'show', 'plain', '-o', 'yaml')
  const file = join(driver.keelson.directory, 'plain.yaml')
  await writeFile(file, stdout.replace(/(evictionPolicy: ).*/, '$1EVICTION_POLICY_RESTART'))
  expect(await keelson('apply', '-f', file)).toMatchObject({ code: 0 })
  expect((await keelson('vm', 'migrate', 'plain')).stderr).toMatch(/cannot be migrated live/)
  expect(await keelson('vm', 'migrate', 'plain', '--allow-restart')).toMatchObject({ code: 0 })
  expect(await running()).not.toBe(host)
  await stopAndStart('test--plain', 'plain')
  expect(await keelson('vm', 'delete', 'plain')).toMatchObject({ code: 0 })
  await shows(/NotFound/, 'get', 'virtualmachines.kubevirt.io', 'test--plain', ...IN)
  await shows(/^((?!plain).)*$/s, 'get', 'persistentvolumeclaims,persistentvolumes', ...IN)
})

it("a VM created while the cluster's VM engine was libvirt stays on libvirt after the setting switches to KubeVirt", async () => {
  async function setEngine(engine: string) {
    await keelson('cluster', 'settings', 'set', `vm.engine=${engine}`)
    return (await keelson('cluster', 'vm-engine', 'show', '-o', 'json')).json().status
  }

  const runsOn = () =>
    until('the VM to run', async () => {
      const { status } = (await keelson('vm', 'show', 'native', '-o', 'json')).json().virtualMachine
      return status.phase.endsWith('RUNNING') ? status.engine.name : undefined
    })

  expect(await setEngine('libvirt')).toMatchObject({ kubevirtInstalled: true })
  await keelson('vm', 'create', 'native', '--cpu', '1', '--memory', '1GiB', '--node', HOSTS[0]!)
  expect(await runsOn()).toBe('libvirt')
  expect(await setEngine('auto')).toMatchObject({ engine: 'KubeVirt' })

  for (const verb of ['stop', 'start']) {
    expect(await keelson('vm', verb, 'native')).toMatchObject({ code: 0 })
  }

  expect(await runsOn()).toBe('libvirt')
  expect(await kubectl('get', 'virtualmachines.kubevirt.io', '-A', '-o', 'name')).not.toContain(
    'native',
  )
  expect(await keelson('vm', 'delete', 'native')).toMatchObject({ code: 0 })
})

it('passes the same VM lifecycle checks as on nodes without Kubernetes', async () => {
  const ask = askerOf(keelson)
  await ask('vm create lived --cpu 1 --memory 1GiB --disk 1GiB,replicas=3')
  await liveItsLife(ask, 'lived', async (node) => {
    const instances = ['get', 'virtualmachineinstances', '--all-namespaces', '-o']
    const hosts = 'jsonpath={range .items[*]}{.metadata.name} {.status.nodeName};{end}'
    await shows(new RegExp(`lived ${node};`), ...instances, hosts)

    // Kubernetes tells whole seconds, by which a later guest is known.
    await delay(1_000)
  })
})

it('attaches VMs to Keelson networks, and labels the nodes where another OVN runs', async () => {
  const network = ['network', 'create', 'shop-lan', '--subnet', '10.1.0.0/24', '--tenant', 'test']
  expect(await keelson(...network)).toMatchObject({ code: 0 })
  await applied('VMInstance', 'wired', {
    instanceType: 'u1.nano',
    networks: [{ name: 'shop-lan' }],
  })
  await shows(/^wired +Running /m, 'get', 'vminstances', ...IN)

  const [port] = (await keelson('network', 'port', 'list', 'shop-lan', '-o', 'json')).json().ports
  const nad = ['get', 'net-attach-def', 'vm-instance-wired-shop-lan', ...IN]
  const { args, bridge } = JSON.parse(await kubectl(...nad, '-o', 'jsonpath={.spec.config}'))
  expect({ args, bridge }).toEqual({ args: { cni: { ovnPort: port.id } }, bridge: 'br-keelson' })

  const machine = ['get', 'virtualmachines.kubevirt.io', 'vm-instance-wired', ...IN]
  const path =
    '{.spec.template.spec.networks[1]} {.spec.template.spec.domain.devices.interfaces[1]}'

  const wired = await kubectl(...machine, '-o', `jsonpath=${path}`)
  expect(wired).toContain(`"networkName":"${SPACE}/vm-instance-wired-shop-lan"`)
  expect(wired).toContain(port.macAddress)

  const mark = 'ovn.kubernetes.io/allocated'
  await kubectl('annotate', 'nodes', ...HOSTS, `${mark}=true`)

  const labelOf = async (host: string) =>
    (await keelson('node', 'show', host, '-o', 'json')).json().node.meta.labels[SWITCH_LABEL]

  for (const host of HOSTS) {
    expect(await until('a label', () => labelOf(host))).toBe(
      host === port.node ? 'shared' : 'kube-ovn',
    )
  }

  await kubectl('annotate', 'nodes', ...HOSTS, `${mark}-`)

  const other = HOSTS.find((host) => host !== port.node)!
  await until('no label', async () => (await labelOf(other)) === undefined || undefined)

  await kubectl('delete', 'vminstance', 'wired', ...IN)
  await shows(/NotFound/, ...nad)
  expect(await keelson('network', 'delete', 'shop-lan')).toMatchObject({ code: 0 })
})

it('migrates VMs off a drained node, even with a pending restart', async () => {
  const edit = ['--type=merge', '--patch', '{"spec":{"cloudInitSeed":"again"}}']
  await kubectl('patch', 'vminstance/web', ...IN, ...edit)
  await shows(/pending changes take effect at the next start/, ...statusOf('web', READY))

  const place = ['get', 'vminstance', 'web', ...IN, '-o', 'jsonpath={.status.host}']
  const host = await kubectl(...place)
  const record = await kubectl(...statusOf('web', 'machine'))

  // The VM's pod stays until the VM has migrated, so the drain must not wait for it first.
  await driver.kubernetes.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'launcher', namespace: SPACE, labels: { 'keelson.io/machine': record } },
    spec: { nodeName: host, containers: [{ name: 'compute', image: 'launcher' }] },
  })

  const drained = await keelson('node', 'drain', host, '--timeout', '5m')
  expect(drained.code, drained.stdout + drained.stderr).toBe(0)

  const other = await shows(new RegExp(`^(?!${host}$)sim-`), ...place)
  const instance = ['get', 'virtualmachineinstances', 'vm-instance-web', ...IN]
  expect(await kubectl(...instance, '-o', 'jsonpath={.status.nodeName}')).toBe(other)
  expect(await keelson('node', 'resume', host)).toMatchObject({ code: 0 })
  await kubectl('delete', 'pod', 'launcher', ...IN)

  // What KubeVirt says of a machine whose node is drained by kubectl.
  const leaving = JSON.stringify({ status: { evacuationNodeName: other } })
  const patch = ['--type', 'merge', '--patch', leaving]
  await kubectl('patch', 'virtualmachineinstance', 'vm-instance-web', ...IN, ...patch)
  await shows(new RegExp(`^(?!${other}$)sim-`), ...place)
})

it("starts a VM that uses its tenant's whole quota, and carries out a migration requested by KubeVirt as a Keelson move", async () => {
  const { apply, ask } = driver.kubernetes
  const namespace = 'tenant-full'
  await apply({
    apiVersion: `${APPS}/v1alpha1`,
    kind: 'Tenant',
    metadata: { name: 'full', namespace: 'tenant-root' },
    spec: { resourceQuotas: { cpu: '2', memory: '1Gi' } },
  })
  await kubectl('wait', '--for=condition=Ready', 'tenant/full', '-n', 'tenant-root', '--timeout=5m')

  const size = ['--cpu', '2', '--dedicated', '--memory', '1GiB']
  const created = await keelson('vm', 'create', 'tight', '--tenant', 'full', ...size)
  expect(created).toMatchObject({ code: 0 })

  const kubevirt = `/apis/kubevirt.io/v1/namespaces/${namespace}`
  const nodeOf = async () =>
    (await ask('GET', `${kubevirt}/virtualmachineinstances/full--tight`)).body.status?.nodeName

  const source = await until('the VM to run', nodeOf)

  // KubeVirt requests dedicated CPUs in full, and adds its overhead to the guest's memory.
  const resources = { limits: { cpu: '2', memory: '1422Mi' } }
  const spec = { containers: [{ name: 'compute', image: 'launcher', resources }] }
  const createPod = async (name: string, query = '') =>
    (
      await ask('POST', `/api/v1/namespaces/${namespace}/pods${query}`, {
        metadata: { name },
        spec,
      })
    ).status

  await expect.poll(() => createPod('virt-launcher-full--tight'), { interval: 500 }).toBe(201)

  const trySecondPod = () => createPod('second', '?dryRun=All')
  await expect.poll(trySecondPod, { interval: 500 }).toBe(403)

  await apply({
    apiVersion: 'kubevirt.io/v1',
    kind: 'VirtualMachineInstanceMigration',
    metadata: { name: 'kubevirt-workload-update-x', namespace },
    spec: { vmiName: 'full--tight' },
  })
  await expect.poll(nodeOf, { interval: 500 }).not.toBe(source)
  await expect.poll(trySecondPod, { interval: 500 }).toBe(403)

  const { status } = (await keelson('vm', 'show', 'tight', '-o', 'json')).json().virtualMachine
  expect(status.node).toBe(await nodeOf())
  expect(await keelson('vm', 'delete', 'tight')).toMatchObject({ code: 0 })
})

it('grows disks, and leaves nothing behind after deletion', async () => {
  await applied('VMDisk', 'data', { storage: '3Gi' })
  await shows(/^3Gi$/, 'get', 'vmdisk', 'data', ...IN, '-o', 'jsonpath={.status.size}')
  await shows(/^vm-disk-data .* 3Gi /m, 'get', 'persistentvolumeclaims', ...IN)

  // Disks first: each waits for the machine that uses it.
  await kubectl('delete', 'vmdisks', '--all', '--wait=false', ...IN)
  await shows(/waiting for VM/, 'get', 'vmdisk', 'data', ...IN, '-o', 'wide')
  await kubectl('delete', `vminstances,virtualmachines.${APPS}`, '--all', ...IN)
  await shows(/^$/, 'get', 'vmdisks,pvc,virtualmachines.kubevirt.io', ...IN, '-o', 'name')
  await shows(/^$/, 'get', 'persistentvolumes', '-o', 'name')

  for (const noun of ['vm', 'volume']) {
    await until(
      `no ${noun}`,
      async () => (await keelson(noun, 'list', '-o', 'name')).stdout === '' || undefined,
    )
  }
})
