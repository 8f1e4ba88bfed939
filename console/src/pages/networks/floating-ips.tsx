/** The page that lists reserved floating IPs, and those of routers. */
import { listFloatingIps, listRouters } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { ActionButtons, floatingIpsOf, NEW_RESOURCE } from '../../actions/index.ts'
import { CopyCommand, QueryView, Section } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { FULL_PAGE } from '../../forms/index.ts'
import {
  FloatingIpTable,
  RESERVE_IP,
  RESERVED_IP_CHANGES,
  ReservedIpTable,
} from '../network/index.ts'

export function FloatingIps(): JSX.Element {
  const reserved = useQuery(listFloatingIps, FULL_PAGE, RESERVED_IP_CHANGES)
  const ofRouters = useQuery(listRouters, FULL_PAGE, { on: ['router'] })
  const unreserved = ofRouters.value?.routers.flatMap(floatingIpsOf) ?? []
  return (
    <div class="page">
      <header class="title">
        <h1>Floating IPs</h1>
        {(reserved.value?.nextPageToken || ofRouters.value?.nextPageToken) && (
          <span class="sub">of the first {FULL_PAGE.pageSize} reservations and routers</span>
        )}
        <span class="acts">
          <ActionButtons actions={[RESERVE_IP]} rows={[NEW_RESOURCE]} noun="floating IP" />
          <CopyCommand command="keelson floating-ip list" />
        </span>
      </header>
      <div class="grid">
        <Section title="Reserved" note="kept when their VM is deleted">
          <QueryView of={reserved}>
            {({ floatingIps }) => <ReservedIpTable of={floatingIps} />}
          </QueryView>
        </Section>
      </div>
      {unreserved.length > 0 && (
        <div class="grid">
          <Section title="Without a reservation" note="released with their VM or router">
            <FloatingIpTable of={unreserved} />
          </Section>
        </div>
      )}
    </div>
  )
}
