/** Loads reserved floating IPs, and renders their table. */
import type { FloatingIp } from '@keelson/shared/model'
import { listFloatingIps } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { ActionButtons } from '../../actions/index.ts'
import { type Column, Table } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { useOwnedQuery, type Values } from '../../forms/index.ts'
import { routeHref } from '../../route.ts'
import { RESERVED_IP_ACTIONS } from './reserved-ip-actions.ts'

/** The kinds that the status of a floating IP depends on. */
export const RESERVED_IP_CHANGES = { on: ['floatingIp', 'router', 'hostItem', 'node'] }

const COLUMNS: readonly Column<FloatingIp>[] = [
  ['Address', ({ status }) => status.address, 'strong'],
  ['Name', ({ meta }) => meta.name, 'name'],
  ['Tenant', ({ meta }) => meta.tenant ?? 'administrator'],
  [
    'VM',
    ({ spec: { virtualMachine: vm } }) => (vm ? <a href={routeHref('machines', vm)}>{vm}</a> : '–'),
    'name',
  ],
  ['State', ({ status: { message, phase } }) => (message ? `${phase}: ${message}` : phase)],
  [
    '',
    (ip) => <ActionButtons actions={RESERVED_IP_ACTIONS} rows={[ip]} noun="floating IP" small />,
    'row-actions',
  ],
]

/** The reserved floating IPs of a tenant. */
export function useReservedIps(values: Values): readonly FloatingIp[] {
  return (
    useQuery(listFloatingIps, useOwnedQuery(values), RESERVED_IP_CHANGES).value?.floatingIps ?? []
  )
}

export function ReservedIpTable({
  of,
  omit = [],
}: {
  readonly of: readonly FloatingIp[]
  readonly omit?: readonly string[]
}): JSX.Element {
  return (
    <Table
      caption="Reserved floating IPs"
      columns={COLUMNS.filter(([title]) => !omit.includes(title))}
      rows={of}
      empty="None."
    />
  )
}
