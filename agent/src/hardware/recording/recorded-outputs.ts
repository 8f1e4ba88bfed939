/**
 * Stores and replays the disk probe results and tool output of a hardware recording, as one JSON
 * file at its root.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Command } from '@keelson/shared/exec'
import type { DeviceContent, PartitionContent, ProbeResult } from '../disks/index.ts'
import type { GpuDetails } from '../pci.ts'
import type { InventorySources } from '../source-types.ts'
import type { SysReader } from '../sysfs/index.ts'

/** Path of the file in the tree. */
export const RECORDED_OUTPUTS_FILE = '/answers.json'

/** How a tool ended. */
export interface RecordedToolResult {
  /** Name and arguments. */
  readonly command: readonly string[]
  readonly exitCode?: number
  readonly stdout?: string
  /** Why it could not run, or how it failed. */
  readonly error?: { readonly code: KeelsonError['code']; readonly message: string }
}

/** The file's content. */
export interface RecordedOutputs {
  /** Absent if none were asked. */
  readonly tools?: readonly RecordedToolResult[]
  /** What was found on disks, by kernel name; never the content itself. */
  readonly disks: Readonly<Record<string, RecordedProbe>>
  /** Details of GPUs by PCI address, or why there are none. */
  readonly gpus?: string | Readonly<Record<string, GpuDetail>>
}

type GpuDetail = GpuDetails extends ReadonlyMap<string, infer Detail> ? Detail : never

/** A result of a probe without a map in it. */
export type RecordedProbe =
  | { readonly problem: string }
  | (Omit<DeviceContent, 'partitions'> & {
      readonly partitions: Readonly<Record<string, PartitionContent>>
    })

/** A probe's result as it is recorded. */
export function recordedProbe(result: ProbeResult): RecordedProbe {
  if ('problem' in result) return result

  const { partitions, ...content } = result.content
  return { ...content, partitions: Object.fromEntries(partitions) }
}

function probeResult(recorded: RecordedProbe): ProbeResult {
  if ('problem' in recorded) return recorded

  const partitions = Object.entries(recorded.partitions).map(
    ([number, content]) => [Number(number), content] as const,
  )

  return { content: { ...recorded, partitions: new Map(partitions) } }
}

/** Undefined if the recording has none. Throws INVALID_ARGUMENT for a damaged file. */
export function readRecordedOutputs(reader: SysReader): RecordedOutputs | undefined {
  const text = reader.bytes(RECORDED_OUTPUTS_FILE, 64 * 2 ** 20)?.toString('utf8')
  if (text === undefined) return undefined

  try {
    return JSON.parse(text) as RecordedOutputs
  } catch (cause) {
    const path = reader.hostPath(RECORDED_OUTPUTS_FILE)
    throw new KeelsonError('INVALID_ARGUMENT', `${path} is damaged`, { cause })
  }
}

/** Inventory sources that replay the recording. */
export function replayRecordedOutputs(answers: RecordedOutputs): Omit<InventorySources, 'reader'> {
  const { disks, gpus, tools } = answers
  const runner = tools && {
    async run({ args, file }: Command) {
      const line = [file, ...args].join(' ')
      const found = tools.find(({ command }) => command.join(' ') === line)
      if (found === undefined) {
        throw new KeelsonError('FAILED_PRECONDITION', `${line} was not recorded`)
      }

      const { error, exitCode = 0, stdout = '' } = found
      if (error) throw new KeelsonError(error.code, error.message)
      return { exitCode, stdout, stderr: '', durationMs: 0 }
    },
  }

  return {
    runner,
    probe: {
      async examine({ kernelName }) {
        const recorded = disks[kernelName]
        return recorded ? probeResult(recorded) : { problem: `/dev/${kernelName} was not recorded` }
      },
    },
    askGpus:
      gpus === undefined
        ? undefined
        : async () => (typeof gpus === 'string' ? gpus : new Map(Object.entries(gpus))),
  }
}
