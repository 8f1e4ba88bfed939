/** Measures a DRBD 9 resync with the agent's configuration, between disks that take no time. */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { renderResource } from '../../../agent/src/storage/drbd/render.ts'
import { configFixture } from '../../../agent/src/storage/drbd/testing.ts'
import { profileOf } from '../../../agent/src/storage/drbd/versions.ts'
import { DRBD_PORT, type EncryptedNode } from '../../networks/encrypted-nodes.ts'

const SIZE_BYTES = 64 * 2 ** 30
const METADATA_BYTES = 32 * 2 ** 20
/** DRBD's controller starts slowly. */
const WARM_UP_MS = 4_000
const MEASURE_MS = 6_000

/** Returns MiB/s. The agents take the link for one of `linkSpeedMbps`. */
export async function measureResync(
  nodes: readonly [EncryptedNode, EncryptedNode],
  linkSpeedMbps: number,
): Promise<number> {
  const [source, target] = nodes
  const members = nodes.map(({ address, name }, nodeId) => ({
    node: name,
    nodeId,
    address,
    port: DRBD_PORT,
    minor: 1_000 + nodeId,
    role: 'Diskful' as const,
  }))

  const profile = profileOf(readFileSync('/sys/module/drbd/version', 'utf8').trim(), '9.22.0')
  for (const { address, minor, node, nodeId, port } of members) {
    // Both ends are in one kernel, so each names the resource after itself.
    const disk = `/dev/mapper/${node}`
    const local = { name: node, node, nodeId, minor, port, disk, sizeBytes: SIZE_BYTES }
    const config = configFixture(0, local, { address, peers: [members[1 - nodeId]!] })
    const context = { profile, hostName: node, twoPrimaries: false, linkSpeedMbps }
    await nodes[nodeId]!.sh(`cat >/run/drbd.conf <<'END'
global { usage-count no; }
${renderResource(config, context)}
END
      truncate -s ${METADATA_BYTES} /run/metadata
      loop=$(losetup --find --show /run/metadata)
      printf '0 %s zero\\n%s %s linear %s 0\\n' ${SIZE_BYTES / 512} ${SIZE_BYTES / 512} ${METADATA_BYTES / 512} $loop |
        dmsetup create ${node} --noudevsync
      dmsetup mknodes; losetup --detach $loop; rm /run/metadata; mkdir -p /run/lock
      drbdmeta --force ${minor} v09 ${disk} internal create-md 7
      __DRBD_NODE__=${node} drbdadm -c /run/drbd.conf up ${node}`)
  }

  await source.sh(`drbdsetup primary ${source.name} --force`)
  await target.sh(`until drbdsetup status ${target.name} | grep -q SyncTarget; do sleep 0.2; done`)
  await sleep(WARM_UP_MS)

  async function progress(): Promise<{ readonly kib: number; readonly at: number }> {
    const status = await target.sh(`drbdsetup status ${target.name} --statistics`)
    return { kib: Number(/received:(\d+)/.exec(status)![1]), at: performance.now() }
  }

  const before = await progress()
  await sleep(MEASURE_MS)

  const after = await progress()
  for (const { name, sh } of nodes) {
    await sh(`drbdsetup down ${name}; dmsetup remove ${name} --retry --noudevsync`)
  }

  return (after.kib - before.kib) / 1_024 / ((after.at - before.at) / 1_000)
}
