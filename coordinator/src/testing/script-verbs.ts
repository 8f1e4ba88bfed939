/**
 * Interprets the coordinator's golden test scripts. Each line runs a command on an in-memory
 * cluster, and prints `ok NAME` with the events and the changed desired states, or `error CODE:
 * message`.
 *
 *     node a1 rack=a [--capabilities file,drbd]      an enrolled, online node
 *     pool a1 local FILE_THIN 100GiB [--free 3GiB]   a pool that its node has reported Ready
 *     report a1                                      the node reaches its desired state
 *     observed a1 volume/data=Ready,size=1GiB        the node reports one item
 *     state volumes | desired a1                     prints the current state
 *
 * The other verbs follow the CLI.
 */
import type {
  HardwareSection,
  Hello,
  PlacementRules,
  Role,
  StoragePoolKind,
} from '@keelson/shared/model'
import { NO_RULES, parseSize, parseTaint } from '@keelson/shared/model'
import type { ScriptCommand, ScriptHandler } from '@keelson/shared/testing'
import { runningOperationNames } from '../kinds/index.ts'
import { convergedReport } from './agent-model.ts'
import { drbdOf } from './replicated.ts'
import { helloOf, observedPool, reportOf } from './report.ts'
import { parseItems } from './report-items.ts'
import { BRIDGE_VERBS } from './script-bridges.ts'
import { CLASS_VERBS } from './script-classes.ts'
import { DISK_VERBS } from './script-disks.ts'
import { MAINTENANCE_VERBS } from './script-maintenance.ts'
import { NETWORK_VERBS } from './script-networks.ts'
import { REPLICATION_VERBS } from './script-replication.ts'
import { TENANT_VERBS } from './script-tenants.ts'
import {
  list,
  longKey,
  pairs,
  recordReport,
  stepOperation,
  submit,
  type Verb,
} from './script-tools.ts'
import { VM_VERBS } from './script-vms.ts'
import { showDesired, showRefusal, showState } from './show.ts'
import { createWorld, type World } from './world.ts'

/** A handler on a fresh world. */
export function createDecideScript(world: World = createWorld()): ScriptHandler {
  return (command) => {
    const [first = '', second = ''] = command.words
    const two = VERBS[`${first} ${second}`]
    const verb = two ?? VERBS[first]
    if (!verb) throw new Error(`"${command.text}": no such command`)

    try {
      return verb(world, command, command.words.slice(two ? 2 : 1))
    } catch (error) {
      return showRefusal(error)
    }
  }
}

const VERBS: Readonly<Record<string, Verb>> = {
  ...BRIDGE_VERBS,
  ...MAINTENANCE_VERBS,
  ...CLASS_VERBS,
  ...DISK_VERBS,
  ...VM_VERBS,
  ...NETWORK_VERBS,
  ...REPLICATION_VERBS,
  ...TENANT_VERBS,
  clock(world, _command, [minutes = '']) {
    world.advance(Number(minutes) * 60_000)
    return ''
  },
  state: ({ state }, _command, [what = '']) => showState(state, what),
  desired: ({ state }, _command, [node = '']) => showDesired(state, node),

  node(world, { flag, has }, [name = '', ...labels]) {
    const capabilities = list(flag('capabilities') ?? 'file,drbd')
    enroll(world, name, { labels: pairs(labels) })

    const transfers = has('transfers') && { transferAddress: '198.18.0.1' }
    const drbd = capabilities.includes('drbd') && { replication: drbdOf(name, 9) }
    const hello = helloOf(name, { capabilities, ...transfers, ...drbd })
    world.run('RecordHello', name, { hello, address: '' })
    return ''
  },
  'node label': (world, _command, [node = '', ...labels]) =>
    submit(world, 'UpdateNode', node, {
      node,
      setLabels: pairs(labels.filter((label) => !label.endsWith('-'))),
      removeLabels: labels.filter((l) => l.endsWith('-')).map((l) => longKey(l.slice(0, -1))),
    }),
  'node taint': (world, _command, [node = '', ...taints]) =>
    submit(world, 'UpdateNode', node, {
      node,
      setLabels: {},
      removeLabels: [],
      setTaints: taints.filter((text) => !text.endsWith('-')).map(parseTaint),
      removeTaints: taints.flatMap((text) => (text.endsWith('-') ? text.slice(0, -1) : [])),
    }),
  'node cordon': (world, _command, words) => schedulable(world, words, false),
  'node uncordon': (world, _command, words) => schedulable(world, words, true),
  'node offline': (world, _command, [node = '']) =>
    submit(world, 'SetNodePhase', node, { node, phase: 'Offline', reason: 'no heartbeat' }),
  'node delete': (world, _command, [node = '']) => submit(world, 'DeleteNode', node, { node }),
  enroll: (world, { flag }, [node = '']) =>
    submit(world, 'EnrollNode', node, {
      node,
      labels: {},
      joinTokenId: flag('token') ?? '',
      joinSecretSha256: flag('secret') ?? 'secret',
      machineKeySha256: flag('machine') ?? `machine of ${node}`,
    }),
  hello(world, { flag }, [node = '']) {
    const changes: Partial<Hello> = {
      ledgerGeneration: Number(flag('generation') ?? 0),
      clusterId: flag('cluster') ?? '',
      bootId: flag('boot') ?? 'boot-1',
    }

    const { replication, transferAddress } = world.state.nodes.get(node)?.status ?? {}
    const hello = helloOf(node, {
      ...changes,
      ...(replication && { replication }),
      ...(transferAddress && { transferAddress }),
    })

    return submit(world, 'RecordHello', node, { hello, address: '' })
  },
  inventory(world, _command, [node = '', ...sections]) {
    const meta = { collectMs: 1, status: 'OK' as const, gaps: [], collectedAt: world.now() }
    return submit(world, 'RecordInventory', node, {
      node,
      sections: sections.map((text) => {
        const [name, sha256 = ''] = text.split('=') as ['cpu' | 'disks', string]
        const facts = name === 'disks' && { facts: { disks: [{ firmware: sha256 }] } }
        return { name, meta: { ...meta, name, sha256 }, ...facts } as unknown as HardwareSection
      }),
    })
  },

  'join-token create': (world, { flag }, [id = '']) => {
    const uses = flag('uses')
    return submit(world, 'CreateJoinToken', id, {
      id,
      secretSha256: 'secret',
      expiresAt: world.now() + Number(flag('minutes') ?? 60) * 60_000,
      node: flag('node') ?? '',
      ...(uses !== undefined && { uses: Number(uses) }),
    })
  },
  'join-token delete': (world, _command, [id = '']) => submit(world, 'DeleteJoinToken', id, { id }),
  'user-token create': (world, { flag }, [id = '']) => {
    const [minutes, tenant] = [flag('minutes'), flag('tenant')]
    return submit(world, 'CreateUserToken', id, {
      id,
      secretSha256: 'secret',
      user: flag('user') ?? 'ada',
      role: (flag('role') ?? 'admin') as Role,
      ...(minutes !== undefined && { expiresAt: world.now() + Number(minutes) * 60_000 }),
      ...(tenant !== undefined && { tenant }),
    })
  },
  'user-token delete': (world, _command, [id = '']) => submit(world, 'DeleteUserToken', id, { id }),

  pool(world, { flag }, [node = '', name = '', kind = '', size = '']) {
    const subject = `${node}/${name}`
    const totalBytes = parseSize(size)
    const freeBytes = parseSize(flag('free') ?? size)
    const spec = { ...poolSpec(node, name, flag), kind: kind as StoragePoolKind }
    world.run('CreatePool', subject, { name, labels: pairs(list(flag('labels'))), spec })

    const pools = [observedPool(uidOf(world, subject), { totalBytes, freeBytes })]
    world.run('RecordObserved', subject, { node, observed: reportOf({ pools }) })
    return ''
  },
  'pool create': (world, { flag }, [name = '']) =>
    submit(world, 'CreatePool', name, {
      name,
      labels: {},
      spec: poolSpec(flag('node') ?? '', name, flag),
    }),
  'pool delete': (world, { flag }, [name = '']) =>
    submit(world, 'DeletePool', name, { name, node: flag('node') ?? '' }),

  'volume create': (world, { flag, has }, [name = '']) =>
    submit(world, 'CreateVolume', name, {
      name,
      labels: pairs(list(flag('labels'))),
      dryRun: has('dry-run'),
      ...(flag('tenant') !== undefined && { tenant: flag('tenant')! }),
      ...(has('claim') && {
        kubernetes: { kind: 'PersistentVolumeClaim', namespace: 'tenant', name, uid: name },
      }),
      spec: {
        sizeBytes: parseSize(flag('size') ?? '1GiB'),
        storageClass: flag('class') ?? '',
        pool: flag('pool') ?? '',
        replicas: Number(flag('replicas') ?? 0),
        nodes: list(flag('nodes')),
        sourceSnapshot: '',
        ...(flag('rather-apart-from') !== undefined && {
          rules: ratherApart(flag('rather-apart-from')!),
        }),
      },
    }),
  'volume resize': (world, { flag }, [name = '']) =>
    submit(world, 'ResizeVolume', name, { name, sizeBytes: parseSize(flag('size') ?? '') }),
  'volume move': (world, { flag, has }, [volume = '']) =>
    submit(world, 'MoveReplica', volume, {
      volume,
      fromNode: flag('from') ?? '',
      toNode: flag('to') ?? '',
      toPool: flag('pool') ?? '',
      requireDetached: has('require-detached'),
      leaveSnapshots: has('leave-snapshots'),
      dryRun: has('dry-run'),
    }),
  'volume delete': (world, _command, [name = '']) => submit(world, 'DeleteVolume', name, { name }),
  'volume refresh': (world, _command, volumes) =>
    submit(world, 'RefreshVolumes', volumes.join(' '), { volumes }),

  'snapshot create': (world, { flag }, [name = '']) =>
    submit(world, 'CreateSnapshot', name, { name, labels: {}, volume: flag('volume') ?? '' }),
  'snapshot group': (world, { flag }, [name = '']) => {
    const volumes = list(flag('volumes'))
    const uids = volumes.map((volume) => world.stamp(`${name} of ${volume}`).uid)
    return submit(world, 'CreateSnapshotGroup', name, { name, labels: {}, volumes, uids })
  },
  'snapshot restore': (world, { flag }, [snapshot = '']) =>
    submit(world, 'RestoreSnapshot', snapshot, {
      snapshot,
      volume: flag('volume') ?? '',
      ...copyOptions(flag),
    }),
  'snapshot rollback': (world, _command, [snapshot = '']) =>
    submit(world, 'RollbackSnapshot', snapshot, { snapshot }),
  'volume clone': (world, { flag }, [volume = '']) => {
    const name = flag('to') ?? ''
    const snapshotUid = world.stamp(`snapshot for ${name}`).uid
    const fields = { volume, name, snapshotUid, ...copyOptions(flag) }
    return submit(world, 'CloneVolume', name, fields)
  },
  'snapshot delete': (world, _command, [name = '']) =>
    submit(world, 'DeleteSnapshot', name, { name }),

  'operation cancel': (world, _command, [subject = '']) => {
    // The newest operation on the subject, running or not: names are made of time and chance.
    const operations = [...world.state.operations.values()].filter((o) => o.subject === subject)
    const name = operations.at(-1)?.meta.name ?? subject
    return submit(world, 'CancelOperation', subject, { name }).replace(name, subject)
  },
  prune: (world, { flag }) =>
    submit(world, 'PruneHistory', 'history', {
      keepEvents: Number(flag('events') ?? 1000),
      keepOperations: Number(flag('operations') ?? 1000),
    }),

  report: (world, _command, [node = '']) =>
    recordReport(world, node, convergedReport(world.state, node)),
  observed: (world, _command, [node = '', ...items]) =>
    recordReport(world, node, reportOf(parseItems(world.state, node, items))),
  advance: (world) =>
    runningOperationNames(world.state)
      .flatMap((name) => stepOperation(world, name))
      .join('\n') || 'nothing is due',
}

/** Prefers a different node from the volumes with these labels. */
function ratherApart(labelSelector: string): PlacementRules {
  const apart = { target: 'Volume', relation: 'Apart', strength: 'Preferred' } as const
  const rule = { ...apart, labelSelector, names: [], failureDomain: '', weight: 1 }
  return { ...NO_RULES, affinities: [rule] }
}

function schedulable(world: World, [node = '']: readonly string[], value: boolean): string {
  return submit(world, 'UpdateNode', node, {
    node,
    setLabels: {},
    removeLabels: [],
    schedulable: value,
  })
}

/** Enrolls a node with a newly created join token. */
function enroll(world: World, node: string, fields: { labels: Record<string, string> }): void {
  const id = `for-${node}`
  world.run('CreateJoinToken', id, {
    id,
    secretSha256: id,
    expiresAt: world.now() + 60_000,
    node,
  })
  world.run('EnrollNode', node, {
    node,
    ...fields,
    joinTokenId: id,
    joinSecretSha256: id,
    machineKeySha256: `machine of ${node}`,
  })
  world.run('DeleteJoinToken', id, { id })
}

function poolSpec(node: string, name: string, flag: ScriptCommand['flag']) {
  return {
    node,
    kind: (flag('kind') ?? 'FILE_THIN') as StoragePoolKind,
    path: flag('path') ?? `/srv/${name}`,
    overcommitPercent: Number(flag('overcommit') ?? 100),
    ...(flag('disks') !== undefined && { disks: list(flag('disks')) }),
    ...(flag('unlock') === 'tpm' && { encryption: { tpm: true, tang: [] } }),
  }
}

function uidOf({ state }: World, pool: string): string {
  return state.pools.get(pool)?.meta.uid ?? ''
}

/** What a new volume that is made of another may have otherwise. */
function copyOptions(flag: ScriptCommand['flag']) {
  return {
    sizeBytes: parseSize(flag('size') ?? '0'),
    storageClass: flag('class') ?? '',
    replicas: Number(flag('replicas') ?? 0),
    labels: {},
  }
}
