/** The detail panel of a tenant: quota, current usage and usage history. */

import type { Tenant, TenantSuspension } from '@keelson/shared/model'
import { getTenant } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { ActionButtons, TENANT_ACTIONS } from '../../actions/index.ts'
import { Facts, QueryView, Section, Table } from '../../components/index.ts'
import { useEvents, useQuery } from '../../data/index.ts'
import { humanizeName } from '../../format.ts'
import { routeHref } from '../../route.ts'
import { Conditions, Detail, History } from '../resource-list/index.ts'
import { listResourceUsage, type ResourceUsage } from './amounts.ts'
import { DOWNLOAD_KUBECONFIG } from './kubeconfig-action.ts'
import { LIFECYCLE_ACTIONS } from './lifecycle-actions.ts'
import { tenantStatusLabel } from './state.ts'
import { Usage } from './usage.tsx'

/** What the chosen tenant may use, does use, and used. */
export function TenantDetail({ name }: { readonly name: string }) {
  const answer = useQuery(getTenant, { name }, { on: ['tenant', 'volume', 'vm'] })
  const tenant = answer.value?.tenant
  return (
    <Detail page="tenants" name={name} said={tenant && tenantStatusLabel(tenant)}>
      <QueryView of={answer}>{({ tenant }) => tenant && <Parts of={tenant} />}</QueryView>
      <Usage of={name} />
      <History of={useEvents(8, `tenant/${name}`)} />
    </Detail>
  )
}

const shownOr = ({ shown }: ResourceUsage, value: number | undefined, otherwise: string) =>
  value === undefined ? <span class="faint">{otherwise}</span> : shown(value)

function SuspensionNote({
  of: { reason, stopVms, tenant },
}: {
  readonly of: TenantSuspension
}): JSX.Element {
  return (
    <p class="note warn">
      Tenant {tenant} is suspended{stopVms && ', and its VMs are stopped'}
      {reason ? `: ${reason}` : '.'}
    </p>
  )
}

function Parts({ of: tenant }: { readonly of: Tenant }) {
  const { meta, spec, status } = tenant
  const things = (page: string, title: string) => (
    <a href={`${routeHref(page)}?q=tenant:${encodeURIComponent(meta.name)}`}>{title}</a>
  )

  return (
    <>
      <Conditions of={status.conditions} />
      {status.suspension && <SuspensionNote of={status.suspension} />}
      <ActionButtons
        actions={[...TENANT_ACTIONS, ...LIFECYCLE_ACTIONS, DOWNLOAD_KUBECONFIG]}
        shown={5}
        rows={[tenant]}
        noun="tenant"
        small
      />
      <Section title="Quota" note="including descendant tenants">
        <Table
          caption="Quota and use"
          columns={[
            ['', ({ title }) => title, 'name'],
            ['Used', (one) => shownOr(one, one.used, '–'), 'num strong'],
            ['Quota', (one) => shownOr(one, one.quota, 'shared'), 'num'],
            ['For children', (one) => shownOr(one, one.reserved, '–'), 'num'],
            ['Left', (one) => shownOr(one, one.left, 'no limit'), 'num'],
          ]}
          rows={listResourceUsage(tenant)}
        />
      </Section>
      <Facts
        of={[
          [
            'Has',
            <span key="has">
              {things('volumes', 'volumes')}, {things('machines', 'VMs')}
            </span>,
          ],
          [
            'Parent',
            spec.parent ? <a href={routeHref('tenants', spec.parent)}>{spec.parent}</a> : 'none',
          ],
          ['Isolation', humanizeName(status.isolationLevel)],
          ...(spec.maxPriority === undefined
            ? []
            : [['Max priority', String(spec.maxPriority)] as const]),
          ...(spec.nodeSelector ? [['Nodes', spec.nodeSelector] as const] : []),
          ...(spec.allowedStorageClasses.length > 0
            ? [['Classes', spec.allowedStorageClasses.join(', ')] as const]
            : []),
        ]}
      />
    </>
  )
}
