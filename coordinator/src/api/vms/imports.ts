/** The methods of a VM import, for its client and for the nodes that write its volumes. */
import type {
  AgentServiceService,
  ImportChunk,
  ImportWriteResult,
  VirtualMachineServiceService,
  WriteImportChunkRequest,
} from '@keelson/shared/api'
import { int64, placementReportCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { formatSize } from '@keelson/shared/model'
import { IMPORT_CHUNK } from '@keelson/shared/node-items'
import type { Clock } from '@keelson/shared/runtime'
import {
  findImport,
  findImportedDisk,
  importingVms,
  isOnline,
  refuseField,
  virtualMachines,
} from '../../kinds/index.ts'
import type { Pipeline } from '../../store/commit/index.ts'
import { requireAgentCaller, requireWriteAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentCommitted } from '../resource.ts'
import type { CurrentTerm } from '../term.ts'
import { importCreation, importPlanHandlers } from './import-plan.ts'
import { createImportRelay, type ImportRelay } from './import-relay.ts'

interface ImportApiOptions {
  readonly current: CurrentTerm
  readonly clock: Clock
}

const relays = new WeakMap<Pipeline, ImportRelay>()

function relayOf(pipeline: Pipeline, clock: Clock): ImportRelay {
  if (!relays.has(pipeline)) relays.set(pipeline, createImportRelay(clock))
  return relays.get(pipeline)!
}

/** The client's side. */
export function vmImportHandlers({
  clock,
  current,
}: ImportApiOptions): ServiceHandlers<typeof VirtualMachineServiceService> {
  /** The message says what to wait for, in case the node has not done the work. */
  async function askNode(
    { disk, name, session }: Omit<WriteImportChunkRequest, 'chunk'>,
    work: Parameters<ImportRelay['send']>[1],
    signal: AbortSignal,
  ): Promise<{ readonly message: string; readonly result?: ImportWriteResult | undefined }> {
    const { pipeline } = current()
    const vm = findImport(pipeline.state, name, session)
    const target = findImportedDisk(vm, disk)
    checkChunk('chunk' in work ? work.chunk : work.hashedRange, target.sizeBytes)

    const { stage } = vm.diskImport
    if (stage === 'Closing') {
      throw new KeelsonError('FAILED_PRECONDITION', `the copy of VM "${name}" is complete`)
    }

    if (stage === 'Preparing') return { message: 'waiting for the new volumes' }

    const result = isOnline(pipeline.state, target.node)
      ? await relayOf(pipeline, clock).send({ ...target, session }, work, signal)
      : undefined
    if (result?.error) {
      const [action, suspects] =
        'chunk' in work ? ['write', 'the free space and the disks'] : ['read', 'the disks']

      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `cannot ${action} volume "${target.volume}": ${result.error}`,
        { details: [`check ${suspects} of its pool`] },
      )
    }

    return { message: `waiting for node ${target.node}`, result }
  }

  return {
    async importVirtualMachine(request, context) {
      const { actor, term } = authorizeMutation(current, context)
      const command = importCreation(term, actor, request)
      const committed = await term.pipeline.submit({ ...command, type: 'ImportVirtualMachine' })
      const { operation = '', report } = committed.outcome
      const { disks = [], session = '' } =
        committed.record('virtualMachine', request.name)?.diskImport ?? {}

      return {
        virtualMachine: presentCommitted(term, virtualMachines, request.name, committed),
        placementReport: report && placementReportCodec.write(report),
        operation: request.dryRun ? '' : operation,
        session: request.dryRun ? '' : session,
        disks: disks.map(({ checksum, copiedBytes, disk }) => ({
          disk,
          copiedBytes: int64.write(copiedBytes),
          checksum,
        })),
      }
    },

    async writeImportChunk({ chunk, ...request }, context) {
      requireWriteAccess(context)

      const { message, result } = await askNode(request, { chunk }, context.signal)
      return { written: result?.written ?? false, message: result?.written ? '' : message }
    },

    async hashImportRange({ lengthBytes, offsetBytes, ...request }, context) {
      requireWriteAccess(context)

      const hashedRange = { offsetBytes, lengthBytes, extents: [] }
      const { message, result } = await askNode(request, { hashedRange }, context.signal)
      const hashes = result?.hashes ?? []
      return { hashes, message: hashes.length > 0 ? '' : message }
    },

    ...importPlanHandlers(current),

    async recordImportProgress({ complete, disks, name, session }, context) {
      const { submit } = authorizeMutation(current, context)
      const progress = disks.map(({ checksum, copiedBytes, disk }, index) => ({
        disk,
        copiedBytes: int64.read(copiedBytes, `disks[${index}].copied_bytes`),
        checksum,
      }))

      await submit('RecordImportProgress', { name, session, disks: progress, complete })
      return {}
    },
  }
}

function checkChunk(chunk: ImportChunk | undefined, sizeBytes: number): asserts chunk {
  if (!chunk) refuseField('chunk', 'is missing')

  const { alignmentBytes, maxDataBytes, maxLengthBytes } = IMPORT_CHUNK

  const requireAligned = (path: string, offset: number, length: number): void => {
    if (length === 0 || offset % alignmentBytes || length % alignmentBytes) {
      refuseField(path, `must consist of whole blocks of ${alignmentBytes} bytes`)
    }
  }

  let position = Number(chunk.offsetBytes)
  const end = position + Number(chunk.lengthBytes)
  if (end > sizeBytes) refuseField('chunk', 'extends past the end of the disk')

  requireAligned('chunk', position, end - position)

  if (end - position > maxLengthBytes) {
    refuseField('chunk.length_bytes', `exceeds ${formatSize(maxLengthBytes)}`)
  }

  for (const [index, { data, offsetBytes }] of chunk.extents.entries()) {
    const path = `chunk.extents[${index}]`
    const offset = Number(offsetBytes)
    requireAligned(path, offset, data.length)

    if (offset < position || offset + data.length > end) {
      refuseField(path, 'is out of order, or outside the chunk')
    }

    position = offset + data.length
  }

  if (chunk.extents.reduce((sum, { data }) => sum + data.length, 0) > maxDataBytes) {
    refuseField('chunk.extents', `have more than ${formatSize(maxDataBytes)} of data`)
  }
}

/** The node's side. */
export function importWriteHandlers({
  clock,
  current,
}: ImportApiOptions): Pick<Required<ServiceHandlers<typeof AgentServiceService>>, 'pollImport'> {
  return {
    async pollImport({ result }, context) {
      const node = requireAgentCaller(context)
      const { pipeline } = current()
      const relay = relayOf(pipeline, clock)
      if (result) relay.answer(node, result)

      const hasImport = importingVms(pipeline.state).some(({ diskImport }) =>
        diskImport.disks.some((disk) => disk.node === node),
      )

      return { write: hasImport ? await relay.take(node, context.signal) : undefined }
    },
  }
}
