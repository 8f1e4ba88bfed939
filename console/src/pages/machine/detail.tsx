import type { VirtualMachine } from '@keelson/shared/model'
import { getVirtualMachine } from '@keelson/shared/web'
import { ActionButtons, MACHINE_ACTIONS } from '../../actions/index.ts'
import { to } from '../../address.ts'
import { Charts } from '../../charts/index.ts'
import { useAnswer, useEvents } from '../../data/index.ts'
import { ago, bytes, many, moment, words } from '../../format.ts'
import { Answered, CopyCommand, Facts, Section, State, Table } from '../../parts/index.ts'
import { Screen } from '../../terminal/index.ts'
import { Conditions, Detail, History, Host, WhyThere } from '../listed/index.ts'
import { machineSaid } from './state.ts'

/** The chosen machine: where it runs, with what. */
export function MachineDetail({ name }: { readonly name: string }) {
  const answer = useAnswer(getVirtualMachine, { name }, { on: ['vm'] })
  const machine = answer.value?.virtualMachine
  return (
    <Detail page="machines" name={name} said={machine && machineSaid(machine)}>
      <Answered of={answer}>
        {({ virtualMachine }) => virtualMachine && <Parts of={virtualMachine} />}
      </Answered>
      <Charts of={[{ kind: 'vm', name }]} />
      <History of={useEvents(8, `vm/${name}`)} />
    </Detail>
  )
}

function Parts({ of: machine }: { readonly of: VirtualMachine }) {
  const { meta, spec, status } = machine
  const { compute } = spec
  return (
    <>
      <Elsewhere of={machine} />
      <Silent of={machine} />
      <Conditions of={status.conditions} />
      <ActionButtons actions={MACHINE_ACTIONS} rows={[machine]} noun="VM" small />
      <Facts
        of={[
          ['Node', <Host key="host" name={status.node} />],
          ...(status.targetNode
            ? [['Migrating to', <Host key="host" name={status.targetNode} />] as const]
            : []),
          ['Failover node', <Host key="host" name={status.standbyNode} />],
          ['Placement', <WhyThere key="place" kind="vm" name={meta.name} />],
          [
            'Guest',
            `${many(compute.vcpus, 'CPU')}${compute.cpuPolicy === 'Dedicated' ? ' dedicated' : ''}, ${bytes(compute.memoryBytes)}`,
          ],
          ['Run policy', words(spec.runPolicy)],
          ['Tenant', meta.tenant ?? 'operator'],
          [
            'Started',
            status.startedAt === undefined ? (
              '–'
            ) : (
              <span title={moment(status.startedAt)}>{ago(status.startedAt)}</span>
            ),
          ],
        ]}
      />
      <Screen of={machine} />
      <Section title="Disks">
        <Table
          caption="Disks"
          columns={[
            ['Disk', ({ name }) => name, 'name'],
            ['Volume', ({ volume }) => <a href={to('volumes', volume)}>{volume}</a>, 'name'],
            [
              'Data',
              ({ local, message }) =>
                message ? (
                  <State tone="warn">{message}</State>
                ) : status.node === '' ? (
                  '–'
                ) : local ? (
                  'local'
                ) : (
                  'remote'
                ),
            ],
          ]}
          rows={status.disks}
        />
      </Section>
      {status.interfaces.length > 0 && (
        <Section title="Interfaces">
          <Table
            caption="Interfaces"
            columns={[
              [
                'Network',
                ({ network, portKey }) =>
                  // Others are known to hosts only.
                  portKey === undefined ? network : <a href={to('networks', network)}>{network}</a>,
                'name',
              ],
              [
                'Addresses',
                ({ ipAddresses, observedIpAddresses }) =>
                  [...new Set([...observedIpAddresses, ...ipAddresses])].join(', ') || '–',
                'name',
              ],
              ['MAC address', ({ macAddress }) => <code>{macAddress}</code>],
            ]}
            rows={status.interfaces}
          />
        </Section>
      )}
    </>
  )
}

/** Where a machine is changed that Kubernetes manages. */
function Elsewhere({ of: { meta } }: { readonly of: VirtualMachine }) {
  if (!meta.kubernetes) return null
  const { kind, name, namespace } = meta.kubernetes
  const scope = namespace ? ` -n ${namespace}` : ''
  return (
    <div class="note elsewhere">
      <p>
        Managed by Kubernetes as {kind} <b>{name}</b>
        {namespace && ` in namespace ${namespace}`}. Edit or delete it there.
      </p>
      <CopyCommand command={`kubectl${scope} edit ${kind.toLowerCase()} ${name}`} look="small" />
    </div>
  )
}

/** Why a machine on a host that does not answer is not started elsewhere, and what would do it. */
function Silent({ of: { status } }: { readonly of: VirtualMachine }) {
  if (status.phase !== 'Unknown') return null
  return (
    <div class="note warn elsewhere">
      <p>
        <Host name={status.node} /> is unreachable, and the VM may still be running there. The VM
        fails over once that node is fenced.
      </p>
      <CopyCommand command={`keelson node confirm-off ${status.node}`} look="small" />
    </div>
  )
}
