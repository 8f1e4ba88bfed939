/**
 * `keelson vm inventory export`: print VMs as an Ansible inventory. It has only names, labels and
 * allocated addresses. Their syntax excludes templates, which Ansible would evaluate.
 */

import type { FloatingIp, Router, VirtualMachine } from '@keelson/shared/api'
import { virtualMachinePhaseCodec } from '@keelson/shared/codec'
import { localName, qualifiedName } from '@keelson/shared/model'
import { listAll } from '../../noun/index.ts'
import { toJson } from '../../output/index.ts'
import { defineVerb, text, type Verb } from '../../verb/index.ts'

interface Host {
  readonly name: string
  readonly groups: readonly string[]
  readonly variables: object
}

/** `vm inventory export`. */
export const inventory: Verb = defineVerb({
  name: 'export',
  summary: 'print VMs as an Ansible inventory',
  description:
    'Prints the JSON of an inventory script, with groups by tenant, label, node and phase. ' +
    "A tenant's VM is called TENANT_NAME. Ansible connects to a VM's floating IP, or else to its " +
    'first allocated address.',
  args: {},
  flags: {
    selector: text('selector', 'only VMs with matching labels', { short: 'l' }),
    tenant: text('name', 'only VMs that this tenant owns', { complete: 'tenant' }),
  },
  examples: ['vm inventory export', 'vm inventory export --tenant shop -l app=web'],
  async run({ flags: { selector = '', tenant = '' }, session }) {
    const [vms, routers, reserved] = await Promise.all([
      listAll<VirtualMachine>(session, 'VirtualMachine', { labelSelector: selector, tenant }),
      listAll<Router>(session, 'Router', {}),
      listAll<FloatingIp>(session, 'FloatingIp', {}),
    ])

    const floatingIps = new Map(
      routers.items
        .flatMap(({ status }) => status?.floatingAddresses ?? [])
        .map(({ address, virtualMachine }) => [virtualMachine, address]),
    )

    for (const { spec, status } of reserved.items) {
      if (spec && status?.internalAddress) floatingIps.set(spec.virtualMachine, status.address)
    }

    const existing = vms.items.filter(({ meta }) => !meta?.deletionRequestedAt)
    const json = inventoryOf(existing.map((vm) => hostOf(vm, floatingIps)))
    await session.print({
      json,
      names: existing.map(({ meta }) => `vm/${meta?.name}`),
      human: () => `${toJson(json, 2)}\n`,
    })
  },
})

function hostOf({ meta, status }: VirtualMachine, floatingIps: ReadonlyMap<string, string>): Host {
  const { labels, name, tenant = '', uid } = meta!
  const { interfaces, node } = status!
  const qualified = meta!.qualifiedName ?? qualifiedName(tenant, name)
  const phase = virtualMachinePhaseCodec.read(status!.phase, 'status.phase')
  const addresses = interfaces.flatMap(({ ipAddresses }) => ipAddresses)
  const groups = [
    'keelson',
    tenant && `tenant_${tenant}`,
    node && `node_${node}`,
    `phase_${phase.toLowerCase()}`,
    ...Object.entries(labels).map(([key, value]) => `label_${key}_${value}`),
  ]

  return {
    // Names contain no underscore, so no two VMs get the same host name.
    name: tenant ? `${tenant}_${localName(name)}` : localName(name),
    groups: groups.filter(Boolean).map((group) => group.replace(/\W/g, '_')),
    variables: {
      ansible_host: floatingIps.get(qualified) ?? floatingIps.get(name) ?? addresses[0],
      keelson: { name: qualified, uid, tenant, node, phase, labels, addresses },
    },
  }
}

function inventoryOf(hosts: readonly Host[]): object {
  const groups: Record<string, { readonly hosts: string[] }> = {}
  for (const host of hosts) {
    for (const name of new Set(host.groups)) {
      groups[name] ??= { hosts: [] }
      groups[name].hosts.push(host.name)
    }
  }

  const hostvars = Object.fromEntries(hosts.map(({ name, variables }) => [name, variables]))
  return { ...groups, _meta: { hostvars } }
}
