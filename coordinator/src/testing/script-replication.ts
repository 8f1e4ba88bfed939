/**
 * Golden script verbs for replicated volumes.
 *
 *     drbd n1 8                                      sets the node's DRBD major version
 *     volume attach data --node n1 [--shared 60000] [--force]
 *     observed n1 volume/data=Ready,apart=n2:1MiB    disconnected from n2, 1 MiB out of sync
 *     observed n1 volume/data=Ready,syncing=n2:1MiB  resyncing from n2
 *     observed n2 volume/data=Ready,filling=n1:1MiB  the resync source of n1
 *     observed n1 volume/data=Ready,marked=n2:1MiB   out of sync with n2, but no resync runs
 *     reports                                        online nodes report until nothing changes
 *     peers n1                                       replication in its desired state
 *     disks n1 sda=OS sdb=FREE sdc=FOREIGN:ext4      whole disks, with their contents
 *     reboot n1                                      what blocks a reboot of the node
 */
import { assert } from '@keelson/shared/errors'
import type {
  DiskUsage,
  Filesystem,
  HardwareSection,
  PhysicalDisk,
  StorageClassSpec,
  StoragePoolSpec,
} from '@keelson/shared/model'
import type { ScriptCommand } from '@keelson/shared/testing'
import { isOnline, whyNotReboot } from '../kinds/index.ts'
import { deriveDesiredState } from '../nodes/dispatch/index.ts'
import { replicationPeerNodes } from '../state/index.ts'
import { convergedReport } from './agent-model.ts'
import { drbdOf } from './replicated.ts'
import { helloOf } from './report.ts'
import { list, recordReport, submit, type Verb } from './script-tools.ts'
import { showPeers } from './show-replication.ts'
import type { World } from './world.ts'

/** What `class create` says: `--replicate always,quorum=Majority --filesystem xfs`. */
export function classReplication(
  flag: ScriptCommand['flag'],
): Pick<StorageClassSpec, 'replication' | 'filesystem'> {
  const filesystem = flag('filesystem')
  const words = list(flag('replicate')).map((text) => text.split('=') as [string, string?])
  const policy = Object.fromEntries(words.map(([name, value = true]) => [name, value]))
  return {
    ...(words.length > 0 && { replication: policy }),
    ...(filesystem !== undefined && { filesystem: filesystem as Filesystem }),
  }
}

function diskOf(text: string): PhysicalDisk {
  const [kernelName = '', what = ''] = text.split('=')
  const [usage, signature = ''] = what.split(':')
  return {
    uid: `disk-${kernelName}`,
    identity: 'SERIAL',
    kernelName,
    paths: [],
    signature,
    links: [`/dev/disk/by-id/ata-${kernelName}`],
    model: 'Disk',
    serial: `S-${kernelName}`,
    sizeBytes: 2 ** 40,
    partitions: [],
    holders: usage === 'LVM_PV' ? [{ kind: 'LVM', name: signature }] : [],
    usage: usage as DiskUsage,
  }
}

const MAX_ROUNDS = 10

/** Shows only what the reports cause. An offline node is powered off, so nobody reaches it. */
function reportUntilSettled(world: World): string {
  const { state } = world
  const nodes = state.nodes.sortedIds()
  const apart = new Map(nodes.filter((node) => !isOnline(state, node)).map((node) => [node, 0]))
  const behavior = { replication: () => ({ apart }) }
  const lines: string[] = []

  for (let round = 0, start = 0; start < state.revision; round++) {
    assert(round < MAX_ROUNDS, 'the reports settle')
    start = state.revision

    for (const node of nodes.filter((one) => !apart.has(one))) {
      const observed = convergedReport(state, node, deriveDesiredState(state, node), behavior)
      lines.push(...recordReport(world, node, observed).split('\n'))
    }
  }

  return ['settled', ...lines.filter((line) => /^ {2}[A-Z]/.test(line))].join('\n')
}

/** By their first words. */
export const REPLICATION_VERBS: Readonly<Record<string, Verb>> = {
  drbd(world, _command, [node = '', version = '', address, source = '']) {
    const { state } = world
    const { bootId, capabilities, transferAddress } = state.nodes.get(node)!.status
    const ledgerGeneration = state.generations.get(node)?.generation ?? 0
    const replication = {
      ...drbdOf(node, version === '8' ? 8 : 9),
      ...(version.includes('.') && { moduleVersion: version }),
      ...(address && { address }),
    }

    const hello = helloOf(node, {
      bootId,
      capabilities,
      ledgerGeneration,
      replication,
      ...(address && { simulated: false }),
      ...(transferAddress && { transferAddress }),
    })

    world.run('RecordHello', node, { hello, address: source })
    world.run('RefreshDocuments', node, { nodes: replicationPeerNodes(state, node) })
    return address ? `replicates at ${state.nodes.get(node)?.status.replication?.address}` : ''
  },
  disks(world, _command, [node = '', ...texts]) {
    const disks = texts.map(diskOf)
    const meta = {
      name: 'disks',
      sha256: texts.join(),
      collectMs: 1,
      status: 'OK',
      gaps: [],
    } as const

    const section = { name: 'disks', meta: { ...meta, collectedAt: world.now() }, facts: { disks } }
    return submit(world, 'RecordInventory', node, { node, sections: [section as HardwareSection] })
  },
  'pool plan': (world, { flag }, [name = '']) => {
    const [node = '', kind = ''] = [flag('node'), flag('kind')]
    const spec = { node, kind, path: `keelson-${name}`, disks: list(flag('disks')) }
    const whole = { ...spec, overcommitPercent: 100, ...(flag('wipe') && { wipe: true }) }
    const command = { name, labels: {}, spec: whole as StoragePoolSpec, dryRun: true }
    const stamp = world.stamp(name)
    const { outcome } = world.decide({ type: 'CreatePool', stamp, ...command })
    return (outcome.diskPlans ?? [])
      .map(
        (plan) => `${plan.disk} (${plan.description}) ${plan.action || `cannot: ${plan.problem}`}`,
      )
      .join('\n')
  },
  'pool lose': (world, { flag, has }, [name = '']) => {
    const node = flag('node') ?? ''
    const lost = { lost: true, acceptDataLoss: has('accept-data-loss') }
    return submit(world, 'DeletePool', name, { name, node, ...lost })
  },
  'pool forget': (world, _command, [pool = '']) => submit(world, 'ForgetPool', pool, { pool }),
  'replica add': (world, { flag, has }, [volume = '']) =>
    submit(world, 'AddReplica', volume, {
      volume,
      node: flag('node') ?? '',
      pool: flag('pool') ?? '',
      dryRun: has('dry-run'),
    }),
  'replica remove': (world, { flag }, [volume = '']) =>
    submit(world, 'RemoveReplica', volume, { volume, node: flag('node') ?? '' }),
  'volume verify': (world, _command, [volume = '']) =>
    submit(world, 'VerifyVolume', volume, { volume }),
  'volume resolve': (world, { flag }, [volume = '']) =>
    submit(world, 'ResolveSplitBrain', volume, { volume, discardNode: flag('discard') ?? '' }),
  'volume attach': (world, { flag, has }, [volume = '']) =>
    submit(world, 'AttachVolume', volume, {
      volume,
      node: flag('node') ?? '',
      sharedMs: Number(flag('shared') ?? 0),
      force: has('force'),
    }),
  'volume detach': (world, { flag }, [volume = '']) =>
    submit(world, 'DetachVolume', volume, { volume, node: flag('node') ?? '' }),
  'volume expire': (world, _command, volumes) =>
    submit(world, 'ExpireAttachments', volumes.join(' '), { volumes }),
  reports: reportUntilSettled,
  reboot: ({ state }, _command, [node = '']) => whyNotReboot(state, node).join('\n') || 'safe',
  peers: ({ state }, _command, [node = '']) => showPeers(deriveDesiredState(state, node)),
}
