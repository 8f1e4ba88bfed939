/** The topology page. The tenant and the trace are kept in the URL. */

import type { TraceStep, TrafficProtocol } from '@keelson/shared/model'
import { listTenants, tracePackets } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { hasPorts, PROTOCOL_FIELD } from '../../../actions/index.ts'
import { cli } from '../../../commands/index.ts'
import {
  CopyCommand,
  Glyph,
  QueryView,
  Section,
  State,
  Subject,
} from '../../../components/index.ts'
import { useQuery } from '../../../data/index.ts'
import {
  type Field,
  Fields,
  FULL_PAGE,
  initialValues,
  optionOf,
  submittedValues,
  type UseOptions,
  useVmOptions,
  validateFields,
} from '../../../forms/index.ts'
import { type HashRoute, setQuery } from '../../../route.ts'
import { TopologyDiagram } from './diagram.tsx'
import { MAX_VMS, useTopologyGraph } from './graph.ts'
import { marksOf } from './marks.ts'

const useTenantOptions: UseOptions = () =>
  useQuery(listTenants, FULL_PAGE, { on: ['tenant'] }).value?.tenants.map(({ meta }) =>
    optionOf(meta),
  )

const FIELDS: readonly Field[] = [
  {
    name: 'tenant',
    label: 'Tenant',
    kind: 'choice',
    placeholder: 'Your own',
    useOptions: useTenantOptions,
    sets: { from: '', to: '' },
  },
  {
    name: 'from',
    label: 'From',
    kind: 'choice',
    placeholder: 'Choose a VM…',
    useOptions: useVmOptions,
  },
  {
    name: 'to',
    label: 'To',
    kind: 'choice',
    placeholder: 'An IP address',
    useOptions: useVmOptions,
  },
  { name: 'address', label: 'IP address', kind: 'text', when: ({ to }) => !to },
  PROTOCOL_FIELD,
  { name: 'port', label: 'Port', kind: 'number', when: hasPorts },
]

const TRACED_KINDS = ['vm', 'network', 'router', 'securityGroup', 'loadBalancer', 'hostItem']

export function Topology({ query }: HashRoute): JSX.Element {
  const values = submittedValues(FIELDS, { ...initialValues(FIELDS), ...Object.fromEntries(query) })
  const errors = validateFields(FIELDS, values)
  const { from, port, protocol = '', tenant } = values
  const to = values.to || values.address
  const request =
    from && to && !errors.port
      ? { from, to, protocol: protocol as TrafficProtocol, port: Number(port) }
      : undefined

  const trace = useQuery(tracePackets, request, { on: TRACED_KINDS })
  const graph = useTopologyGraph(values)
  const command = request
    ? cli('network explain', [request.from, request.to], {
        port: protocol !== 'Any' && [protocol.toLowerCase(), port].filter(Boolean).join(':'),
      })
    : cli('network list', [], { tenant })

  return (
    <div class="page">
      <header class="title">
        <h1>Topology</h1>
        {graph?.isTruncated && <span class="sub">with the first {MAX_VMS} VMs</span>}
        <span class="acts">
          <CopyCommand command={command} />
        </span>
      </header>
      <div class="grid grow topology-page">
        <div class="network-canvas">
          {!graph && <p class="wait">…</p>}
          {graph?.boxes.length === 0 && (
            <p class="dim">
              There are no networks or VMs. Create a network, or choose another tenant.
            </p>
          )}
          {graph && graph.boxes.length > 0 && (
            <TopologyDiagram
              boxes={graph.boxes}
              marks={
                request && trace.value ? marksOf(graph.boxes, trace.value, request) : new Map()
              }
            />
          )}
        </div>
        <Section title="Trace" note="No packet is sent." kind="deed">
          <Fields id="trace" of={FIELDS} values={values} errors={errors} onChange={setQuery} />
          <div aria-live="polite">
            {request && (
              <QueryView of={trace}>
                {({ arrives, steps }) => <Steps of={steps} arrives={arrives} />}
              </QueryView>
            )}
          </div>
        </Section>
      </div>
    </div>
  )
}

function Steps({
  arrives,
  of,
}: {
  readonly of: readonly TraceStep[]
  readonly arrives: boolean
}): JSX.Element {
  return (
    <>
      <p class="strong">
        <State tone={arrives ? 'ok' : 'bad'}>{arrives ? 'Reachable' : 'Blocked'}</State>
      </p>
      <ol class="log after">
        {of.map(({ message, passes, subject }, index) => (
          <li key={index}>
            <Glyph tone={passes ? 'ok' : 'bad'} label={passes ? 'passes' : 'blocks'} />{' '}
            <Subject of={subject} kind="strong" /> {message}
          </li>
        ))}
      </ol>
    </>
  )
}
