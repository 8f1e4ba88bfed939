/** Lab nodes that run their guests on KVM. An emulated node can, because its CPU has AMD's SVM. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { askerOf } from '../../machines/life.ts'
import type { LabCluster } from '../cluster.ts'
import type { LabHost, LabOptions } from '../index.ts'

/** One CPU each: on a node with two emulated CPUs, KVM guests soon hang in the BIOS. */
export const KVM_NODES: LabOptions = { image: 'machines', memoryMiB: 2048 }

/** By default, a node would reserve its only CPU for itself. */
const PROFILE = `
apiVersion: keelson.dev/v1alpha1
kind: HardwareProfile
metadata: { name: one-cpu }
spec:
  reserve: { cpus: 0, memory: 512MiB }
`

/** Loads the module, and waits until udev has given QEMU's group access to /dev/kvm. */
export async function loadKvm(host: LabHost): Promise<void> {
  await host.ok('modprobe kvm_amd || modprobe kvm_intel; udevadm settle; test -c /dev/kvm')
}

/** Lets slow nodes with one CPU run VMs. */
export async function configureKvmNodes({ lab, run }: LabCluster): Promise<void> {
  const ask = askerOf(run)
  // An emulated node misses heartbeats while it starts a guest.
  await ask('cluster settings set node.offline-after=5m')

  const file = join(lab.directory, 'one-cpu.yaml')
  await writeFile(file, PROFILE)
  await ask(`profile create ${file}`)

  for (const { name } of lab.hosts) {
    // This fails until the node has reported its hardware.
    const apply = ['profile', 'apply', name, '--profile', 'one-cpu', '--yes']
    await expect.poll(() => run(...apply), { interval: 5_000 }).toMatchObject({ code: 0 })
  }
}

/** Waits until the node reports this accelerator. */
export async function untilAccelerator(
  cluster: LabCluster,
  node: string,
  accelerator: 'kvm' | 'qemu',
): Promise<void> {
  const read = async (): Promise<unknown> =>
    (await cluster.ask('node', 'show', node)).node.status.hypervisor

  await expect.poll(read, { interval: 5_000 }).toMatchObject({ accelerator })
}

/** A busy guest would starve the agent on the node's only CPU, and snapshots would time out. */
export async function lowerGuestPriority(host: LabHost): Promise<void> {
  await host.ok(`echo 0 >/proc/sys/kernel/sched_autogroup_enabled
    renice 10 --pgrp $(ps -o pgid= -C qemu-system-x86)`)
}
