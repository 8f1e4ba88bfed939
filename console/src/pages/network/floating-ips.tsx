/** Renders the floating IPs without a reservation, and the button that reserves one. */
import type { VirtualMachine } from '@keelson/shared/model'
import type { JSX } from 'preact'
import {
  ActionButtons,
  FLOATING_IP_ACTIONS,
  type FloatingIp,
  type Values,
} from '../../actions/index.ts'
import { type Column, Table } from '../../components/index.ts'
import { routeHref } from '../../route.ts'
import { reserveIpFor } from './reserved-ip-actions.ts'

const COLUMNS: readonly Column<FloatingIp>[] = [
  ['Address', ({ address }) => address, 'strong'],
  [
    'VM',
    ({ virtualMachine }) => <a href={routeHref('machines', virtualMachine)}>{virtualMachine}</a>,
    'name',
  ],
  ['Router', ({ router }) => <a href={routeHref('routers', router)}>{router}</a>, 'name'],
  [
    '',
    (ip) => <ActionButtons actions={FLOATING_IP_ACTIONS} rows={[ip]} noun="floating IP" small />,
    'row-actions',
  ],
]

export function FloatingIpTable({
  of,
  omit,
}: {
  readonly of: readonly FloatingIp[]
  readonly omit?: 'VM' | 'Router'
}): JSX.Element {
  if (of.length === 0) {
    return <p class="dim">None. A floating IP makes a VM reachable from an external network.</p>
  }

  return (
    <Table caption="Floating IPs" columns={COLUMNS.filter(([title]) => title !== omit)} rows={of} />
  )
}

export function NewFloatingIp({
  preset,
  vm,
}: {
  readonly preset: Values
  readonly vm: VirtualMachine
}): JSX.Element {
  return (
    <ActionButtons actions={[{ ...reserveIpFor(vm.meta), preset }]} rows={[vm]} noun="VM" small />
  )
}
