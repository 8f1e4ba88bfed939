/** The interfaces, floating IPs, security groups and SSH command of a VM. */
import {
  localName,
  parseSelector,
  type FloatingIp as ReservedIp,
  type VirtualMachine,
} from '@keelson/shared/model'
import type { JSX } from 'preact'
import {
  ActionButtons,
  ADD_INTERFACE,
  type FloatingIp,
  floatingIpsOf,
  interfaceActions,
  membershipAction,
  useSecurityGroups,
} from '../../actions/index.ts'
import { cli, shellQuote } from '../../commands/index.ts'
import { CopyCommand, Section, Table } from '../../components/index.ts'
import { count } from '../../format.ts'
import { useRouters } from '../../forms/index.ts'
import { routeHref } from '../../route.ts'
import {
  FloatingIpTable,
  NewFloatingIp,
  ReservedIpTable,
  useReservedIps,
} from '../network/index.ts'
import { Links } from '../resource-list/index.ts'

interface Props {
  readonly of: VirtualMachine
}

/** Distributions whose cloud images name the default user after themselves. */
const DEFAULT_USER = /debian|ubuntu|fedora|almalinux|rocky|alpine/

function useFloatingIps({ meta }: VirtualMachine): readonly FloatingIp[] {
  const routers = useRouters({ tenant: meta.tenant ?? '' }) ?? []
  return routers
    .flatMap(floatingIpsOf)
    .filter(({ virtualMachine }) => localName(virtualMachine) === localName(meta.name))
}

function useReservedIpsOf({ meta }: VirtualMachine): readonly ReservedIp[] {
  return useReservedIps({ tenant: meta.tenant ?? '' }).filter(
    ({ spec }) => localName(spec.virtualMachine) === localName(meta.name),
  )
}

export function SshCommand({ of: vm }: Props): JSX.Element {
  const reserved = useReservedIpsOf(vm).find(({ status }) => status.phase === 'Assigned')
  const floating = useFloatingIps(vm)[0] ?? reserved?.status
  const own = vm.status.interfaces.flatMap((one) => [
    ...one.ipAddresses,
    ...one.observedIpAddresses,
  ])

  const address = floating?.address ?? own[0]
  if (!address) return <span class="dim">The VM has no IP address.</span>

  const source = vm.spec.disks[0]?.source
  const image = source?.type === 'NewVolume' ? source.newVolume.spec.image : undefined
  const loginUser = (vm.status.rescue ?? vm.spec).cloudInit?.loginUser
  const user = loginUser ?? DEFAULT_USER.exec(vm.status.rescue?.image ?? image ?? '')?.[0] ?? 'USER'
  const isRelayed =
    !floating &&
    vm.status.engine?.name === 'libvirt' &&
    vm.status.interfaces.some(({ ipAddresses, portKey }) => portKey && ipAddresses.length > 0)

  const command = isRelayed
    ? cli('vm ssh', [loginUser ? vm.meta.name : `${user}@${vm.meta.name}`])
    : `ssh ${shellQuote(`${user}@${address}`)}`

  return (
    <span class="actions">
      <code>{command}</code>
      <CopyCommand command={command} look="icon" />
      {!floating && !isRelayed && <span class="dim">from the VM's network</span>}
    </span>
  )
}

export function Interfaces({ of: vm }: Props): JSX.Element {
  const rows = vm.status.interfaces.map((status) => ({
    ...status,
    spec: vm.spec.interfaces.find(({ name }) => name === status.name),
  }))

  return (
    <Section
      title="Interfaces"
      aside={<ActionButtons actions={[ADD_INTERFACE]} rows={[vm]} noun="VM" small />}
    >
      <Table
        caption="Interfaces"
        rows={rows}
        empty="None."
        columns={[
          ['Name', ({ name }) => name],
          // A node-level network has no port key, and no page.
          [
            'Network',
            ({ network, portKey }) =>
              portKey === undefined ? (
                network
              ) : (
                <a href={routeHref('networks', network)}>{network}</a>
              ),
            'name',
          ],
          [
            'Addresses',
            ({ ipAddresses, observedIpAddresses }) =>
              [...new Set([...observedIpAddresses, ...ipAddresses])].join(', ') || '–',
            'name',
          ],
          ['MAC address', ({ macAddress }) => <code>{macAddress}</code>],
          [
            'Limit',
            ({ spec }) =>
              spec?.limitBitsPerSecond ? `${count(spec.limitBitsPerSecond / 1e6)} Mbit/s` : 'none',
          ],
          [
            '',
            ({ spec }) =>
              spec && (
                <ActionButtons actions={interfaceActions(spec)} rows={[vm]} noun="VM" small />
              ),
            'row-actions',
          ],
        ]}
      />
    </Section>
  )
}

export function VmFloatingIps({ of: vm }: Props): JSX.Element {
  const ips = useFloatingIps(vm)
  const reserved = useReservedIpsOf(vm)
  return (
    <Section
      title="Floating IPs"
      aside={
        ips.length + reserved.length === 0 && (
          <NewFloatingIp
            vm={vm}
            preset={{
              name: localName(vm.meta.name),
              vm: vm.meta.name,
              tenant: vm.meta.tenant ?? '',
            }}
          />
        )
      }
    >
      {reserved.length > 0 && <ReservedIpTable of={reserved} omit={['Tenant', 'VM']} />}
      {(ips.length > 0 || reserved.length === 0) && <FloatingIpTable of={ips} omit="VM" />}
    </Section>
  )
}

export function VmSecurityGroups({ of: vm }: Props): JSX.Element {
  const groups = useSecurityGroups({ tenant: vm.meta.tenant ?? '' })?.filter(({ spec }) =>
    parseSelector(spec.machineSelector)(vm.meta.labels),
  )

  const { closedReason } = vm.status
  const empty = `None. The VM ${closedReason ? `is closed: ${closedReason}` : 'accepts all traffic'}.`

  return (
    <Section
      title="Security groups"
      aside={
        groups && <ActionButtons actions={[membershipAction(groups)]} rows={[vm]} noun="VM" small />
      }
    >
      {groups && <Links page="security-groups" of={groups} empty={empty} />}
    </Section>
  )
}
