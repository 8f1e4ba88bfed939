/**
 * Computes the headroom that a ResourceQuota gets on top of the tenant's quota, so that a VM within
 * the quota can start and migrate. KubeVirt's pod asks for more than the guest, and a live
 * migration has two pods.
 */

import { ConditionStatus, CpuPolicy, type VirtualMachine } from '@keelson/shared/api'
import { formatByteQuantity, quantityToInteger } from '@keelson/shared/apps'
import { sameData } from '@keelson/shared/model'
import { ancestorNamespaces, type Cluster, tenantNameOf } from '../../cluster/index.ts'
import { ENGINE, kubeVirtVmKey } from '../kubevirt/index.ts'
import type { Amounts } from './amounts.ts'

/** For the small containers beside the hypervisor, such as the serial console log. */
const SIDECAR_MILLIS = 50
const SIDECAR_BYTES = 128n * 2n ** 20n

/** The additions for one namespace. */
export interface Allowance {
  /** For as long as the VMs run. */
  readonly overhead: Amounts
  /** For the target pods of live migrations. */
  readonly loan: Amounts
}

/** The allowances of all namespaces. */
export interface Allowances {
  of(namespace: string): Promise<Allowance>
  onChange(listen: (namespace: string) => void): void
}

/** Follows the VMs that KubeVirt runs. */
export function watchAllowances({
  api,
  virtualMachines,
}: Pick<Cluster, 'api' | 'virtualMachines'>): Allowances {
  const byNamespace = new Map<string, Map<string, Allowance>>()
  const namespaces = new Map<string, string>()
  let listener: (namespace: string) => void = () => undefined

  virtualMachines.onChange((name) => {
    const vm = virtualMachines.all().get(name)
    const allowance = vm && allowanceOf(vm)
    const namespace = allowance ? kubeVirtVmKey(vm).split('/')[0] : namespaces.get(name)
    if (namespace === undefined) return

    const members = byNamespace.get(namespace) ?? new Map<string, Allowance>()
    if (sameData(members.get(name), allowance)) return

    if (allowance) {
      byNamespace.set(namespace, members.set(name, allowance))
      namespaces.set(name, namespace)
    } else {
      members.delete(name)
      namespaces.delete(name)
    }

    listener(namespace)
  })

  return {
    async of(namespace) {
      const members = [...(byNamespace.get(namespace)?.values() ?? [])]
      const overhead = sumAmounts(members.map((member) => member.overhead))
      const loan = sumAmounts(members.map((member) => member.loan))

      // Any pod can use a loan. Without this, each migration could raise the usage further.
      const isRefused = Object.keys(loan).length > 0 && (await isOverQuota(api, namespace))
      return { overhead, loan: isRefused ? {} : loan }
    },
    onChange(listen) {
      listener = listen
    },
  }
}

/** Asks the coordinator, because watches do not report changes of this derived condition. */
async function isOverQuota(api: Cluster['api'], namespace: string): Promise<boolean> {
  for (const owner of [namespace, ...ancestorNamespaces(namespace)]) {
    const { tenant } = await api.tenants.getTenant({ name: tenantNameOf(owner) })
    const within = tenant?.status?.conditions.find(({ type }) => type === 'WithinQuota')
    if (within?.status === ConditionStatus.CONDITION_STATUS_FALSE) return true
  }

  return false
}

function allowanceOf({ spec, status }: VirtualMachine): Allowance | undefined {
  if (status?.engine?.name !== ENGINE || status.node === '') return undefined

  const { cpuPolicy, isolateEmulatorThread, memoryBytes, vcpus } = spec!.compute!
  const extraMillis = SIDECAR_MILLIS + (isolateEmulatorThread ? 1_000 : 0)

  // The quota allows requests of a tenth of the limits; dedicated CPUs are requested in full.
  const pinnedMillis = cpuPolicy === CpuPolicy.CPU_POLICY_DEDICATED ? vcpus * 900 : 0
  const overheadBytes = (status.reserved?.overheadBytes ?? 0n) + SIDECAR_BYTES
  const overhead = computeOf(extraMillis, extraMillis + pinnedMillis, overheadBytes)
  if (status.targetNode === '') return { overhead, loan: {} }

  // Two containers with the LimitRange's ephemeral storage.
  const pod = {
    pods: 1,
    'count/pods': 1,
    'limits.ephemeral-storage': '4Gi',
    'requests.ephemeral-storage': '100Mi',
  }

  const guest = computeOf(vcpus * 1_000, vcpus * 100, memoryBytes)
  return { overhead, loan: sumAmounts([guest, overhead, pod]) }
}

function computeOf(limitMillis: number, requestMillis: number, memoryBytes: bigint): Amounts {
  return {
    'limits.cpu': `${limitMillis}m`,
    'requests.cpu': `${requestMillis}m`,
    'limits.memory': formatByteQuantity(memoryBytes),
    'requests.memory': formatByteQuantity(memoryBytes),
  }
}

/** The total of each amount. */
export function sumAmounts(all: readonly Amounts[]): Amounts {
  return all.reduce((total, amounts) => ({ ...amounts, ...adjustAmounts(total, amounts, 1n) }), {})
}

/** `base` with `change` added or subtracted, down to zero. It gains no keys. */
export function adjustAmounts(base: Amounts, change: Amounts, sign: 1n | -1n): Amounts {
  const entries = Object.entries(base).map(([name, amount]) => {
    if (change[name] === undefined) return [name, amount]

    const parts = name.endsWith('.cpu') ? 1_000n : 1n
    const result = quantityToInteger(amount, parts) + sign * quantityToInteger(change[name], parts)
    if (result <= 0n) return [name, '0']
    return [name, parts === 1n ? formatByteQuantity(result) : `${result}m`]
  })

  return Object.fromEntries(entries)
}
