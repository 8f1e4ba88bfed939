/**
 * The placement page: explains where a workload is or why it cannot be placed, with the rule that
 * rejected each node.
 */
import type { PlacementReport, WhyNot } from '@keelson/shared/model'
import {
  type ExplainVolumeResponse,
  explainVirtualMachine,
  explainVolume,
  listVirtualMachines,
  type Method,
} from '@keelson/shared/web'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { CopyCommand, QueryView, usePageKeys } from '../components/index.ts'
import { useQuery, useRacks } from '../data/index.ts'
import { type HashRoute, routeHref, setQuery } from '../route.ts'
import { type Candidate, FilterMatrix, Ranking, Verdict } from './explain/index.ts'

const GIB = 2 ** 30

/** A hypothetical VM, as entered by the user. */
interface Supposed {
  readonly cpus: number
  readonly memoryGib: number
  readonly diskGib: number
  readonly copies: number
}

function supposedIn(query: URLSearchParams): Supposed {
  const number = (name: string, otherwise: number) => {
    const value = Number(query.get(name))
    return Number.isInteger(value) && value > 0 ? value : otherwise
  }

  return {
    cpus: number('cpus', 4),
    memoryGib: number('memory', 16),
    diskGib: number('disk', 40),
    copies: number('copies', 2),
  }
}

/** The subject to explain: "vm/web", "volume/data", or a hypothetical VM. */
function useReport(kind: string, name: string, wanted: Supposed, whyNotNode: string) {
  const demand = {
    compute: { vcpus: wanted.cpus, memoryBytes: wanted.memoryGib * GIB },
    newVolumes: [{ sizeBytes: wanted.diskGib * GIB, replicas: wanted.copies }],
  }

  const question = { full: true, whyNotNode, ...(name === '' ? { demand } : { name }) }
  const method: Method<object, ExplainVolumeResponse> =
    kind === 'volume' ? explainVolume : explainVirtualMachine

  return useQuery(method, question, { on: ['volume', 'vm', 'node', 'pool'], keepsShown: true })
}

export function Placement({ path: [, kind = '', name = ''], query }: HashRoute) {
  const wanted = supposedIn(query)
  const answer = useReport(kind, name, wanted, query.get('host') ?? '')
  const racks = useRacks().value?.domains ?? []
  const rackOf = new Map(racks.flatMap((rack) => rack.nodes.map((one) => [one.name, rack.domain])))
  const demand = `${wanted.cpus}cpu,${wanted.memoryGib}GiB,${wanted.diskGib}GiB,r${wanted.copies}`
  const command = name === '' ? `keelson vm explain ${demand}` : `keelson ${kind} explain ${name}`
  return (
    <div class="page">
      <header class="title">
        <h1>{name === '' ? 'Where would a new VM be placed?' : name}</h1>
        {name === '' ? (
          <Form of={wanted} />
        ) : (
          <a class="button" href={routeHref('placement')}>
            Try another VM
          </a>
        )}
        <span class="acts">
          <ExistingVm />
          <CopyCommand command={command} />
        </span>
      </header>
      <QueryView of={answer} computes>
        {({ report, whyNot }) =>
          report && (
            <Explained of={report} whyNot={whyNot} rackOf={rackOf} host={query.get('host')} />
          )
        }
      </QueryView>
    </div>
  )
}

/** Opens the explanation of a VM whose name is typed or picked. */
function ExistingVm(): JSX.Element {
  const [text, setText] = useState('')
  const request = { nameFilter: text.toLowerCase(), pageSize: 50 }
  const vms = useQuery(listVirtualMachines, request).value?.virtualMachines ?? []

  return (
    <form
      onSubmit={(event) => {
        event.preventDefault()
        if (text.trim() !== '') location.hash = routeHref('placement', 'vm', text.trim())
      }}
    >
      <input
        type="text"
        class="text-filter"
        list="existing-vms"
        aria-label="Existing VM"
        placeholder="Explain an existing VM"
        autocapitalize="off"
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
        onChange={(event) => event.currentTarget.form?.requestSubmit()}
      />
      <datalist id="existing-vms">
        {vms.map(({ meta }) => (
          <option key={meta.name} value={meta.name} />
        ))}
      </datalist>
    </form>
  )
}

function Form({ of }: { readonly of: Supposed }) {
  const field = (name: string, label: string, value: number, unit: string) => (
    <label>
      <span class="unseen">{label}</span>
      <input
        type="number"
        name={name}
        min={1}
        value={value}
        onChange={(event) => setQuery({ [name]: event.currentTarget.value, host: undefined })}
      />
      {unit}
    </label>
  )

  return (
    <form class="supposed" onSubmit={(event) => event.preventDefault()}>
      {field('cpus', 'Virtual CPUs', of.cpus, 'CPUs')}
      {field('memory', 'Memory in GiB', of.memoryGib, 'GiB of memory')}
      {field('disk', 'Disk in GiB', of.diskGib, 'GiB on disk')}
      {field('copies', 'Disk replicas', of.copies, 'replicas')}
    </form>
  )
}

function Explained({
  host,
  of: report,
  rackOf,
  whyNot,
}: {
  readonly of: PlacementReport
  readonly whyNot: WhyNot | undefined
  readonly rackOf: ReadonlyMap<string, string>
  readonly host: string | null
}) {
  const racked = report.nodes.map(
    (one): Candidate => ({ ...one, rack: rackOf.get(one.node) ?? '' }),
  )

  const keyOf = ({ node, rack }: Candidate) => `${rack === '' ? '\uffff' : rack} ${node}`
  const candidates = racked.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1))
  const [closest] = report.closestMiss.split(' ')
  const find = (node: string | null | undefined) => candidates.find((one) => one.node === node)
  const chosen =
    find(host) ?? candidates.find((one) => one.chosen) ?? find(closest) ?? candidates[0]

  const pick = (node: string) => setQuery({ host: node })
  usePageKeys((key) => {
    const step = { j: 1, k: -1 }[key]
    const next = step && chosen && candidates[candidates.indexOf(chosen) + step]
    if (next) pick(next.node)
  })

  return (
    <>
      <div class="answerline">
        <p class="said">{report.placeable ? `${report.summary}.` : 'No node is eligible.'}</p>
        {report.suggestedFix !== '' && (
          <p class="note">
            <b>Possible fix: </b>
            {report.suggestedFix}. <span class="dim">Verified by simulation.</span>
          </p>
        )}
      </div>
      <div class="grid explain grow">
        <div>
          <FilterMatrix report={report} candidates={candidates} chosen={chosen} onPick={pick} />
          {report.parts?.map(({ placeable, subject, summary }) => (
            <p key={subject} class="dim after">
              {placeable ? 'Its volume can be placed' : 'Its volume cannot be placed'}: {summary}.
            </p>
          ))}
        </div>
        <aside aria-label="Chosen node" aria-live="polite">
          {chosen && (
            <Verdict
              of={chosen}
              among={candidates}
              whyNot={whyNot?.verdict.node === chosen.node ? whyNot : undefined}
            />
          )}
          <Ranking of={candidates} onPick={pick} />
        </aside>
      </div>
    </>
  )
}
