/** The page that lists the floating IPs of all routers. */
import { listRouters } from '@keelson/shared/web'
import type { JSX } from 'preact'
import {
  ActionButtons,
  CREATE_FLOATING_IP,
  floatingIpsOf,
  NEW_RESOURCE,
} from '../../actions/index.ts'
import { CopyCommand, QueryView } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { FULL_PAGE } from '../../forms/index.ts'
import { FloatingIpTable } from '../network/index.ts'

export function FloatingIps(): JSX.Element {
  const answer = useQuery(listRouters, FULL_PAGE, { on: ['router'] })
  return (
    <div class="page">
      <header class="title">
        <h1>Floating IPs</h1>
        {answer.value?.nextPageToken && (
          <span class="sub">of the first {FULL_PAGE.pageSize} routers</span>
        )}
        <span class="acts">
          <ActionButtons actions={[CREATE_FLOATING_IP]} rows={[NEW_RESOURCE]} noun="floating IP" />
          <CopyCommand command="keelson router list -o yaml" />
        </span>
      </header>
      <div class="grid">
        <div>
          <QueryView of={answer}>
            {({ routers }) => <FloatingIpTable of={routers.flatMap(floatingIpsOf)} />}
          </QueryView>
        </div>
      </div>
    </div>
  )
}
