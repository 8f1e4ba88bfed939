/** Shows in the VM form what its empty fields mean. */
import { getVmDefaults } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { useQuery } from '../data/index.ts'
import { bytes, countWithNoun } from '../format.ts'
import { useOwner, type Values } from '../forms/index.ts'
import { RemainingQuota } from './remaining-quota.tsx'

export function DefaultsAndQuota({ values }: { readonly values: Values }): JSX.Element {
  const on = ['cluster', 'network', 'ssh-key']
  const defaults = useQuery(getVmDefaults, { tenant: useOwner(values) }, { on }).value?.defaults
  const parts = defaults && [
    countWithNoun(defaults.vcpus, 'vCPU'),
    `${bytes(defaults.memoryBytes)} memory`,
    defaults.diskBytes ? `${bytes(defaults.diskBytes)} disk` : "a disk of the image's size",
    defaults.storageClass
      ? `class ${defaults.storageClass}`
      : countWithNoun(defaults.replicas ?? 1, 'replica'),
    defaults.network ? `network ${defaults.network}` : 'no network',
    countWithNoun(defaults.sshKeys.length, 'saved SSH key'),
  ]

  return (
    <>
      {parts && <p class="dim">Defaults: {parts.join(', ')}</p>}
      <RemainingQuota values={values} />
    </>
  )
}
