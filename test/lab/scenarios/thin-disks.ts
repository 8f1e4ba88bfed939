/** Lab nodes with thin pools, and VMs with partly filled disks. */
import { setTimeout as delay } from 'node:timers/promises'
import { askerOf, untilPhase } from '../../machines/life.ts'
import type { LabCluster } from '../cluster.ts'
import { WAIT_MS } from '../guest-shell.ts'
import type { LabHost } from '../index.ts'

/** Where a node has its volumes. */
export const DEVICES = '/run/keelson/volumes'

/** Runs commands with the patience that emulated nodes need. */
export function patientAsker(cluster: LabCluster): ReturnType<typeof askerOf> {
  return askerOf((...args) => cluster.run(...args, '--timeout', '20m'))
}

/** Creates a pool that is named after its disk. */
export async function createPool(
  cluster: LabCluster,
  { disk, name: node }: LabHost,
  name: string,
  kind = 'LVM_THIN',
): Promise<void> {
  const flags = `--kind ${kind} --disks ${disk(name)} --wipe --yes`
  await patientAsker(cluster)(`pool create ${name} --node ${node} ${flags}`)
}

/** Creates a volume in the pool "d1" of n1, with its data spread evenly in pieces of 1 MiB. */
export async function createDisk(
  cluster: LabCluster,
  name: string,
  sizeMib: number,
  dataMib: number,
): Promise<void> {
  await patientAsker(cluster)(`volume create ${name} --size ${sizeMib}MiB --pool d1 --replicas 1`)

  // Text has no boot signature, so the guest leaves the disk alone.
  await cluster.lab.host('n1').ok(`
    set -e
    head -c 2M /dev/urandom | base64 >/tmp/data
    for piece in $(seq 0 ${dataMib - 1}); do
      dd if=/tmp/data skip=$piece iflag=skip_bytes bs=1M count=1 status=none \\
        of=${DEVICES}/${name} seek=$((piece * ${Math.floor(sizeMib / dataMib)})) oflag=direct
    done`)
}

/** Starts the VM "web" on n1, and returns the name of its libvirt domain. */
export async function startVm(cluster: LabCluster, volumes: readonly string[]): Promise<string> {
  const ask = patientAsker(cluster)
  const deadline = Date.now() + WAIT_MS
  while (!(await ask('node show n1')).node.status.capabilities.includes('machine')) {
    if (Date.now() > deadline) throw new Error('n1 cannot run VMs')

    await delay(5_000)
  }

  const disks = volumes.map((name) => `--volume ${name}`).join(' ')
  const { virtualMachine } = await ask(`vm create web --cpu 1 --memory 16MiB ${disks}`)
  await untilPhase(ask, 'web', 'RUNNING')
  return virtualMachine.meta.uid
}

/** What the thin pool on the disk has allocated, according to LVM. */
export async function usedMibOf(host: LabHost, disk: string): Promise<number> {
  const text = await host.ok(`
    lvs --noheadings --nosuffix --units m -o lv_size,data_percent -S segtype=thin-pool \\
      $(pvs --noheadings -o vg_name ${host.disk(disk)})`)

  const [sizeMib, percent] = text.trim().split(/\s+/).map(Number)
  return (sizeMib! * percent!) / 100
}
