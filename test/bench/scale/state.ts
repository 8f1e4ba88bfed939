/**
 * Builds the records of a large cluster: each node has hardware, volumes and ten VMs. A few nodes
 * go through the coordinator's decisions; the rest are renamed copies.
 */
import { simulateHardware } from '@keelson/agent/sim'
import { type Command, decide } from '@keelson/coordinator/kinds'
import {
  type ClusterState,
  createClusterState,
  RECORD_KINDS,
  RECORD_SCHEMAS,
  recordKey,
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
  const state = decideModels(founders, volumesPerHost)
  const own: [string, string][][] = range(MODELS).map(() => [])
  for (const kind of RECORD_KINDS) {
    for (const id of state.table(kind).sortedIds()) {
      const value = state.table(kind).get(id)
      const record: [string, string] = [
        recordKey(kind, id),
        RECORD_SCHEMAS.encode({ kind, value }, RECORD_SCHEMAS.newest),
      ]

      const model = /^h\d{5}/.exec(id)
      if (model) own[Number(model[0].slice(1))]!.push(record)
      else yield record
    }
  }

  for (let index = 0; index < hosts; index++) {
    const model = index % MODELS
    const rename = (text: string) => text.replaceAll(hostName(model), hostName(index))
    const mark = index.toString(16).padStart(8, '0')
    for (const [key, text] of own[model]!) {
      yield [
        rename(key),
        rename(text)
          .replace(UUID, (uuid) => `${mark}${uuid.slice(8)}`)
          .replace(`"${rackOf(model)}"`, `"${rackOf(index)}"`),
      ]
    }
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
  const rng = seededRng(1)

  const run = (type: Command['type'], fields: object) => {
    const stamp = { now: Date.now(), actor: 'user/bench', uid: rng.uuid() }
    const { writes } = decide(state, { type, stamp, ...fields } as unknown as Command)
    if (writes.length > 0) state.apply(writes, state.revision + 1)
  }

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
    run('RecordHello', { hello: helloOf(node, { cpuCount, memoryBytes }), address: '127.0.0.1' })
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
