/** Lab nodes with a pool each, and what the DRBD 9 scenarios do to them. */
import { execFileSync } from 'node:child_process'
import { expect } from 'vitest'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'
import { linbitPackage } from '../linbit-packages.ts'
import { isolate, rejoin } from './partitions.ts'
import { diskfulNodes, isEqual } from './replicas.ts'

/** An emulated node on a busy machine can take more than DRBD's default 0.5 s to answer a ping. */
export const PATIENT = '--drbd-option net.ping-timeout=40'
/** On the ext4 file system that survives a power cut. */
const FILE_POOL = '/opt/lab/state/pool'

/** The cluster ends with its scope, and the lab with it. */
export interface StorageCluster extends AsyncDisposable {
  readonly lab: Lab
  readonly cluster: LabCluster
  /** Runs a command that must succeed; resolves to its JSON. */
  keelson(command: string): ReturnType<LabCluster['ask']>
  /** Attaches without `--force`, as soon as the other nodes have noticed the primary's loss. */
  takeOver(volume: string, node: string): Promise<void>
  /** Retries, because a snapshot is given up when emulated nodes exceed its lease. */
  takeSnapshot(name: string, volume: string): Promise<void>
  whilePoweredOff(node: string, meanwhile: () => Promise<void>): Promise<void>
  /** The node reaches neither its peers nor the coordinator. */
  whilePartitioned(node: string, meanwhile: () => Promise<void>): Promise<void>
  /** The checksum of an idle volume's backing device on one node, below DRBD. */
  readBackingSum(node: string, volume: string): Promise<string>
  /** Compares the backing devices of an idle volume, below DRBD. */
  expectEqualBytes(volume: string): Promise<void>
}

/** The size and storage of the cluster. */
export interface StorageClusterOptions {
  /** Default 3. */
  readonly hosts?: number
  /** Default LVM_THIN. File pools need far less CPU time, because listing them runs no tool. */
  readonly poolKind?: 'LVM_THIN' | 'FILE_THIN'
  /** Whether LINBIT's drbd-utils from LAB_DRBD_DEBS replace Debian's. */
  readonly hasLinbitTools?: boolean
}

/** Starts the lab of that name, with the pool `fast` and the classes `ext4` and `pair`. */
export async function startStorageCluster(
  name: string,
  { hosts = 3, poolKind = 'LVM_THIN', hasLinbitTools = false }: StorageClusterOptions = {},
): Promise<StorageCluster> {
  await using stack = new AsyncDisposableStack()
  const lab = stack.use(await startLab({ name, hosts }))
  if (hasLinbitTools) await Promise.all(lab.hosts.map(installLinbitTools))

  const cluster = stack.use(await startLabCluster(lab))
  const keelson = (command: string) => cluster.ask(...command.split(' '), '--timeout', '5m')

  // A busy emulated node misses heartbeats, and may time out while it examines its empty disk.
  await keelson('cluster settings set node.offline-after=45s')
  await Promise.all(
    lab.hosts.map(({ disk, name: node }) => {
      const place =
        poolKind === 'FILE_THIN' ? `--path ${FILE_POOL}` : `--disks ${disk('d1')} --wipe --yes`

      return keelson(`pool create fast --node ${node} --kind ${poolKind} ${place}`)
    }),
  )
  await keelson(`class create ext4 --replicas 3 --filesystem ext4 ${PATIENT}`)
  await keelson(`class create pair --replicas 2 ${PATIENT}`)

  async function readBackingSum(node: string, volume: string): Promise<string> {
    const { spec } = await cluster.untilVolume(volume, () => true)

    return lab.host(node).ok(`set -o pipefail; dd if=$(drbdadm sh-ll-dev ${volume}) bs=1M \\
      count=${spec.sizeBytes} iflag=direct,count_bytes status=none | md5sum`)
  }

  const owned = stack.move()
  return {
    lab,
    cluster,
    keelson,
    async takeOver(volume, node) {
      await expect.poll(() => keelson(`volume attach ${volume} --node ${node}`)).toBeDefined()
    },
    async takeSnapshot(snapshot, volume) {
      for (let tries = 1; ; tries++) {
        await cluster.untilVolume(volume, isEqual)
        const { code, stderr } = await cluster.run(
          'snapshot',
          'create',
          snapshot,
          '--volume',
          volume,
        )
        if (code === 0) return

        expect(tries, stderr).toBeLessThan(6)
        await cluster.run('snapshot', 'delete', snapshot, '--timeout', '5m')
      }
    },
    async whilePoweredOff(node, meanwhile) {
      await lab.host(node).powerCut()
      await cluster.untilNode(node, 'OFFLINE')
      await meanwhile()
      await lab.host(node).boot()
      await cluster.startAgent(node)
      await cluster.untilNode(node, 'ONLINE')
    },
    async whilePartitioned(node, meanwhile) {
      isolate(lab, node)
      await lab.host(node).setControlLink(false)
      await cluster.untilNode(node, 'OFFLINE')
      await meanwhile()
      rejoin(lab, node)
      await lab.host(node).setControlLink(true)
      await cluster.untilNode(node, 'ONLINE')
    },
    readBackingSum,
    async expectEqualBytes(volume) {
      const found = await cluster.untilVolume(volume, isEqual)
      const sums = await Promise.all(
        diskfulNodes(found).map((node) => readBackingSum(node, volume)),
      )

      expect(sums, `replicas of ${volume}`).toEqual(Array(found.spec.replicas).fill(sums[0]))
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  }
}

async function installLinbitTools(host: LabHost): Promise<void> {
  const args = ['--fsys-tarfile', linbitPackage('drbd-utils')]
  const input = execFileSync('dpkg-deb', args, { maxBuffer: Number.POSITIVE_INFINITY })
  await host.ok('tar -x -C / ./usr/sbin/drbdadm ./usr/sbin/drbdmeta ./usr/sbin/drbdsetup && sync', {
    input,
  })
}
