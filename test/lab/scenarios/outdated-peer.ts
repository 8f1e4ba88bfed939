/** Writes to the volume "gap", for the scenarios about data generations. */
import { expect } from 'vitest'
import type { StorageCluster } from './storage-cluster.ts'

/** Writes one block of random data. */
export const BLOCK = 'dd if=/dev/urandom of=/run/keelson/volumes/gap bs=4k count=1 oflag=direct'

/**
 * Without its agent, n1 writes past n3, which is connected. n3 is Outdated because a resync from n2
 * is stuck before its start. Before DRBD 9.3.5, it follows n1 into each generation all the same.
 * Returns the end of that resync.
 */
export async function writePastOutdatedPeer({
  cluster,
  keelson,
  lab,
}: StorageCluster): Promise<() => Promise<string>> {
  await keelson('volume attach gap --node n1')
  await cluster.stopAgent('n1', 'KILL')

  const file = '/var/lib/keelson-agent/drbd/gap.res'
  const stall = 'touch /run/stall; while [ -e /run/stall ]; do sleep 0.2; done; exit 1'
  const source = await lab.host('n2').ok("drbdsetup status gap -v | grep -oPm1 '(?<=node-id:)\\d+'")
  await lab.host('n3').ok(`sed -i '/handlers {/a before-resync-target "${stall}";' ${file}
    drbdsetup invalidate $(drbdadm sh-minor gap) --sync-from-peer-node-id=${source} \\
      --reset-bitmap=no`)
  await lab.host('n3').waitFor(`test -e /run/stall && sed -i /before-resync-target/d ${file}`)

  await lab.host('n1').ok(BLOCK)
  await lab.host('n3').waitFor("dmesg | tail | grep -qE '(received|not adopting) new current UUID'")
  await lab.host('n1').ok(`${BLOCK} seek=1`)
  expect(await lab.host('n1').ok('drbdsetup status gap --statistics')).toMatch(
    /n3 role:Secondary\s+peer-disk:Outdated\s.*out-of-sync:8/,
  )

  return () => lab.host('n3').ok('rm /run/stall')
}
