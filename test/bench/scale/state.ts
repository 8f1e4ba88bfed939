/**
 * Builds the records of a large cluster: each node has hardware, volumes and ten running VMs. A few
 * nodes go through the coordinator's decisions; the rest are renamed copies.
 */
import { simulateHardware } from '@keelson/agent/sim'
import { type Command, decide, staleAssignments } from '@keelson/coordinator/kinds'
import {
  type ClusterState,
  createClusterState,
  RECORD_KINDS,
  RECORD_SCHEMAS,
  recordKey,
  type Write,
} from '@keelson/coordinator/state'
import { convergedReport, helloOf, vmSpec } from '@keelson/coordinator/testing'
import { NO_RULES, RACK_LABEL } from '@keelson/shared/model'
import type { KeyPairPem } from '@keelson/shared/pki'
import { seededRng } from '@keelson/shared/runtime'

/** Machines on each host, and volumes unless told. */
const PER_HOST = 10
/** Hosts of a rack. */
const RACK = 40
const GIB = 2 ** 30
const TOKEN = { id: 'bench', secretSha256: 'x' }

/** What every node can do. */
export const CAPABILITIES = ['file', 'drbd', 'kvm', 'network', 'machine']

/** What every pool says of itself. */
export const POOL_SIZE = { totalBytes: 100 * GIB, freeBytes: 100 * GIB }

export const hostName = (index: number) => `h${String(index).padStart(5, '0')}`

/** What is written about the cluster itself. */
export interface Founders {
  readonly clusterId: string
  readonly authority: KeyPairPem
  /** An admin's token. */
  readonly token: { readonly id: string; readonly secretSha256: string }
}

/** Keys and texts of all records of a cluster with `hosts` hosts. */
export function* largeCluster(
  hosts: number,
  founders: Founders,
  volumesPerHost = PER_HOST,
): Generator<[string, string]> {
  const models = decideModels(founders, volumesPerHost)
  const state = createClusterState()
  const run = createRunner(state)
  const own: Write[][] = range(MODELS).map(() => [])
  for (const record of recordsOf(models)) {
    const model = /^h\d{5}/.exec(record.id)
    if (model) own[Number(model[0].slice(1))]!.push(record)
    else state.apply([record], state.revision + 1)
  }

  const texts = own.map((records) => JSON.stringify(records))
  for (let index = 0; index < hosts; index++) {
    const model = index % MODELS
    const node = hostName(index)
    const mark = index.toString(16).padStart(8, '0')
    const copy = texts[model]!.replaceAll(hostName(model), node)
      .replace(UUID, (uuid) => `${mark}${uuid.slice(8)}`)
      .replaceAll(`"${rackOf(model)}"`, `"${rackOf(index)}"`)

    state.apply(JSON.parse(copy), state.revision + 1)

    // An assignment has a checksum of the names, so each node starts its VMs itself.
    const vms = range(PER_HOST).map(
      (number) => ({ kind: 'machine', name: `${node}-${number}` }) as const,
    )

    run('TellCarriers', { carriers: staleAssignments(state, vms) })
    run('RecordObserved', { node, observed: convergedReport(state, node) })
  }

  for (const record of recordsOf(state)) {
    // A real cluster has long pruned the events of those starts.
    if (record.kind === 'event' && !models.table('event').get(record.id)) continue

    yield [recordKey(record.kind, record.id), RECORD_SCHEMAS.encode(record, RECORD_SCHEMAS.newest)]
  }
}

function* recordsOf(state: ClusterState): Generator<Write> {
  for (const kind of RECORD_KINDS) {
    const table = state.table(kind)
    for (const id of table.sortedIds()) yield { kind, id, value: table.get(id) } as Write
  }
}

function createRunner(state: ClusterState): (type: Command['type'], fields: object) => void {
  const rng = seededRng(1)

  return (type, fields) => {
    const stamp = { now: Date.now(), actor: 'user/bench', uid: rng.uuid() }
    const { writes } = decide(state, { type, stamp, ...fields } as unknown as Command)
    if (writes.length > 0) state.apply(writes, state.revision + 1)
  }
}

const UUID = /[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}/g
/** Hosts that differ in more than their name. */
const MODELS = 16
/** The host whose hardware another one has. */
export const modelOf = (index: number) => hostName(index % MODELS)
const range = (count: number) => Array.from({ length: count }, (_, index) => index)
const rackOf = (index: number) => `r${Math.floor(index / RACK)}`

function decideModels(
  { authority, clusterId, token }: Founders,
  volumesPerHost: number,
): ClusterState {
  const state = createClusterState()
  const rng = seededRng(2)
  const run = createRunner(state)

  run('InitializeCluster', { clusterId, authority })
  run('SetRecordForms', {
    forms: { oldest: RECORD_SCHEMAS.newest, written: RECORD_SCHEMAS.newest },
  })
  run('CreateUserToken', { ...token, user: 'admin', role: 'admin' })
  run('CreateJoinToken', { ...TOKEN, expiresAt: Number.MAX_SAFE_INTEGER, node: '' })

  for (const index of range(MODELS)) {
    const node = hostName(index)
    const machineKeySha256 = rng.hex(32)
    const join = { joinTokenId: TOKEN.id, joinSecretSha256: TOKEN.secretSha256, machineKeySha256 }
    run('EnrollNode', { node, labels: { [RACK_LABEL]: rackOf(index) }, ...join })

    const { cpuCount, inventory, memoryBytes } = simulateHardware(node, Date.now())
    const hello = helloOf(node, { capabilities: CAPABILITIES, cpuCount, memoryBytes })
    run('RecordHello', { hello, address: '127.0.0.1' })
    run('RecordInventory', { node, sections: inventory.sections })

    const pool = { node, kind: 'FILE_THIN', path: '/srv/p', overcommitPercent: 1_000 }
    run('CreatePool', { name: 'p', labels: {}, spec: pool })

    const report = convergedReport(state, node)
    const pools = report.pools.map((one) => ({ ...one, ...POOL_SIZE }))
    run('RecordObserved', { node, observed: { ...report, pools } })

    for (const number of range(volumesPerHost)) {
      const spec = { sizeBytes: GIB, storageClass: '', pool: '', replicas: 1, sourceSnapshot: '' }
      run('CreateVolume', {
        name: `${node}-${number}`,
        labels: {},
        spec: { ...spec, nodes: [node] },
      })
    }

    for (const number of range(PER_HOST)) {
      const name = `${node}-${number}`
      const machine = vmSpec({ rules: { ...NO_RULES, nodes: [node] } })
      run('CreateVirtualMachine', { name, labels: {}, spec: machine, volumeUids: [] })
    }

    run('RecordObserved', { node, observed: convergedReport(state, node) })
  }

  return state
}
