/** The configuration and placement of a VM. */
import { describeStartOrder, type VirtualMachine } from '@keelson/shared/model'
import type { JSX } from 'preact'
import { formatLabels } from '../../actions/index.ts'
import { Facts, Section, State } from '../../components/index.ts'
import { ago, bytes, countWithNoun, humanizeName } from '../../format.ts'
import { NodeLink, PlacementLink } from '../resource-list/index.ts'
import { SshCommand } from './networking.tsx'

export function Summary({ of: vm }: { readonly of: VirtualMachine }): JSX.Element {
  const { meta, spec, status } = vm
  const { cloudInit, compute } = spec
  const migratable = status.conditions.find(({ type }) => type === 'LiveMigratable')
  const dedicated = compute.cpuPolicy === 'Dedicated' ? ' dedicated' : ''
  return (
    <Section title="Summary">
      {spec.description && <p class="description">{spec.description}</p>}
      <Facts
        of={[
          [
            'Size',
            `${countWithNoun(compute.vcpus, 'vCPU')}${dedicated}, ${bytes(compute.memoryBytes)}`,
          ],
          ['SSH', <SshCommand key="ssh" of={vm} />],
          [
            'Node',
            <span key="node">
              <NodeLink name={status.node} /> · <PlacementLink kind="vm" name={meta.name} />
            </span>,
          ],
          ...(status.targetNode
            ? [['Migrating to', <NodeLink key="host" name={status.targetNode} />] as const]
            : []),
          [
            'Live migration',
            migratable?.status === 'True' ? 'possible' : migratable?.message || '–',
          ],
          ['Failover', <Failover key="failover" of={vm} />],
          ['Failover node', <NodeLink key="host" name={status.standbyNode} />],
          ...(status.rescue ? [['Rescue image', status.rescue.image] as const] : []),
          ['Run policy', humanizeName(spec.runPolicy)],
          ...(spec.startOrder
            ? [['Start order', describeStartOrder(spec.startOrder)] as const]
            : []),
          ['Started', status.startedAt === undefined ? '–' : ago(status.startedAt)],
          ['Deletion protection', spec.deletionProtection ? 'on' : 'off'],
          ['Tenant', meta.tenant ?? 'administrator'],
          ['Labels', formatLabels(meta.labels).join(', ') || '–'],
        ]}
      />
      {cloudInit?.userData && (
        <details class="after">
          <summary>User data</summary>
          <pre class="mono">{cloudInit.userData}</pre>
        </details>
      )}
    </Section>
  )
}

function Failover({
  of: {
    status: { failover },
  },
}: {
  readonly of: VirtualMachine
}): JSX.Element | string {
  if (!failover) return '–'
  return (
    <span class="actions">
      <State tone={failover.automatic ? 'ok' : 'warn'}>
        {failover.automatic ? 'Automatic' : 'Not automatic'}
      </State>
      <span class="dim">{failover.message}</span>
    </span>
  )
}
