/** Renders the floating IPs without a reservation, and the button that reserves one. */
import type { JSX } from 'preact'
import {
  ActionButtons,
  FLOATING_IP_ACTIONS,
  type FloatingIp,
  NEW_RESOURCE,
  type Values,
} from '../../actions/index.ts'
import { type Column, Table } from '../../components/index.ts'
import { routeHref } from '../../route.ts'
import { RESERVE_IP } from './reserved-ip-actions.ts'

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

export function NewFloatingIp({ preset }: { readonly preset: Values }): JSX.Element {
  return (
    <ActionButtons
      actions={[{ ...RESERVE_IP, preset }]}
      rows={[NEW_RESOURCE]}
      noun="floating IP"
      small
    />
  )
}
