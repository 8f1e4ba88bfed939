/** Fields that several VM and volume forms share. */
import { parseMemory, parseSizeInput } from '@keelson/shared/model'
import { type Field, type Option, useClassOptions, type Values } from '../forms/index.ts'

const preset = (name: string, cpus: number, memoryGib: number): Option => ({
  value: name,
  label: `${name}: ${cpus} vCPU, ${memoryGib} GiB`,
  sets: { cpus: String(cpus), memory: `${memoryGib}GiB` },
})

const PRESETS: readonly Option[] = [
  preset('Small', 1, 2),
  preset('Medium', 2, 4),
  preset('Large', 4, 16),
  preset('Extra large', 8, 32),
]

/** A size preset, with the vCPUs and memory that it fills in. */
export function computeFields(cpus: string, memory: string): readonly Field[] {
  const initial =
    PRESETS.find(({ sets }) => sets?.cpus === cpus && sets.memory === memory)?.value ?? ''

  const sets = { preset: '' }
  return [
    {
      heading: 'Size',
      name: 'preset',
      label: 'Preset',
      kind: 'choice',
      placeholder: 'Custom',
      options: PRESETS,
      initial,
    },
    {
      name: 'cpus',
      label: 'Virtual CPUs',
      kind: 'number',
      required: true,
      initial: cpus,
      validate(count) {
        if (Number(count) === 0) throw new Error('A VM needs at least one CPU')
      },
      sets,
      errorPattern: /\.vcpus|quota.*cpu|cpu.*quota/i,
    },
    {
      name: 'memory',
      label: 'Memory',
      kind: 'size',
      required: true,
      initial: memory,
      validate: parseMemory,
      sets,
      errorPattern: /\.memory_bytes|quota.*memory|memory.*quota/i,
    },
  ]
}

/** The part of a VM's spec that `computeFields` sets. */
export const computeOf = ({ cpus, memory = '' }: Values): object => ({
  vcpus: Number(cpus),
  memoryBytes: parseMemory(memory),
})

/** Where new volumes are stored. */
export const STORAGE_FIELDS: readonly Field[] = [
  {
    name: 'class',
    label: 'Storage class',
    kind: 'choice',
    placeholder: 'Default',
    useOptions: useClassOptions,
  },
  {
    name: 'replicas',
    label: 'Replicas',
    kind: 'number',
    placeholder: 'Default',
    when: (values) => !values.class,
    errorPattern: /\.replicas/,
  },
]

/** The spec of a new volume, stored as `STORAGE_FIELDS` say. */
export const volumeSpecOf = (values: Values, size = ''): object => ({
  ...(size && { sizeBytes: parseSizeInput(size, 'volume') }),
  ...(values.class
    ? { storageClass: values.class }
    : values.replicas && { replicas: Number(values.replicas) }),
})
