/** What has to hold after every accepted request, beside what the agents validate. */
import {
  checkName,
  type Finding,
  isWithin,
  localName,
  type ObjectMeta,
  SPEC_REFERENCES,
  type VirtualMachine,
} from '@keelson/shared/model'
import { backendVms } from '../../coordinator/src/kinds/index.ts'
import { isImageCopy } from '../../coordinator/src/kinds/storage/image-copy/index.ts'
import {
  ownerVolumeOf,
  type RecordTypes,
  type StateView,
} from '../../coordinator/src/state/index.ts'
import type { TestCluster } from './cluster.ts'
import { RESOURCES } from './random-requests.ts'

/** What others than `tenant` own, and how their VMs can be reached. */
export function foreignView(state: StateView, tenant: string): ReadonlyMap<string, unknown> {
  const isOwn = (meta: ObjectMeta | undefined) => isWithin(meta?.tenant ?? '', tenant)
  const view = new Map<string, unknown>()
  for (const { kind } of Object.values(RESOURCES)) {
    for (const [id, record] of state.table(kind).entries()) {
      const { meta, spec } = record as { readonly meta: ObjectMeta; readonly spec: object }
      // Images are copied to a pool on first use, whoever uses them.
      if (kind === 'tenant' ? isWithin(id, tenant) : isOwn(meta) || isImageCopy(id)) continue

      // The temporary volume of a storage migration is deleted with the volume that it copies.
      const volume = kind === 'volume' && state.volumes.get(id)
      if (volume && isOwn(ownerVolumeOf(state, volume).meta)) continue

      const compared = comparedSpec(kind, spec, tenant)
      if (compared) {
        view.set(`${kind}/${id}`, [meta.uid, meta.labels, meta.deletionRequestedAt, compared])
      }
    }
  }

  for (const { meta, status } of state.virtualMachines.values()) {
    for (const nic of isOwn(meta) ? [] : status.interfaces) {
      // An administrator who connects a VM to a tenant's network accepts the tenant's routing.
      const isGuest = isOwn(state.table('network').get(nic.network)?.meta)
      const router = isGuest ? '' : state.plugged.of(nic.network).router
      view.set(`${meta.name}/${nic.name}`, [
        nic.macAddress,
        nic.ipAddresses,
        router,
        frontsOf(state, meta.name),
      ])
    }
  }

  return view
}

/** The part of another owner's spec that `tenant` cannot affect; undefined if there is none. */
function comparedSpec(kind: string, spec: object, tenant: string): object | undefined {
  if (kind === 'router') {
    // Its floating IPs are compared with the VMs that they lead to.
    const { exit, ...rest } = spec as RecordTypes['router']['spec']
    return [rest, exit?.network, exit?.keepSources]
  }

  if (kind !== 'schedule') return spec

  // Deleting a child tenant removes it from schedules, and a schedule with its last tenant.
  const { sourceTenants: all } = spec as RecordTypes['schedule']['spec']
  const sourceTenants = all.filter((one) => one === tenant || !isWithin(one, tenant))
  return all.length > 0 && sourceTenants.length === 0 ? undefined : { ...spec, sourceTenants }
}

/** Floating IPs and load balancer addresses that lead to a VM. */
function frontsOf(state: StateView, vm: string): readonly string[] {
  const floating = [...state.table('router').values()]
    .flatMap(({ status }) => status.floatingAddresses)
    .filter(({ virtualMachine }) => virtualMachine === vm)

  const balancers = [...state.table('loadBalancer').values()]
    .filter((balancer) => backendVms(state, balancer).some(({ name }) => name === vm))
    .map(({ status }) => status)

  return [...floating, ...balancers].map(({ address }) => address)
}

/** Addresses that two objects have on one layer 2 segment. */
export function duplicateAddresses(state: StateView): readonly string[] {
  const all: string[] = []

  function add(name: string, addresses: readonly string[]): void {
    const network = state.table('network').get(name)
    const segment = network?.spec.kind === 'Flat' ? network.spec.physicalNetwork : name
    if (network) all.push(...addresses.map((address) => `${address} on ${segment}`))
  }

  for (const { status } of state.virtualMachines.values()) {
    for (const { ipAddresses, network } of status.interfaces) add(network, ipAddresses)
  }

  for (const { place, status } of state.table('loadBalancer').values()) add(place, [status.address])

  for (const { spec, status } of state.table('floatingIp').values()) {
    add(spec.network, [status.address])
  }

  for (const { probes = {}, spec, status } of state.table('router').values()) {
    if (status.phase === 'Deleting') continue

    for (const [network, addresses] of Object.entries(probes)) add(network, addresses)
    add(spec.exit?.network ?? '', [
      status.exitAddress,
      ...status.floatingAddresses.map(({ address }) => address),
    ])
  }

  return all.filter((one, index) => all.indexOf(one) !== index)
}

/** External networks and NAT gateways that a node got without their bridge, and stray guests. */
export function notCarriedOut({ agents, state }: TestCluster): readonly string[] {
  const problems = agents.flatMap(({ desired, node }) =>
    (desired()?.items ?? []).flatMap(({ kind, spec }) => {
      const { name = '' } = spec as { readonly name?: string }
      const lacksBridge =
        kind === 'network' &&
        state.table(kind).get(name)?.spec.physicalNetwork &&
        !('physical' in spec && spec.physical)

      const lacksExit =
        kind === 'router' &&
        state.table(kind).get(name)?.status.exitNode &&
        !('exit' in spec && spec.exit)

      return lacksBridge || lacksExit ? `${kind}/${name} is not connected on ${node}` : []
    }),
  )

  const uids = new Set([...state.virtualMachines.values()].map(({ meta }) => meta.uid))
  for (const { guests, node } of agents) {
    for (const uid of guests) {
      if (!uids.delete(uid)) problems.push(`${node} runs a stray ${uid}`)
    }
  }

  return problems
}

/** Device names that two volumes have on one node. Raises for a name that agents refuse. */
export function duplicateDevices({ agents }: TestCluster): readonly string[] {
  return agents.flatMap(({ desired }) => {
    for (const { name } of desired()?.snapshots ?? []) checkName('snapshot', name)
    const present = desired()?.replicas.filter(({ intent }) => intent === 'Present') ?? []
    const names = present.map(({ volume }) => checkName('volume', volume))
    return names.filter((name, index) => names.indexOf(name) !== index)
  })
}

/** These say where data came from, and stay true when that source is gone. */
const ORIGINS =
  /^(Backup\.|(Image|Snapshot)\.volume$|VmSnapshot\.|.*\.(sourceSnapshot|image)$|.*newVolume\.)/

/** A VM can join a bridge of its node, which has no record. */
const NODE_BRIDGE = 'br-ex'

/** References to resources that do not exist, from resources that no finding names. */
export function danglingReferences(state: StateView, findings: readonly Finding[]): string[] {
  const reported = findings.flatMap(({ subjects }) => subjects)

  return Object.entries(SPEC_REFERENCES).flatMap(([message, fields]) =>
    [...state.table(RESOURCES[message]!.kind).entries()].flatMap(([id, record]) => {
      const { meta, spec } = record as { readonly meta: ObjectMeta; readonly spec: object }
      const isReported = reported.some((subject) => subject.endsWith(`/${localName(id)}`))
      if (isReported || meta.deletionRequestedAt !== undefined) return []

      return Object.entries(fields)
        .filter(([path]) => !ORIGINS.test(`${message}.${path}`))
        .flatMap(([path, target]) =>
          valuesAt(spec, path.split('.'))
            .filter(
              (name) =>
                name !== NODE_BRIDGE &&
                !namesLink(record, name) &&
                !state.table(RESOURCES[target]!.kind).has(name),
            )
            .map((name) => `${message} ${id}: ${path} names the missing ${name}`),
        )
    }),
  )
}

/** An interface without a port is on a link of the nodes, which a VM needs only to start. */
function namesLink(record: unknown, name: string): boolean {
  const { interfaces, node } = (record as Partial<VirtualMachine>).status ?? {}
  return node === '' && !!interfaces?.some((one) => one.network === name && !one.portKey)
}

/** The texts at a path of the API. The model keeps a disk's oneof in the field `source`. */
function valuesAt(value: unknown, [key, ...rest]: readonly string[]): string[] {
  if (Array.isArray(value)) {
    return value.flatMap((item) => valuesAt(item, key ? [key, ...rest] : []))
  }

  if (key === undefined) return typeof value === 'string' && value !== '' ? [value] : []

  const object = value as { [key: string]: unknown; source?: Record<string, unknown> } | undefined
  return object ? valuesAt(object[key] ?? object.source?.[key], rest) : []
}
