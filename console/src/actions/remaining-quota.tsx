/** Shows in a form how much quota its tenant has left. */
import { getTenant } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { useQuery } from '../data/index.ts'
import { bytes, countWithNoun } from '../format.ts'
import { useOwner, type Values } from '../forms/index.ts'

export function RemainingQuota({ values }: { readonly values: Values }): JSX.Element | null {
  const name = useOwner(values)
  const on = ['tenant', 'vm', 'volume', 'image', 'router']
  const tenant = useQuery(getTenant, name ? { name } : undefined, { on }).value?.tenant
  if (!tenant) return null

  const { cpuMillis, memoryBytes, outsideAddresses, storageBytes, virtualMachines } =
    tenant.status.available

  const amounts = [
    cpuMillis !== undefined && countWithNoun(cpuMillis / 1000, 'vCPU'),
    memoryBytes !== undefined && `${bytes(memoryBytes)} memory`,
    storageBytes !== undefined && `${bytes(storageBytes)} storage`,
    virtualMachines !== undefined && countWithNoun(virtualMachines, 'VM'),
    outsideAddresses !== undefined && countWithNoun(outsideAddresses, 'external IP'),
  ]

  return <p class="dim">Remaining quota: {amounts.filter(Boolean).join(', ') || 'unlimited'}</p>
}
