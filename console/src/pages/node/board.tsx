/** A diagram of a node's mainboard: CPUs with their local memory and devices. */
import type { Dimm, MemoryModuleReading } from '@keelson/shared/model'
import { QueryView, Section } from '../../components/index.ts'
import type { QueryResult } from '../../data/index.ts'
import { bytes, count, countWithNoun } from '../../format.ts'
import type { Hardware } from './hardware.ts'
import { modulesByNumaNode } from './memory-modules.ts'

/** More corrected errors than chance explains. */
const MANY_ERRORS = 10

export function Board({ of: answer }: { readonly of: QueryResult<Hardware> }) {
  const model = answer.value?.cpu?.packages[0]?.modelName
  const name = model?.replaceAll('(R)', '').replace(/ (CPU|\d+-Core Processor)/, '')
  return (
    <Section title="Mainboard" note={name}>
      <QueryView of={answer}>{(hardware) => <Sides of={hardware} />}</QueryView>
    </Section>
  )
}

function Sides({ of: hardware }: { readonly of: Hardware }) {
  const { cpu, memory, numa, readings } = hardware
  if (!cpu && !memory) return <p class="dim">The node has not reported its CPUs and memory yet.</p>

  const dimms = memory?.dimms ?? []
  const nodes = numa?.nodes ?? []
  const sides = modulesByNumaNode(dimms, nodes.length)
  const errors = new Map(readings?.memoryModules.map((module) => [module.id, module]))
  return (
    <div class="board">
      {nodes.map(({ id, memoryBytes }, index) => {
        const own = sides[index] ?? []
        const half = Math.ceil(own.length / 2)
        const cores = new Set(
          cpu?.cpus.filter(({ numaNode }) => numaNode === id).map(({ core }) => core),
        ).size

        const slots = own.map((dimm) => (
          <Module key={dimm.locator} of={dimm} errors={errors.get(dimm.locator)} />
        ))

        return (
          <div key={id}>
            <div class="numa">
              {slots.slice(0, half)}
              <div class="cpu">
                <b>{nodes.length === cpu?.sockets ? `CPU ${id}` : `NUMA ${id}`}</b>
                <span>{countWithNoun(cores, 'core')}</span>
                <span class="dim">{memoryBytes === undefined ? '–' : bytes(memoryBytes)}</span>
              </div>
              {slots.slice(half)}
            </div>
            {nodes.length > 1 && <p class="dim near">{nearTo(hardware, id)}</p>}
          </div>
        )
      })}
      <p class="dim">
        {describe(dimms)} {memory && <Slots of={memory.emptySlots.length} />}
      </p>
    </div>
  )
}

function Module({
  errors,
  of: { locator, serial, sizeBytes },
}: {
  readonly of: Dimm
  readonly errors: MemoryModuleReading | undefined
}) {
  const { correctableErrors: corrected = 0, uncorrectableErrors: lost = 0 } = errors ?? {}
  const title = [
    `${locator}: ${sizeBytes === undefined ? 'size not known' : bytes(sizeBytes)}`,
    serial && `serial ${serial}`,
    errors
      ? `${countWithNoun(corrected, 'error')} corrected, ${lost} uncorrected`
      : 'error counts unavailable',
  ]

  const tone = lost > 0 ? 'bad' : corrected >= MANY_ERRORS ? 'warn' : ''
  return (
    <i class={`dimm ${tone}`} title={title.filter(Boolean).join(', ')}>
      <span>{tone ? `${locator} · ${count(lost || corrected)}` : locator}</span>
    </i>
  )
}

/** "12 × 16 GiB DDR4 at 2,400 MT/s." */
function describe(dimms: readonly Dimm[]): string {
  const kinds = Map.groupBy(dimms, ({ configuredMts, sizeBytes, type }) =>
    [
      sizeBytes === undefined ? 'size not known' : bytes(sizeBytes),
      type,
      configuredMts && `at ${count(configuredMts)} MT/s`,
    ]
      .filter(Boolean)
      .join(' '),
  )
  if (kinds.size === 0) return 'The firmware reports no memory modules.'
  return `${[...kinds].map(([kind, all]) => `${all.length} × ${kind}`).join(', ')}.`
}

const Slots = ({ of: free }: { readonly of: number }) =>
  free > 0 ? <>{countWithNoun(free, 'slot')} free.</> : null

/** Disks and ports on the same side: work close to them is quicker. */
function nearTo({ disks, nics }: Hardware, node: number): string {
  const bays = (disks?.disks ?? []).filter(({ numaNode }) => numaNode === node)
  const ports = (nics?.links ?? []).filter(
    ({ kind, numaNode }) => kind === 'PHYSICAL' && numaNode === node,
  )

  const things = [
    bays.length > 0 && countWithNoun(bays.length, 'disk'),
    ...ports.slice(0, 4).map(({ name }) => name),
  ].filter(Boolean)

  return things.length > 0 ? `Local devices: ${things.join(', ')}` : ''
}
