/**
 * Every method that a tenant's token opens is asked by "shop" about its own things and about those
 * of "bank": no answer and no refusal tells anything of the bank.
 */

import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { flatName, isWithin, localName, type ObjectMeta, parentTenant } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import type { StateView } from '../../state/index.ts'
import { type Cluster, startCluster } from './fixture.ts'
import { RULES } from './rules.ts'

const SHOP = { tenant: 'shop' }
const GIB = String(2 ** 30)
const SPEC = { sizeBytes: GIB, replicas: 2 }
const COMPUTE = { vcpus: 1, memoryBytes: GIB }
const PORTS = [{ protocol: 'TRAFFIC_PROTOCOL_TCP', port: 80 }]
const SCHEDULE = { action: 'SCHEDULE_ACTION_RESTORE_TEST', cron: '@daily', suspended: true }
const dryRun = true
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/

/** Names to use in requests: resources of the tenant "bank", or resources that do not exist. */
interface Names {
  readonly volume: string
  readonly snapshot: string
  readonly machine: string
  readonly network: string
  readonly operation: string
  readonly tenant: string
}

const UPLINK = {
  kind: 'NETWORK_KIND_FLAT',
  physicalNetwork: 'public',
  sharedWithChildren: true,
  subnets: [{ cidr: '192.0.2.0/24', gateway: '192.0.2.1' }],
}

const NONEXISTENT: Names = {
  volume: 'vanished',
  snapshot: 'vanished-daily',
  machine: 'nowhere',
  network: 'nonet',
  operation: 'op-0-0',
  tenant: 'nobody',
}

/** Gives two tenants, a child of one and the operator the same things of every kind. */
async function furnish({ ask, report }: Cluster): Promise<void> {
  const things = [
    { tenant: 'shop', volume: 'cart', machine: 'till', labels: { aisle: 'toys' } },
    { tenant: 'shop-web', volume: 'pages', machine: 'server', labels: { aisle: 'none' } },
    { tenant: 'bank', volume: 'vault', machine: 'teller', labels: { branch: 'geneva' } },
    { tenant: '', volume: 'spare', machine: 'watcher', labels: { purpose: 'monitoring' } },
  ]

  const subnets = [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }]
  const rules = { nodes: ['n0'] }
  for (const { labels, tenant } of things) {
    if (tenant !== '') {
      await ask('CreateTenant', {
        name: tenant,
        labels,
        spec: { parent: parentTenant(tenant), quota: { networks: tenant === 'shop' ? 5 : 1 } },
      })
    }
  }

  await ask('CreateNetwork', { name: 'uplink', spec: UPLINK })

  for (const { labels, machine, tenant, volume } of things) {
    await ask('CreateVolume', { name: volume, tenant, labels, spec: SPEC })
    const disks = [{ name: 'root', newVolume: { spec: { sizeBytes: GIB } } }]
    const network = `${machine}-net`
    await ask('CreateNetwork', { name: network, tenant, labels, spec: { subnets } })
    await ask('CreateRouter', { name: network, tenant, labels, spec: { networks: [network] } })
    await ask('CreateSshKey', { name: network, tenant, labels, spec: keyOf(network) })
    await ask('CreateSecurityGroup', { name: network, tenant, labels, spec: {} })

    const balancer = { router: network, network, ports: PORTS }
    await ask('CreateLoadBalancer', { name: network, tenant, labels, spec: balancer })

    const spec = { compute: COMPUTE, disks, interfaces: [{ name: 'eth0', network }], rules }
    await ask('CreateVirtualMachine', { name: machine, tenant, labels, spec })
    await ask('CreateFloatingIp', { name: network, tenant, labels, spec: { network: 'uplink' } })
  }

  await report()

  for (const { labels, volume } of things) {
    await ask('CreateSnapshot', { name: `${volume}-daily`, labels, volume })
  }

  for (const name of ['till', 'teller']) {
    await ask('CreateVmSnapshot', { name, virtualMachine: name })
  }

  // A moment of two tenants, and a machine that reads what a tenant owns: only the operator can.
  await report()
  await ask('CreateSnapshotGroup', { name: 'all', volumes: ['vault', 'cart'] })
  await report()

  const disks = [{ name: 'pages', volume: 'pages', readOnly: true }]
  await ask('CreateVirtualMachine', { name: 'scanner', spec: { compute: COMPUTE, disks } })
  await keepApart(ask)
}

/** The teller comes to stand too near to the till, which both are told. */
async function keepApart(ask: Cluster['ask']): Promise<void> {
  const { virtualMachine } = (await ask('GetVirtualMachine', { name: 'teller' })) as {
    virtualMachine: { meta: { resourceVersion: string }; spec: { rules: object } }
  }

  const { meta, spec } = virtualMachine
  const target = 'AFFINITY_TARGET_VIRTUAL_MACHINE'
  const affinities = [{ target, names: ['till'], relation: 'RULE_RELATION_APART' }]
  await ask('UpdateVirtualMachine', {
    name: 'teller',
    spec: { ...spec, rules: { ...spec.rules, affinities } },
    expectedResourceVersion: meta.resourceVersion,
  })
  await ask('UpdateLabels', { kind: 'vm', name: 'till', setLabels: { near: 'door' } })
}

/** Words that the shop must not read: names, uids and labels of what others own. */
function secretsOf(state: StateView): ReadonlySet<string> {
  const secrets = new Set(['bank'])
  const own = new Set<string>()
  for (const kind of [
    'tenant',
    'volume',
    'snapshot',
    'virtualMachine',
    'network',
    'operation',
  ] as const) {
    for (const { meta } of state.table(kind).values() as Iterable<{ readonly meta: ObjectMeta }>) {
      const { name, tenant = '' } = meta
      const words = [
        localName(name),
        flatName(name),
        meta.uid,
        ...Object.entries(meta.labels).flat(),
      ]

      // The administrator shares this network with all tenants.
      const isOwn = name === 'uplink' || isWithin(kind === 'tenant' ? name : tenant, 'shop')
      for (const word of words) (isOwn ? own : secrets).add(word)
    }
  }

  // Every tenant knows that there is a root.
  own.add('root')
  return new Set([...secrets].filter((word) => !own.has(word)))
}

/** What comes of a call, as text: the answer or all that its refusal tells. */
async function outcomeOf(call: Promise<object | readonly object[]>): Promise<string> {
  try {
    return JSON.stringify(await call)
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error

    const { code, details, reason = '', report } = error
    return JSON.stringify({ code, message: errorChain(error), reason, details, report })
  }
}

/** Secrets that an outcome tells and the question has not; refusals do not tell of hosts either. */
function told(outcome: string, secrets: ReadonlySet<string>, said: object): string[] {
  if (outcome.includes('"placementReport"')) return ['a placement report']

  const isRefusal = outcome.startsWith('{"code"')
  const words = new Set(JSON.stringify(said).match(/[\w-]+/g))
  return (outcome.match(/[\w-]+/g) ?? []).filter(
    (word) => (secrets.has(word) || (isRefusal && /^n\d$/.test(word))) && !words.has(word),
  )
}

/** Requests about things that have these names. */
type About = (names: Names) => readonly object[]

const one: About = ({ volume }) => [{ name: volume, dryRun }]
const page: About = () => [{}, { pageSize: 1 }, { labelSelector: 'branch' }, { nameFilter: 'a' }]
const vmOn = (volume: string) => ({ compute: COMPUTE, disks: [{ name: 'd', volume }] })
const apartFrom = (names: Names) =>
  Object.entries({
    VOLUME: names.volume,
    VIRTUAL_MACHINE: names.machine,
    TENANT: names.tenant,
  }).map(([target, name]) => ({
    affinities: [
      { target: `AFFINITY_TARGET_${target}`, names: [name], relation: 'RULE_RELATION_APART' },
    ],
  }))

const appsOf: About = ({ tenant }) => [
  { kind: 'Postgres', namespace: `tenant-${tenant}`, name: 'db', dryRun },
]

const QUESTIONS: Readonly<Record<string, About>> = {
  ListVolumes: page,
  GetVolume: one,
  CreateVolume: (names) => [
    { name: 'new', spec: SPEC, tenant: names.tenant, dryRun },
    { name: 'new', spec: { ...SPEC, sizeBytes: String(2 ** 40) }, dryRun },
    { name: 'new', spec: { ...SPEC, nodes: ['n1'] }, dryRun },
    ...apartFrom(names).map((rules) => ({ name: 'new', spec: { ...SPEC, rules }, dryRun })),
  ],
  BatchCreateVolumes: (names) => [
    {
      requests: [
        { name: 'new', spec: SPEC, dryRun },
        { name: 'x', tenant: names.tenant },
      ],
    },
    { requests: [{ name: 'new', spec: { ...SPEC, sizeBytes: String(2 ** 40) }, dryRun }] },
  ],
  ResizeVolume: ({ volume }) => [{ name: volume, sizeBytes: String(2 ** 31), dryRun }],
  DeleteVolume: ({ volume }) => [
    { name: volume, dryRun },
    { name: 'pages', dryRun },
  ],
  CloneVolume: ({ tenant, volume }) => [
    { volume, name: 'new', dryRun },
    { volume: 'cart', name: 'new', tenant, dryRun },
  ],
  CreateSnapshot: ({ volume }) => [{ name: 'new', volume, dryRun }],
  CreateSnapshotGroup: ({ volume }) => [{ name: 'new', volumes: ['pages', volume], dryRun }],
  ListSnapshots: ({ volume }) => [...page(NONEXISTENT), { volume }],
  GetSnapshot: ({ snapshot }) => [{ name: snapshot }],
  RestoreSnapshot: ({ snapshot, tenant }) => [
    { snapshot, volume: 'new', dryRun },
    { snapshot: 'cart-daily', volume: 'new', tenant, dryRun },
  ],
  RollbackSnapshot: ({ snapshot }) => [{ snapshot, dryRun }],
  DeleteSnapshot: ({ snapshot }) => [{ name: snapshot, dryRun }],
  ListVirtualMachines: ({ tenant }) => [...page(NONEXISTENT), { tenant }],
  GetVirtualMachine: ({ machine }) => [{ name: machine }],
  CreateVirtualMachine: (names) => [
    { name: 'new', spec: vmOn(names.volume), dryRun },
    { name: 'new', spec: { compute: { vcpus: 900, memoryBytes: GIB } }, dryRun },
    { name: 'new', spec: { compute: COMPUTE, interfaces: [{ network: names.network }] }, dryRun },
    ...apartFrom(names).map((rules) => ({
      name: 'new',
      spec: { compute: COMPUTE, rules },
      dryRun,
    })),
  ],
  BatchCreateVirtualMachines: ({ volume }) => [
    {
      requests: [
        { name: 'new', spec: vmOn(volume), dryRun },
        { name: 'newer', spec: { compute: { vcpus: 900, memoryBytes: GIB } }, dryRun },
        { name: 'newest', spec: { compute: COMPUTE }, dryRun },
      ],
    },
  ],
  UpdateVirtualMachine: ({ machine }) => [{ name: machine, setLabels: { a: 'b' }, dryRun }],
  PowerVirtualMachine: ({ machine }) => [{ name: machine, action: 'POWER_ACTION_RESTART', dryRun }],
  ProtectVirtualMachine: ({ machine }) => [{ name: machine, enabled: true, dryRun }],
  ProtectVolume: ({ volume }) => [{ name: volume, enabled: true, dryRun }],
  CreateVmSnapshot: ({ machine }) => [{ name: 'new', virtualMachine: machine, dryRun }],
  ListVmSnapshots: ({ machine }) => [...page(NONEXISTENT), { virtualMachine: machine }],
  GetVmSnapshot: ({ machine }) => [{ name: machine }],
  DeleteVmSnapshot: ({ machine }) => [{ name: machine, dryRun }],
  ReinstallVirtualMachine: ({ machine }) => [{ name: machine, image: 'os', dryRun }],
  RescueVirtualMachine: ({ machine }) => [{ name: machine, image: 'os', dryRun }],
  UnrescueVirtualMachine: ({ machine }) => [{ name: machine, dryRun }],
  ResetVirtualMachinePassword: ({ machine }) => [{ name: machine, user: 'a', password: 'b' }],
  RollbackVirtualMachine: ({ machine }) => [
    { name: machine, snapshot: 'till', restart: true, dryRun },
    { name: 'till', snapshot: machine, restart: true, dryRun },
    { name: 'till', backup: machine, restart: true, dryRun },
  ],
  CloneVirtualMachine: ({ machine }) => [
    { name: 'new', virtualMachine: machine, dryRun },
    { name: 'new', snapshot: machine, dryRun },
  ],
  DeleteVirtualMachine: ({ machine }) => [{ name: machine, dryRun }],
  UpdateLabels: ({ machine, snapshot, volume }) =>
    Object.entries({ snapshot, vm: machine, volume }).map(([kind, name]) => ({
      kind,
      name,
      dryRun,
    })),
  CheckSpec: ({ volume }) => [{ kind: 'volume', name: volume, spec: { sizeBytes: 2 ** 30 } }],
  CheckChanges: () => [{ calls: [] }],
  GetResourceReadings: ({ machine, volume }) =>
    Object.entries({ node: 'n1', pool: 'n1/fast', vm: machine, volume }).map(([kind, name]) => ({
      kind,
      name,
    })),
  CreateNetwork: ({ tenant }) => [
    { name: 'new', tenant, spec: { subnets: [{ cidr: '10.1.0.0/24' }] }, dryRun },
    { name: 'new', spec: { subnets: [{ cidr: '10.1.0.0/28' }] }, dryRun },
  ],
  ListNetworks: page,
  GetNetwork: ({ network }) => [{ name: network }],
  UpdateNetwork: ({ network }) => [{ name: network, setLabels: { a: 'b' }, dryRun }],
  DeleteNetwork: ({ network }) => [{ name: network, dryRun }],
  CreateRouter: ({ network, tenant }) => [
    { name: 'new', tenant, spec: {}, dryRun },
    { name: 'new', spec: { networks: [network] }, dryRun },
    { name: 'new', spec: { exit: { network } }, dryRun },
  ],
  ListRouters: page,
  GetRouter: ({ network }) => [{ name: network }],
  UpdateRouter: ({ network }) => [{ name: network, spec: {}, dryRun }],
  DeleteRouter: ({ network }) => [{ name: network, dryRun }],
  CreateFloatingIp: ({ machine, network, tenant }) => [
    { name: 'new', tenant, spec: { network: 'uplink' }, dryRun },
    { name: 'new', spec: { network }, dryRun },
    { name: 'new', spec: { network: 'uplink', virtualMachine: machine }, dryRun },
  ],
  ListFloatingIps: page,
  GetFloatingIp: ({ network }) => [{ name: network }],
  UpdateFloatingIp: ({ network }) => [{ name: network, spec: { network: 'uplink' }, dryRun }],
  DeleteFloatingIp: ({ network }) => [{ name: network, dryRun }],
  CreateLoadBalancer: ({ network, tenant }) => [
    { name: 'new', tenant, spec: { router: network, network, ports: PORTS }, dryRun },
    { name: 'new', spec: { router: network, network, ports: PORTS }, dryRun },
  ],
  ListLoadBalancers: page,
  GetLoadBalancer: ({ network }) => [{ name: network }],
  UpdateLoadBalancer: ({ network }) => [
    { name: network, spec: { router: network, network, ports: PORTS }, dryRun },
  ],
  DeleteLoadBalancer: ({ network }) => [{ name: network, dryRun }],
  CreateSecurityGroup: ({ network, tenant }) => [
    { name: 'new', tenant, spec: {}, dryRun },
    { name: 'new', spec: { rules: [{ groups: [network] }] }, dryRun },
  ],
  CreateSshKey: ({ tenant }) => [{ name: 'new', tenant, spec: keyOf('new'), dryRun }],
  ListSshKeys: page,
  GetSshKey: ({ network }) => [{ name: network }],
  UpdateSshKey: ({ network }) => [{ name: network, spec: keyOf('new'), dryRun }],
  DeleteSshKey: ({ network }) => [{ name: network, dryRun }],
  GetVmDefaults: ({ tenant }) => [{}, { tenant }],
  ListSecurityGroups: page,
  GetSecurityGroup: ({ network }) => [{ name: network }],
  UpdateSecurityGroup: ({ network }) => [{ name: network, spec: {}, dryRun }],
  DeleteSecurityGroup: ({ network }) => [{ name: network, dryRun }],
  ListNetworkPorts: ({ network }) => [{ network }, { network, node: 'n0' }],
  OpenConsole: ({ machine }) => [{ virtualMachine: machine }],
  OpenDisplay: ({ machine }) => [{ virtualMachine: machine }],
  OpenSsh: ({ machine }) => [{ virtualMachine: machine }],
  CaptureScreen: ({ machine }) => [{ virtualMachine: machine }],
  WriteConsole: () => [{ console: 'somebody-elses' }],
  TracePackets: ({ machine }) => [
    { from: machine, to: machine },
    { from: machine, to: '10.1.0.2' },
  ],
  ListOperations: ({ volume }) => [{}, { pageSize: 1 }, { subject: `volume/${volume}` }],
  GetOperation: ({ operation }) => [{ name: operation }],
  ListEvents: ({ machine }) => [{ pageSize: 1000 }, { subject: `vm/${machine}` }],
  ListAuditEntries: ({ machine, tenant }) => [{}, { target: machine }, { tenant }],
  CreateBackup: ({ machine, volume }) => [
    { name: 'new', volume, dryRun },
    { name: 'new', virtualMachine: machine, dryRun },
  ],
  ListBackups: ({ tenant }) => [...page(NONEXISTENT), { tenant }],
  GetBackup: one,
  VerifyBackup: one,
  BrowseBackup: one,
  DownloadBackupFile: one,
  DeleteBackup: one,
  RestoreBackup: ({ volume }) => [{ backup: volume, name: 'new', dryRun }],
  CreateSchedule: ({ tenant }) => [
    { name: 'new', tenant, spec: SCHEDULE, dryRun },
    { name: 'new', spec: { ...SCHEDULE, sourceTenants: [tenant] }, dryRun },
  ],
  UpdateSchedule: ({ volume }) => [{ name: volume, spec: SCHEDULE, dryRun }],
  ListSchedules: ({ tenant }) => [...page(NONEXISTENT), { tenant }],
  GetSchedule: one,
  RunSchedule: one,
  DeleteSchedule: one,
  ListBackupCoverage: ({ tenant }) => [{}, { tenant }],
  ListBackupTargets: () => [{}],
  GetBackupTarget: () => [{ name: 'nas' }],
  ListImages: () => [{}],
  CreateImage: ({ tenant, volume }) => [
    { name: 'os', tenant, spec: { sha256: 'a'.repeat(64) }, dryRun },
    { name: 'os', spec: { volume }, dryRun },
  ],
  ImportVirtualMachine: ({ machine, tenant, volume }) => [
    { name: machine, spec: vmOn(volume), dryRun },
    { name: 'new', tenant, spec: { compute: COMPUTE, runPolicy: 'RUN_POLICY_HALTED' }, dryRun },
  ],
  HashImportRange: ({ machine }) => [{ name: machine, disk: 'root' }],
  WriteImportChunk: ({ machine }) => [{ name: machine, disk: 'root' }],
  RecordImportProgress: ({ machine }) => [{ name: machine, complete: true }],
  ExportVolume: ({ volume }) => [{ name: volume }],
  UploadImageFile: ({ tenant }) => [{ tenant, sha256: 'a'.repeat(64) }],
  UpdateImage: ({ tenant }) => [{ name: `${tenant}/os`, spec: { sha256: 'a'.repeat(64) }, dryRun }],
  DeleteImage: ({ tenant }) => [{ name: `${tenant}/os`, dryRun }],
  GetImage: () => [{ name: 'debian' }],
  ListStorageClasses: () => [{}],
  GetStorageClass: () => [{ name: 'c0' }],
  GetClusterStatus: () => [{}],
  CreateTenant: ({ tenant }) => [{ name: tenant, dryRun }],
  ListTenants: page,
  GetTenant: ({ tenant }) => [{ name: tenant }],
  UpdateTenant: ({ tenant }) => [{ name: tenant, setLabels: { a: 'b' }, dryRun }],
  DeleteTenant: ({ tenant }) => [{ name: tenant, dryRun }],
  ListTenantUsage: ({ tenant }) => [{}, { tenant }],
  ListAppKinds: () => [{}],
  GetAppKind: () => [{ kind: 'Postgres' }],
  ListApps: page,
  GetApp: appsOf,
  ApplyApp: appsOf,
  DeleteApp: appsOf,
  GetAppSecret: appsOf,
  CreateKubeconfig: ({ tenant }) => [{ tenant }],
}

/** The text with what things are instead of their names; what a dry run makes has a fresh uid. */
function unnamed(text: string, names: Names): string {
  const kinds = new Map(Object.entries(names).map(([kind, name]) => [name, `<${kind}>`]))
  return text.replace(/[\w-]+/g, (word) => (UUID.test(word) ? '<uid>' : (kinds.get(word) ?? word)))
}

const isOpened = (method: string) => typeof RULES[method] === 'object'
const isStream = (method: string) => method.startsWith('Watch')

it('no API response or error sent to a tenant reveals anything about another tenant', async () => {
  const cluster = await startCluster()
  await furnish(cluster)

  // Placement breaks ties by UID, so the requests that are compared must draw the same UIDs.
  const twin = await startCluster()
  await furnish(twin)

  const { ask, methods, state } = cluster
  const operation = [...state.operations.values()].find(({ meta }) => meta.tenant === 'bank')!
  const bank: Names = {
    volume: 'vault',
    snapshot: 'vault-daily',
    machine: 'teller',
    tenant: 'bank',
    network: 'teller-net',
    operation: operation.meta.name,
  }

  const own: Names = {
    volume: 'cart',
    snapshot: 'cart-daily',
    machine: 'till',
    tenant: 'shop-web',
    network: 'till-net',
    operation: [...state.operations.values()].find(({ meta }) => meta.tenant === 'shop')!.meta.name,
  }

  const asked = methods.filter((method) => isOpened(method) && !isStream(method))
  expect(
    asked.filter((method) => !QUESTIONS[method]),
    'methods to ask',
  ).toEqual([])

  const secrets = secretsOf(state)
  const { revision } = state
  for (const method of asked) {
    const about = QUESTIONS[method]!
    for (const question of about(own)) {
      await outcomeOf(twin.ask(method, question, SHOP))
      const outcome = await outcomeOf(ask(method, question, SHOP))
      expect(told(outcome, secrets, question), `${method}: ${outcome}`).toEqual([])
    }

    for (const [index, question] of about(bank).entries()) {
      const outcome = await outcomeOf(ask(method, question, SHOP))
      expect(told(outcome, secrets, question), `${method}: ${outcome}`).toEqual([])

      // What is the bank's is as if it did not exist.
      const other = await outcomeOf(twin.ask(method, about(NONEXISTENT)[index]!, SHOP))
      expect(unnamed(outcome, bank), method).toBe(unnamed(other, NONEXISTENT))
    }
  }

  expect(state.revision, 'nothing was changed').toBe(revision)
})

it("a streaming API call reveals nothing to a tenant about another tenant's resources, not even their deletion", async () => {
  const cluster = await startCluster()
  await furnish(cluster)

  const { ask, follow, methods, report, state } = cluster
  const before = secretsOf(state)
  const end = new AbortController()
  const streams = methods.filter((method) => isOpened(method) && isStream(method))
  const reading = streams.map((method) => outcomeOf(follow(method, {}, SHOP, end.signal)))
  await ask('CreateVolume', { name: 'ingots', tenant: 'bank', spec: SPEC })
  await ask('DeleteVirtualMachine', { name: 'teller', keepVolumes: true })
  await ask('DeleteSnapshot', { name: 'vault-daily' })
  await ask('CreateVolume', { name: 'basket', spec: SPEC }, SHOP)
  await ask('DeleteVirtualMachine', { name: 'till', keepVolumes: true }, SHOP)
  await ask('DeleteSnapshot', { name: 'cart-daily' }, SHOP)

  const secrets = new Set([...before, ...secretsOf(state)])
  await report()

  // All streams follow one feed: who has this to tell has told it when the loop comes round.
  await new Promise((resolve) => setImmediate(resolve))
  end.abort()

  const outcomes = new Map(streams.map((method, index) => [method, reading[index]!]))
  for (const [method, outcome] of outcomes) {
    expect(told(await outcome, secrets, {}), `${method}: ${await outcome}`).toEqual([])
  }

  const typesOf = async (method: string, item: string, name: string) =>
    (JSON.parse(await outcomes.get(method)!) as Record<string, { meta: ObjectMeta }>[])
      .filter((step) => step[item]?.meta.name === name)
      .map(({ type }) => type)

  expect((await typesOf('WatchVolumes', 'volume', 'basket'))[0]).toBe('WATCH_TYPE_ADDED')
  expect((await typesOf('WatchSnapshots', 'snapshot', 'cart-daily')).at(-1)).toBe(
    'WATCH_TYPE_DELETED',
  )
  expect(await typesOf('WatchVirtualMachines', 'virtualMachine', 'till')).toEqual([
    'WATCH_TYPE_ADDED',
    'WATCH_TYPE_DELETED',
  ])
  expect(await outcomes.get('WatchEvents')).toContain('VirtualMachineDeleted')
})

function keyOf(comment: string): object {
  return { publicKey: `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)} ${comment}` }
}
